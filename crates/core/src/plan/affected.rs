//! What a failure covers: every storage entry on the endpoint that failed, in one cluster or across a repository.

use crate::model::backup::{Backup, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Incident};
use crate::model::name::nearest;
use crate::model::shell::quoted;

use super::request::{Request, Scope, Subject};
use super::schedule;

/// What a failure covers in one cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Affected {
    /// The storages, sorted; at least one.
    pub storages: Vec<String>,
    /// Their endpoint.
    pub endpoint: String,
}

impl Affected {
    /// Returns whether a storage is among them.
    pub(super) fn covers(&self, storage: &str) -> bool {
        self.storages.iter().any(|name| name == storage)
    }
}

/// Returns the endpoint of a storage of a cluster.
pub fn endpoint_of(cluster: &Cluster, storage: &str) -> Option<String> {
    cluster.backup.storages.get(storage).map(Storage::endpoint)
}

/// Returns what the failure of a storage covers.
pub(super) fn affected(request: &Request, subject: &Subject) -> Result<Affected, Finding> {
    let backup = &subject.bare.backup;
    let storage = &subject.storage;
    let Some(failed) = backup.storages.get(storage) else {
        let known: Vec<&str> = backup.storages.keys().map(String::as_str).collect();
        if known.is_empty() {
            let fact = "the cluster has no backup storage, so there is nothing to move";
            return Err(Finding::refuse("storage-missing", fact));
        }
        let fact = format!("the cluster has no storage `{storage}`, only `{}`", known.join("`, `"));
        let nearest = nearest(storage, known).unwrap_or("NAME");
        return Err(Finding::refuse("storage-missing", fact).hint(format!("--storage {}", quoted(nearest))));
    };
    let endpoint = failed.endpoint();
    let same_keys = |name: &str| {
        request.action != Action::Rotate || backup.storages[name].credentials_secret() == failed.credentials_secret()
    };
    let on_endpoint = |name: &&String| backup.storages[*name].endpoint() == endpoint && same_keys(name);
    let storages: Vec<String> = match request.scope {
        Scope::OnlyStorage => vec![storage.clone()],
        Scope::Endpoint => backup.storages.keys().filter(on_endpoint).cloned().collect(),
    };
    if !storages.iter().any(|name| backup.uses(name)) {
        let fact = format!("no schedule and no point-in-time recovery uses `{}`", storages.join("`, `"));
        let used: Vec<&str> = backup.storages.keys().map(String::as_str).filter(|name| backup.uses(name)).collect();
        let only = if used.is_empty() { String::new() } else { format!(", only `{}`", used.join("`, `")) };
        let now = moved_to(&storages, backup, &subject.history).unwrap_or("NAME");
        return Err(Finding::refuse("storage-unused", fact + &only).hint(format!("--storage {}", quoted(now))));
    }
    let pitr_left = backup.pitr_on().filter(|name| !storages.iter().any(|storage| storage == name));
    match pitr_left.filter(|name| backup.storages.get(*name).is_some_and(|pitr| pitr.endpoint() == endpoint)) {
        Some(name) => Err(Finding::refuse(
            "pitr-left-behind",
            if request.action.is_outage() {
                format!("point-in-time recovery would stay on `{name}`, on the failed endpoint, and stop every backup")
            } else {
                format!("point-in-time recovery would stay on `{name}`, on the same endpoint")
            },
        )
        .hint("leave out --only-storage")),
        None => Ok(Affected { storages, endpoint }),
    }
}

/// Returns the storage to which incidents moved the backups of others.
fn moved_to<'a>(storages: &[String], backup: &'a Backup, history: &[Incident]) -> Option<&'a str> {
    let left = history.iter().flat_map(|incident| &incident.schedules);
    let left: Vec<&str> =
        left.filter(|moved| storages.contains(&moved.storage_was)).map(|moved| moved.was.as_str()).collect();
    let mut schedules = backup.schedules.iter();
    let moved = schedules.find(|one| left.contains(&schedule::original(&one.name, history)))?;
    Some(&moved.storage)
}
