//! Chooses which of a cluster's Backups to check: as few as it takes to know the best restore, or
//! all of them before a deletion.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use leeward_core::integrity::{CheckedBackup, CheckedBackups};
use leeward_core::model::observed::{BackupObject, BackupState};

use super::BackupChecker;
use crate::state::sites::ClusterStorages;

impl BackupChecker {
    /// Checks every successful Backup. One on an unused storage is also compared with the binlogs on
    /// all unused storages.
    pub(crate) fn check_all(
        &mut self,
        cluster: ClusterStorages<'_>,
        backups: &[BackupObject],
    ) -> Vec<CheckedBackup> {
        let unused = cluster.unused_storages();
        let check = |backup: &BackupObject| CheckedBackup {
            name: backup.meta.name.clone(),
            restorability: if cluster.spec.uses(&backup.storage) {
                self.check(cluster, backup)
            } else {
                self.check_with_former_binlogs(cluster, backup, &unused)
            },
        };
        let successful = backups.iter().filter(|backup| backup.is_restorable());
        successful.map(check).collect()
    }

    /// Checks the successful Backups on each server from the newest one backwards, until an older
    /// one cannot be better or two were unreadable. `backups` must belong to the cluster.
    ///
    /// The binlogs are those on the cluster's binlog storage, even if point-in-time recovery is
    /// paused, and those on `former_binlog_storages`.
    pub(crate) fn check_newest(
        &mut self,
        cluster: ClusterStorages<'_>,
        backups: &[BackupObject],
        former_binlog_storages: &[&str],
    ) -> CheckedBackups {
        let mut binlog_storages = former_binlog_storages.to_vec();
        binlog_storages.extend(cluster.spec.pitr.storage.as_deref());

        let mut succeeded: Vec<&BackupObject> = backups
            .iter()
            .filter(|backup| {
                backup.state == BackupState::Succeeded
                    && backup.meta.deletion_requested_at.is_none()
            })
            .collect();
        succeeded.sort_by_key(|backup| {
            let time = backup.ended_at();
            Reverse((time, &backup.meta.name))
        });

        let mut finished_endpoints = BTreeSet::new();
        let mut endpoints_with_errors = BTreeSet::new();
        let check = |backup: &BackupObject| {
            let endpoint = backup.recorded_storage(cluster.spec).endpoint();
            if finished_endpoints.contains(&endpoint) {
                return None;
            }

            let restorability = self.check_with_former_binlogs(cluster, backup, &binlog_storages);
            let is_unreadable = !restorability.is_complete() && restorability.unchecked().is_some();
            let is_second_error = is_unreadable && !endpoints_with_errors.insert(endpoint.clone());
            if is_second_error || !restorability.may_be_worse_than_older_backups() {
                finished_endpoints.insert(endpoint);
            }
            Some(CheckedBackup {
                name: backup.meta.name.clone(),
                restorability,
            })
        };
        succeeded.into_iter().filter_map(check).collect()
    }
}
