//! Sizes the buffer that `init` drafts as the last resort of a cluster.

use serde::Serialize;

use crate::model::cluster::Cluster;
use crate::model::quantity::Quantity;
use crate::model::target::DEFAULT_BUFFER_RETENTION;

/// A target with one volume for each backup.
#[derive(Debug, Clone, Serialize)]
pub struct BufferDraft {
    /// The size of the cluster's data volume, which also has room for one backup of it.
    size: String,
    /// The most volumes at one time, if no backup fails.
    volumes: u128,
    pub total_gib: u128,
}

impl BufferDraft {
    /// Returns `None` if Git does not show the size of the data volume, or no schedule writes to a
    /// server that could fail.
    pub fn for_cluster(cluster: &Cluster) -> Option<Self> {
        let size = Quantity::parse(cluster.data_volume_size.as_ref()?).ok()?;
        let spec = &cluster.backup;
        let schedules = spec
            .storages
            .values()
            .filter(|storage| !storage.is_volume())
            .flat_map(|storage| spec.schedules_on(&storage.name));

        // Each schedule also needs a volume for the backup in progress.
        let volumes = schedules.count() as u128 * u128::from(DEFAULT_BUFFER_RETENTION + 1);
        (volumes > 0).then(|| Self {
            size: size.to_string(),
            volumes,
            total_gib: size.total_gib(volumes),
        })
    }
}
