//! Decides whether the binlogs that an incident has left on its target can be deleted.
//!
//! A backup from before the outage needs them if the original folder has a gap, as it does after
//! the nodes have purged binlogs.

use super::ClusterPlan;
use crate::backups::delete_binlogs_command;
use crate::integrity::{CheckedBackup, Continuity};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::location_template::{has_variable, matches_template};

/// A folder with binlogs whose storage a cleanup removes.
pub struct LeftoverBinlogs<'a> {
    pub storage: &'a Storage,
    /// The cluster's successful Backups, each compared with this folder and with the one in use.
    pub backups: &'a [CheckedBackup],
    /// The clusters of all roots.
    pub clusters: &'a [Cluster],
    /// Whether Git may have other clusters than these.
    pub has_unread_clusters: bool,
}

impl ClusterPlan {
    /// Returns the S3 storages of `current` that this cleanup removes after a failback.
    #[doc(hidden)]
    pub fn removed_target_storages<'a>(&self, current: &'a BackupSpec) -> Vec<&'a Storage> {
        let has_failed_back = self
            .incident
            .as_ref()
            .is_some_and(|incident| incident.stage == Stage::Failback);
        current
            .storages
            .values()
            .filter(|storage| has_failed_back && storage.kind() == "s3")
            .filter(|storage| !self.desired_spec.storages.contains_key(&storage.name))
            .collect()
    }
}

impl LeftoverBinlogs<'_> {
    /// Returns the finding with the command that deletes the binlogs, or with the reason to keep
    /// them.
    pub fn check(&self, plan: &ClusterPlan) -> Finding {
        let location = self.storage.binlog_location().unwrap_or_default();
        let reason = self
            .find_other_user(plan, &location)
            .or_else(|| self.find_needing_backup());
        if let Some(reason) = reason {
            let message = format!("keep the binlogs in `{location}`: {reason}");
            return Finding::warn(ids::BINLOGS_LEFT, message);
        }

        let message = format!(
            "no remaining Backup needs the binlogs in `{location}`: delete them, with the target's key in the `AWS_*` variables"
        );
        Finding::warn(ids::BINLOGS_LEFT, message).hint(delete_binlogs_command(self.storage))
    }

    fn find_other_user(&self, plan: &ClusterPlan, location: &str) -> Option<String> {
        if self.has_unread_clusters || has_variable(location) {
            return Some("a cluster that leeward has not read may use that folder".to_owned());
        }

        let has_location = |cluster: &&Cluster| {
            let spec = if cluster.id == plan.cluster.id {
                &plan.desired_spec
            } else {
                &cluster.backup
            };
            let mut locations = spec.storages.values().filter_map(Storage::binlog_location);
            locations.any(|other| matches_template(&other, location))
        };
        let cluster = self.clusters.iter().find(has_location)?;
        Some(format!("`{}` has a storage in that folder", cluster.id))
    }

    fn find_needing_backup(&self) -> Option<String> {
        let mut undamaged = self
            .backups
            .iter()
            .filter(|backup| backup.restorability.damage().is_none())
            .peekable();
        if undamaged.peek().is_none() {
            return Some("the cluster has no complete backup on S3".to_owned());
        }
        undamaged.find_map(|backup| self.explain_need(backup))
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
