//! Reads the Jobs of running Backups, and the Deployment of the binlog collector.
//!
//! An object that cannot be read gives no evidence. The decision then waits for the Backup's own state.

use serde_json::Value;

use super::observer::Observer;
use super::subject::Subject;
use crate::kubernetes::{ReadDetail, ReadRequest};
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::model::observed::JobState;
use crate::parallel;
use crate::state::Sites;
use crate::state::sites::LiveCluster;

/// `clusters` has the positions of the clusters.
pub(super) fn count_failed_pods(observer: &mut Observer<'_>, clusters: &[usize]) {
    let sites = observer.snapshot.workspace.sites();
    let results = parallel::map(&list_live(observer, clusters), |live| {
        let backups = live.backups.iter();
        let running = backups.filter(|backup| backup.has_active_job());
        let counts = running.filter_map(|backup| {
            let id =
                ObjectId::namespaced("batch", "v1", "Job", &live.namespace, &backup.job_name());
            let job = JobState::from_value(&read_object(sites, live, id)?);
            Some((backup.meta.name.clone(), job.failed_pod_count))
        });
        counts.collect()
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

        let variables = deployment.pointer("/spec/template/spec/containers/0/env")?;
        let mut variables = variables.as_array()?.iter();
        let endpoint = variables.find(|variable| variable["name"] == "ENDPOINT")?;
        endpoint["value"].as_str().map(str::to_owned)
    });

    for (&index, endpoint) in clusters.iter().zip(results) {
        observer.clusters[index].facts.collector_endpoint = Some(endpoint);
    }
}

fn list_live<'a>(observer: &Observer<'a>, clusters: &[usize]) -> Vec<&'a LiveCluster> {
    let subjects = clusters.iter().map(|&index| observer.subjects[index]);
    subjects.map(Subject::expect_live).collect()
}

fn read_object(sites: &Sites, live: &LiveCluster, id: ObjectId) -> Option<Value> {
    let request = ReadRequest {
        id,
        detail: ReadDetail::Whole,
    };
    let client = sites.connect(&live.access).ok()?;
    match client.read(&[request]).into_values().next()? {
        ReadResult::Found(object) => Some(object),
        ReadResult::Absent(_) | ReadResult::Unread(_) => None,
    }
}
