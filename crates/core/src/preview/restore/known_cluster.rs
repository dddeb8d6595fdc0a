//! The clusters in Git that may have written the backup or the binlogs of a Restore.

use crate::model::backup::{BackupSpec, Storage};
use crate::model::backup_destination::BackupDestination;

/// A cluster that may have written the backup or the binlogs of a Restore.
#[derive(Clone)]
pub struct KnownCluster {
    pub name: String,
    /// The name for messages, which distinguishes clusters of the same name in different roots.
    pub display_name: String,
    /// Whether it shares the site and the namespace of the Restore.
    pub is_neighbour: bool,
    pub backup: BackupSpec,
}

impl KnownCluster {
    pub(super) fn binlog_storage(&self) -> Option<&Storage> {
        self.backup.storages.get(self.backup.active_pitr_storage()?)
    }

    pub(super) fn has_storage_for(
        &self,
        destination: &BackupDestination,
        endpoint: Option<&str>,
    ) -> bool {
        let (folder, _) = destination.path.rsplit_once('/').unwrap_or_default();
        let location = (destination.bucket.clone(), folder.to_owned());
        let mut storages = self.backup.storages.values();
        storages.any(|storage| {
            storage.bucket_and_prefix() == location
                && endpoint.is_none_or(|endpoint| storage.endpoint() == endpoint)
        })
    }
}
