//! Decides whether the binlogs that an incident has left on its target can be deleted.
//!
//! A backup from before the outage needs them if the original folder has a gap, as it does after
//! the nodes have purged binlogs.

use std::collections::BTreeSet;

use crate::integrity::{CheckedBackup, Continuity};
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::location_template::{has_variable, matches_template};

/// A folder with binlogs that the collector has left.
pub struct LeftBinlogs<'a> {
    pub cluster: &'a ClusterId,
    pub storage: &'a Storage,
    /// The storages of `cluster` that go together with this one.
    pub left_storages: &'a BTreeSet<String>,
    /// The successful Backups that remain, each compared with this folder and with the one in use.
    pub backups: &'a [CheckedBackup],
    /// The clusters of all roots.
    pub clusters: &'a [Cluster],
    /// Whether Git may have other clusters than these.
    pub has_unread_clusters: bool,
}

impl LeftBinlogs<'_> {
    /// Returns the reason to keep the binlogs, if there is one.
    pub fn find_hold(&self) -> Option<String> {
        self.find_other_user()
            .or_else(|| self.find_needing_backup())
            .or_else(|| self.find_missing_replacement())
    }

    fn find_other_user(&self) -> Option<String> {
        let location = self.storage.binlog_location().unwrap_or_default();
        if self.has_unread_clusters || has_variable(&location) {
            return Some("a cluster that leeward has not read may use that folder".to_owned());
        }

        let has_location = |cluster: &&Cluster| {
            let is_left = |storage: &Storage| {
                cluster.id == *self.cluster
                    && self.left_storages.contains(&storage.name)
                    && !cluster.backup.uses(&storage.name)
            };
            cluster
                .backup
                .storages
                .values()
                .filter(|storage| !is_left(storage))
                .filter_map(Storage::binlog_location)
                .any(|other| matches_template(&other, &location))
        };
        let cluster = self.clusters.iter().find(has_location)?;
        Some(format!("`{}` has a storage in that folder", cluster.id))
    }

    fn find_needing_backup(&self) -> Option<String> {
        self.backups
            .iter()
            .filter(|backup| backup.restorability.damage().is_none())
            .find_map(|backup| self.explain_need(backup))
    }

    fn find_missing_replacement(&self) -> Option<String> {
        let results = || self.backups.iter().map(|backup| &backup.restorability);
        let last_event = results()
            .flat_map(|result| &result.binlogs)
            .filter(|check| check.storage == self.storage.name)
            .filter_map(|check| check.continuity.replay()?.until)
            .max();
        let is_replaced =
            results().any(|result| result.is_complete() && result.finished_at >= last_event);
        (!is_replaced).then(|| "no complete backup on S3 is newer than they are".to_owned())
    }

    /// Returns `None` if the folder is known to take a backup no further than the one in use does.
    fn explain_need(&self, backup: &CheckedBackup) -> Option<String> {
        let CheckedBackup {
            name,
            restorability,
        } = backup;
        let in_use = restorability
            .active_binlogs()
            .map(|check| &check.continuity);
        let leftover = restorability
            .binlogs
            .iter()
            .find(|check| check.storage == self.storage.name)
            .map(|check| &check.continuity);
        let transactions_in_use = in_use
            .and_then(Continuity::replay)
            .map_or(0, |replay| replay.transactions);

        let replay = match leftover {
            Some(Continuity::Pending) => return None,
            Some(Continuity::Superseded { .. })
                if matches!(in_use, Some(Continuity::Continuous(_))) =>
            {
                return Some("some belong to another timeline or cluster".to_owned());
            }
            other => other.and_then(Continuity::replay),
        };
        match replay.filter(|replay| replay.obstacle.is_none()) {
            Some(replay) if replay.transactions <= transactions_in_use => None,
            Some(_) => Some(format!(
                "they continue Backup `{name}` further than those in use are known to"
            )),
            None => Some(format!("they could not be compared with Backup `{name}`")),
        }
    }
}
