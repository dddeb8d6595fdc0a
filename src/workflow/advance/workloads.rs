//! Reads the Jobs and pods of running Backups, and the Deployment of the binlog collector.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{ListRequest, ReadDetail, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::advance::controller::BackupJob;
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::{JobState, PodState};
use serde_json::Value;

use super::observer::Observer;
use super::subject::Subject;
use crate::state::Sites;
use crate::state::sites::{Connection, LiveCluster};

/// `clusters` has the positions of the clusters.
pub(super) fn read_backup_jobs(observer: &mut Observer<'_>, clusters: &[usize]) {
    let sites = observer.snapshot.workspace.sites();
    let results = parallel::map(&list_live(observer, clusters), |live| {
        let mut jobs = BTreeMap::new();
        for backup in live.backups.iter().filter(|backup| backup.has_active_job()) {
            if let Some(job) = read_job(sites, live, &backup.job_name())? {
                jobs.insert(backup.meta.name.clone(), job);
            }
        }
        Ok(jobs)
    });

    for (&index, jobs) in clusters.iter().zip(results) {
        observer.clusters[index].facts.backup_jobs = Some(jobs);
    }
}

/// Returns `None` if the Job does not exist, and the reason if it or its pods cannot be read.
fn read_job(sites: &Sites, live: &LiveCluster, name: &str) -> Result<Option<BackupJob>, String> {
    let id = ObjectId::namespaced("batch", "v1", "Job", &live.namespace, name);
    let Some(job) = read_object(sites, live, id)? else {
        return Ok(None);
    };
    let state = JobState::from_value(&job);

    let mut pods = Vec::new();
    if !state.is_finished() && state.pod_selector.is_some() {
        let request = ListRequest {
            label_selector: state.pod_selector.clone(),
            ..ListRequest::in_namespace("", "v1", "Pod", &live.namespace)
        };
        let listed = connect(sites, live)?.list(&request);
        let listed = listed.map_err(|error| error.message)?;
        pods.extend(listed.iter().map(PodState::from_value));
    }
    Ok(Some(BackupJob { state, pods }))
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
    let result = connect(sites, live)?.read(&[request]).into_values().next();
    match result.expect("each request has a result") {
        ReadResult::Found(object) => Ok(Some(object)),
        ReadResult::Absent(_) => Ok(None),
        ReadResult::Unread(error) => Err(error.message),
    }
}

fn connect(sites: &Sites, live: &LiveCluster) -> Result<Connection, String> {
    sites
        .connect(&live.access)
        .map_err(|error| to_failure(&error).message)
}
