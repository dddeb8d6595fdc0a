//! Reads the Jobs of running Backups, and the Deployment of the binlog collector.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{ReadDetail, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::JobState;
use serde_json::Value;

use super::observer::Observer;
use super::subject::Subject;
use crate::state::Sites;
use crate::state::sites::LiveCluster;

/// `clusters` has the positions of the clusters.
pub(super) fn count_failed_pods(observer: &mut Observer<'_>, clusters: &[usize]) {
    let sites = observer.snapshot.workspace.sites();
    let results = parallel::map(&list_live(observer, clusters), |live| {
        let mut counts = BTreeMap::new();
        for backup in live.backups.iter().filter(|backup| backup.has_active_job()) {
            let id =
                ObjectId::namespaced("batch", "v1", "Job", &live.namespace, &backup.job_name());
            if let Some(job) = read_object(sites, live, id)? {
                let count = JobState::from_value(&job).failed_pod_count;
                counts.insert(backup.meta.name.clone(), count);
            }
        }
        Ok(counts)
    });

    for (&index, counts) in clusters.iter().zip(results) {
        observer.clusters[index].facts.failed_pods = Some(counts);
    }
}

pub(super) fn read_collector_endpoints(observer: &mut Observer<'_>, clusters: &[usize]) {
    let sites = observer.snapshot.workspace.sites();
    let results = parallel::map(&list_live(observer, clusters), |live| {
        let name = format!("{}-pitr", live.name);
        let id = ObjectId::namespaced("apps", "v1", "Deployment", &live.namespace, &name);
        let deployment = read_object(sites, live, id)?;
        Ok(deployment.as_ref().and_then(find_endpoint))
    });

    for (&index, endpoint) in clusters.iter().zip(results) {
        observer.clusters[index].facts.collector_endpoint = Some(endpoint);
    }
}

fn find_endpoint(deployment: &Value) -> Option<String> {
    let variables = deployment.pointer("/spec/template/spec/containers/0/env")?;
    let mut variables = variables.as_array()?.iter();
    let endpoint = variables.find(|variable| variable["name"] == "ENDPOINT")?;
    endpoint["value"].as_str().map(str::to_owned)
}

fn list_live<'a>(observer: &Observer<'a>, clusters: &[usize]) -> Vec<&'a LiveCluster> {
    let subjects = clusters.iter().map(|&index| observer.subjects[index]);
    subjects.map(Subject::expect_live).collect()
}

/// Returns `None` if the object does not exist, and the reason if it cannot be read.
fn read_object(sites: &Sites, live: &LiveCluster, id: ObjectId) -> Result<Option<Value>, String> {
    let request = ReadRequest {
        id,
        detail: ReadDetail::Whole,
    };
    let client = sites
        .connect(&live.access)
        .map_err(|error| to_failure(&error).message)?;
    let result = client.read(&[request]).into_values().next();
    match result.expect("each request has a result") {
        ReadResult::Found(object) => Ok(Some(object)),
        ReadResult::Absent(_) => Ok(None),
        ReadResult::Unread(error) => Err(error.message),
    }
}
