//! Decides whether the binlogs that an incident has left on its target can be deleted.
//!
//! A backup from before the outage needs them if the original folder has a gap, as it does after
//! the nodes have purged binlogs.

use super::stage::cleanup::deletion_request;
use super::{ClusterPlan, PlanSubject};
use crate::backups::{
    ClusterSite, DeletionDecision, delete_binlogs_command, describe_rclone_variables,
};
use crate::integrity::{CheckedBackup, Continuity};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::location_template::{has_variable, matches_template};
use crate::suggestion::Arguments;

/// A folder with binlogs whose storage a cleanup removes.
pub struct LeftoverBinlogs<'a> {
    pub storage: &'a Storage,
    /// The result of [`ClusterPlan::abandoned_storages`].
    pub abandoned_storages: &'a [String],
    /// The successful Backups that remain, each compared with this folder and with the one in use.
    pub backups: &'a [CheckedBackup],
    /// The clusters of all roots.
    pub clusters: &'a [Cluster],
    /// Whether Git may have other clusters than these.
    pub has_unread_clusters: bool,
}

impl ClusterPlan {
    /// Returns the storages of a target that this cleanup removes after a failback, or whose
    /// Backups are all deleted by the command in its refusal.
    #[doc(hidden)]
    pub fn abandoned_storages(&self, subject: &PlanSubject) -> Vec<String> {
        let (Some(merged), Some(backups)) = (&subject.incident_in_base, &subject.live_backups)
        else {
            return Vec::new();
        };
        let current = &subject.current.backup;
        let mut storages: Vec<String> = current.storages.keys().cloned().collect();
        storages.retain(|name| !subject.without_overlay.backup.storages.contains_key(name));
        if merged.stage != Stage::Failback || storages.iter().any(|name| current.uses(name)) {
            return Vec::new();
        }

        if !self.is_refused() {
            storages.retain(|name| !self.desired_spec.storages.contains_key(name));
            return storages;
        }

        let held_count = backups
            .iter()
            .filter(|backup| storages.contains(&backup.storage))
            .count();
        let deletes_all = match deletion_request(subject, backups, &storages).decide() {
            DeletionDecision::Delete(deletions) => {
                let names = deletions.iter().flat_map(|deletion| &deletion.names);
                names.count() == held_count
            }
            DeletionDecision::Keep(_) | DeletionDecision::Blocked(_) => false,
        };
        if deletes_all && self.findings.iter().any(is_about_held_backups) {
            storages
        } else {
            Vec::new()
        }
    }
}

fn is_about_held_backups(finding: &Finding) -> bool {
    finding.id == ids::BACKUPS_HELD
}

impl LeftoverBinlogs<'_> {
    /// Adds the command that deletes the binlogs to `plan`, or the reason to keep them.
    pub fn add_to_plan(&self, plan: &mut ClusterPlan) {
        let spec = plan.desired_spec.clone();
        self.add_on_site(plan, &spec, &Arguments::new());
    }

    /// Like [`Self::add_to_plan`], for the site that `access_flags` select and that has the `live` settings.
    #[doc(hidden)]
    pub fn add_on_site(&self, plan: &mut ClusterPlan, live: &BackupSpec, access_flags: &Arguments) {
        let location = self.storage.binlog_location().unwrap_or_default();
        let reason = self
            .find_other_user(plan, &location)
            .or_else(|| self.find_needing_backup())
            .or_else(|| self.find_missing_replacement());
        let location = self.storage.resolved(&location);
        if let Some(reason) = reason {
            let message = format!("keep the binlogs in `{location}`: {reason}");
            plan.findings
                .push(Finding::warn(ids::BINLOGS_LEFT, message));
            return;
        }

        let site = ClusterSite {
            cluster: &plan.cluster.id.name,
            namespace: plan.cluster.id.namespace.as_deref(),
            access_flags,
        };
        let remaining = live
            .storages
            .values()
            .filter(|storage| !self.abandoned_storages.contains(&storage.name));
        let command = delete_binlogs_command(self.storage, remaining, site);
        let refusal = plan
            .findings
            .iter_mut()
            .find(|finding| is_about_held_backups(finding));
        // The Backups on the target need the binlogs, so their deletion has to succeed first.
        if let Some(Finding {
            message,
            hint: Some(hint),
            ..
        }) = refusal
        {
            *message = format!(
                "{message}. The command also deletes the binlogs in `{location}`, which no other Backup needs"
            );
            *hint = command.after(&hint.to_string()).into();
            return;
        }

        let message = format!(
            "no remaining Backup needs the binlogs in `{location}`: delete them, with {}",
            describe_rclone_variables([self.storage])
        );
        plan.findings
            .push(Finding::warn(ids::BINLOGS_LEFT, message).hint(command));
    }

    fn find_other_user(&self, plan: &ClusterPlan, location: &str) -> Option<String> {
        if self.has_unread_clusters || has_variable(location) {
            return Some("a cluster that leeward has not read may use that folder".to_owned());
        }

        let has_location = |cluster: &&Cluster| {
            let is_abandoned = |storage: &Storage| {
                cluster.id == plan.cluster.id && self.abandoned_storages.contains(&storage.name)
            };
            cluster
                .backup
                .storages
                .values()
                .filter(|storage| !is_abandoned(storage))
                .filter_map(Storage::binlog_location)
                .any(|other| matches_template(&other, location))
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
