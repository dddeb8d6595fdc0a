//! Sizes the buffer that `init` drafts as the last resort of a cluster.

use serde::Serialize;

use crate::model::backup::Schedule;
use crate::model::cluster::Cluster;
use crate::model::quantity::Quantity;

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
    /// Returns `None` if Git does not show the size of the data volume, if no schedule writes to a
    /// server that could fail, or if one keeps every backup.
    pub fn for_cluster(cluster: &Cluster) -> Option<Self> {
        let size = Quantity::parse(cluster.data_volume_size.as_ref()?).ok()?;
        let spec = &cluster.backup;
        let schedules = spec
            .storages
            .values()
            .filter(|storage| !storage.is_volume())
            .flat_map(|storage| spec.schedules_on(&storage.name));

        let volumes: u128 = schedules.map(Schedule::max_volumes).sum::<Option<_>>()?;
        (volumes > 0).then(|| Self {
            size: size.to_string(),
            volumes,
            total_gib: size.total_gib(volumes),
        })
    }
}
