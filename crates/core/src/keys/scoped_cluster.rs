//! The clusters and storages that get a key.

use crate::model::backup::Storage;
use crate::model::cluster::Cluster;

/// A cluster that gets the key.
#[derive(Clone)]
pub struct ScopedCluster {
    pub cluster: Cluster,
    /// The name of the cluster in reports and commands.
    pub name: String,
    /// The storages that use the key.
    pub storages: Vec<Storage>,
}

impl ScopedCluster {
    /// Returns whether the cluster's binlog collector uses the key.
    pub(crate) fn has_collector(&self) -> bool {
        self.storages
            .iter()
            .any(|storage| self.cluster.backup.active_pitr_storage() == Some(storage.name.as_str()))
    }
}

/// Returns the names of the Secrets that get the key, each with its cluster.
pub fn list_secrets(clusters: &[ScopedCluster]) -> impl Iterator<Item = (&Cluster, &str)> {
    clusters.iter().flat_map(|scoped| {
        let storages = scoped.storages.iter();
        storages
            .filter_map(Storage::credentials_secret)
            .map(|secret| (&scoped.cluster, secret))
    })
}
