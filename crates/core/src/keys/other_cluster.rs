//! A cluster that can depend on an S3 key although `--cluster` cannot select it.

use super::scoped_cluster::{ScopedCluster, list_secrets};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::path::RepoPath;

pub struct OtherCluster {
    pub description: String,
    /// The backup settings, if they can be read.
    pub backup: Option<BackupSpec>,
    /// Whether an input that leeward cannot read, such as Helm values in a Secret, may change
    /// `backup`.
    pub has_unread_input: bool,
    pub reach: SecretReach,
}

/// The selectable clusters with which an [`OtherCluster`] may share a Secret.
pub enum SecretReach {
    /// The clusters of this root. The other cluster is an additional deployment of the same root,
    /// so `--revoke` can find it through them.
    Root(RepoPath),
    /// The clusters in this namespace, or all clusters if the namespace is unknown.
    Namespace(Option<String>),
}

impl SecretReach {
    fn includes(&self, cluster: &Cluster) -> bool {
        match self {
            Self::Root(root) => cluster.id.root == *root,
            Self::Namespace(namespace) => namespace
                .as_deref()
                .is_none_or(|name| cluster.id.may_be_in(name)),
        }
    }
}

impl OtherCluster {
    /// Explains why this cluster may use the same key as the clusters in `scope` without leeward
    /// noticing. Returns `None` if it uses another server, or if `--revoke` checks it.
    pub fn explain_unchecked(&self, endpoint: &str, scope: &[ScopedCluster]) -> Option<String> {
        let name = &self.description;
        let Some(backup) = &self.backup else {
            return Some(format!("leeward cannot read the backup settings of {name}"));
        };

        // If a Git folder in scope is deployed twice, `--revoke` checks both deployments.
        let is_checked = matches!(self.reach, SecretReach::Root(_))
            && list_secrets(scope).any(|(cluster, _)| self.reach.includes(cluster));
        if is_checked {
            return None;
        }

        let storages = || backup.storages.values();
        let namespace = scope
            .first()
            .and_then(|scoped| scoped.cluster.id.namespace.as_deref());
        if storages().any(|storage| storage.is_on_server_at(endpoint, namespace)) {
            Some(format!(
                "{name} uses the same endpoint, and leeward cannot check it"
            ))
        } else if self.has_unread_input || storages().any(Storage::has_unresolved_endpoint) {
            Some(format!("Git does not show which endpoint {name} uses"))
        } else {
            None
        }
    }

    /// Returns whether a storage of this cluster may read a Secret that gets the key.
    pub fn may_share_secret(&self, storage: &Storage, scope: &[ScopedCluster]) -> bool {
        list_secrets(scope).any(|(cluster, secret)| {
            storage.credentials_secret() == Some(secret) && self.reach.includes(cluster)
        })
    }
}
