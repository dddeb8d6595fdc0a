//! Reads the Secrets with the keys and CAs of a cluster's storages, for requests to these storages.

use std::collections::BTreeSet;

use leeward_adapters::kubernetes::KubeClient;
use leeward_core::diagnose::{FailedRead, Observed};
use leeward_core::integrity::RestoreVersions;
use leeward_core::model::backup::Storage;
use leeward_core::model::live::ErrorReason;
use leeward_core::model::observed::ClusterState;
use leeward_core::redact::Resolved;

use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::{StorageSecrets, read_secrets};

/// Returns the Secrets that were found or are absent, and an entry for each of the others.
pub(super) fn read(client: &KubeClient, observed: &Observed) -> (StorageSecrets, Vec<FailedRead>) {
    let mut secrets = StorageSecrets::new();
    let mut gaps = Vec::new();
    let Some(spec) = &observed.backup_spec else {
        return (secrets, gaps);
    };

    let versions = RestoreVersions {
        operator: None,
        cr_version: observed.cluster.as_ref().and_then(ClusterState::version),
    };
    let cluster = ClusterStorages::detached(client, &observed.namespace, spec, versions);
    let names: BTreeSet<&str> = spec.storages.values().flat_map(secret_names).collect();
    for (name, result) in read_secrets(cluster, names) {
        match result {
            Err(error) if error.reason != ErrorReason::Absent => gaps.push(FailedRead {
                label: format!("Secret `{}`", Resolved::new(name)),
                error,
            }),
            known => {
                secrets.insert(name, known);
            }
        }
    }
    (secrets, gaps)
}

fn secret_names(storage: &Storage) -> impl Iterator<Item = &str> {
    let ca = storage.value["s3"]["caBundle"]["name"]
        .as_str()
        .filter(|name| !name.is_empty());
    storage.credentials_secret().into_iter().chain(ca)
}
