//! Checks that a diagnosis is about the selected clusters and their failed storage.

use crate::model::cause::Cause;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::name::abbreviate_list;
use crate::model::server_id::ServerId;
use crate::plan::storage_endpoint;
use crate::redact;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

/// The clusters and the storage that a diagnosis covers. A diagnosis of a log file may name
/// neither.
pub struct DiagnosedSubject<'a> {
    pub clusters: &'a [String],
    pub storages: &'a [String],
    /// The host in the error that shows the cause.
    pub host: Option<&'a str>,
}

/// A selected cluster, as it is compared with a diagnosis.
pub struct ComparedCluster<'a> {
    /// The name of the cluster in messages and hints.
    pub name: String,
    /// The cluster, if the base has it.
    pub cluster: Option<&'a Cluster>,
    /// The cluster's name for the failed storage.
    pub storage: &'a str,
    pub support: Support,
}

/// Whether the diagnosis of one cluster supports the recovery.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Support {
    Supported,
    /// The cluster has this cause, which calls for something else.
    OtherCause(Cause),
    /// No diagnosis names the cluster.
    NotDiagnosed,
}

impl DiagnosedSubject<'_> {
    /// Warns if the diagnosis is about another cluster, storage or endpoint than the plan.
    pub fn check(&self, selected: &[ComparedCluster<'_>]) -> Option<Finding> {
        if let Some(finding) = check_unsupported_clusters(selected) {
            return Some(finding);
        }

        let first = selected.first()?;
        let warn = |diagnosed: &str, planned: &str| {
            let message = format!(
                "the diagnosis is about {}, not about `{planned}`: it does not support this plan",
                redact::redact_url_credentials(diagnosed)
            );
            let hint = SuggestedCommand::leeward(Subcommand::Diagnose)
                .flag(Flag::CLUSTER, &first.name)
                .flag(Flag::STORAGE, first.storage)
                .flag(Flag::FORMAT, "json");
            Finding::warn(ids::DIAGNOSIS_FOREIGN, message).hint(hint)
        };

        let diagnosed: Vec<_> = selected
            .iter()
            .filter(|cluster| self.clusters.is_empty() || cluster.support == Support::Supported)
            .collect();
        if diagnosed.is_empty() {
            let clusters = format!("cluster `{}`", self.clusters.join("`, `"));
            return Some(warn(&clusters, &first.name));
        }

        // A diagnosis that names no storage can only be compared by its host.
        if self.storages.is_empty() {
            let host = self.host?;
            let endpoints: Vec<String> = diagnosed
                .iter()
                .filter_map(|compared| storage_endpoint(compared.cluster?, compared.storage))
                .collect();
            if endpoints.iter().any(|endpoint| is_host_of(host, endpoint)) {
                return None;
            }
            return Some(warn(&format!("`{host}`"), endpoints.first()?));
        }

        let has_failed =
            |storage: &String| diagnosed.iter().any(|cluster| cluster.has_failed(storage));
        if self.storages.iter().any(has_failed) {
            return None;
        }
        let storages = format!("storage `{}`", self.storages.join("`, `"));
        Some(warn(&storages, first.storage))
    }
}

impl ComparedCluster<'_> {
    fn server_of(&self, storage: &str) -> Option<ServerId> {
        self.cluster?.storage_server(storage)
    }

    /// Returns whether `storage` is the failed storage, or another one on its server.
    fn has_failed(&self, storage: &str) -> bool {
        let server = self.server_of(storage);
        storage == self.storage || (server.is_some() && server == self.server_of(self.storage))
    }
}

/// Warns about selected clusters whose own diagnosis in a list calls for something else.
fn check_unsupported_clusters(selected: &[ComparedCluster<'_>]) -> Option<Finding> {
    let mut descriptions = Vec::new();
    let mut flags = Arguments::new();
    for cluster in selected {
        if let Support::OtherCause(cause) = cluster.support {
            let name = &cluster.name;
            descriptions.push(format!("`{name}` ({})", cause.name()));
            flags = flags.flag(Flag::EXCLUDE, name);
        }
    }
    if descriptions.is_empty() {
        return None;
    }

    let message = format!(
        "the diagnosis does not support this plan for {}",
        abbreviate_list(&descriptions)
    );
    let leaves_a_cluster = descriptions.len() < selected.len();
    Some(
        Finding::warn(ids::DIAGNOSIS_FOREIGN, message)
            .optional_hint(leaves_a_cluster.then_some(flags)),
    )
}

/// Returns whether `host` is the endpoint or a subdomain of it, as with virtual-hosted buckets.
pub fn is_host_of(host: &str, endpoint: &str) -> bool {
    host == endpoint || host.ends_with(&format!(".{endpoint}"))
}
