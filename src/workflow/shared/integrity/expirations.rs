//! Reads the lifecycle rules of the buckets that hold a cluster's backups and binlogs.

use leeward_core::integrity::{Expirations, ObjectLifetime, binlog_key_prefix};
use leeward_core::model::observed::BackupObject;

use super::BackupChecker;
use crate::state::sites::ClusterStorages;

impl BackupChecker {
    /// Call this after the checks of the backups, which find the form of requests that each server
    /// accepts, and the servers that are down.
    pub(crate) fn read_expirations<'a>(
        &mut self,
        cluster: ClusterStorages<'_>,
        backups: &[BackupObject],
        binlog_storages: impl IntoIterator<Item = &'a str>,
    ) -> Expirations {
        let mut expirations = Expirations::default();
        for backup in backups {
            if backup.is_restorable() && !backup.is_on_volume() {
                let lifetime =
                    self.open_backup(cluster, backup)
                        .and_then(|(bucket, destination)| {
                            let rules = bucket.expiration_rules()?;
                            Ok(ObjectLifetime::new(rules, &destination.path))
                        });
                expirations
                    .backups
                    .insert(backup.meta.name.clone(), lifetime);
            }
        }

        let storages = binlog_storages
            .into_iter()
            .filter_map(|name| cluster.spec.storages.get(name));
        for storage in storages {
            let (bucket_name, folder) = storage.binlog_folder();
            let lifetime = self
                .open(cluster, storage, &bucket_name)
                .and_then(|bucket| {
                    let rules = bucket.expiration_rules()?;
                    Ok(ObjectLifetime::new(rules, &binlog_key_prefix(&folder)))
                });
            expirations.binlogs.insert(storage.name.clone(), lifetime);
        }
        expirations
    }
}
