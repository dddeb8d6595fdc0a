//! Decides whether the Backups on unused storages may be deleted, and extends their deletion to the
//! data that would outlive them: volume claims, and the objects of test backups.

mod compat;

use std::fmt;
use std::ops::RangeInclusive;

use jiff::Timestamp;

use super::deletion::{BackupDeletion, DeletionBlocker, plan_deletions};
use super::rclone::{delete_data_commands, locate_data};
use super::restore_points::{
    describe_periods, merge, possible_period, proven_periods, retention_end, subtract,
};
use super::volume::BackupVolume;
use crate::integrity::{CheckedBackup, Restorability};
use crate::model::backup::BackupSpec;
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;
use crate::suggestion::{Arguments, SuggestedCommand};

/// The storages of one cluster to free, with the facts that decide whether that is safe.
pub struct DeletionRequest<'a> {
    /// All Backups of the cluster.
    pub backups: &'a [BackupObject],
    pub spec: &'a BackupSpec,
    pub storages: &'a [String],
    /// The Backups that this run has checked in their buckets.
    pub checked: &'a [CheckedBackup],
    /// Whether leeward chose the folders of `storages`, which makes them this cluster's alone.
    pub owns_folders: bool,
    /// The flags that select the cluster's API server.
    pub access_flags: &'a Arguments,
    pub now: Timestamp,
}

/// The answer to a [`DeletionRequest`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeletionDecision {
    /// These commands lose no restore point that retention would have kept.
    Delete(Vec<BackupDeletion>),
    /// The Backups stay, unless a person chooses to lose their restore points.
    Keep(KeptRestorePoints),
    /// No deletion may be printed.
    Blocked(DeletionBlocker),
}

/// The times that only the Backups on the storages restore, and that retention would still keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptRestorePoints {
    /// Oldest first.
    pub periods: Vec<RangeInclusive<Timestamp>>,
    /// When retention would delete the last of these Backups, if every scheduled backup succeeds.
    /// `None` if it never would.
    pub until: Option<Timestamp>,
    /// The commands for a person who chooses to lose them.
    pub early_deletions: Vec<BackupDeletion>,
}

impl fmt::Display for KeptRestorePoints {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let periods = describe_periods(&self.periods).join(", ");
        let limit = match self.until {
            Some(until) => format!("until {}", format_time(until)),
            None => "for ever".to_owned(),
        };
        write!(
            formatter,
            "no other backup is known to restore {periods}, and your retention would keep that {limit}"
        )
    }
}

impl DeletionRequest<'_> {
    /// Decides whether to print the commands that delete the Backups on the storages, and their data.
    ///
    /// A successful backup is replaced only by a newer one that `checked` shows to be complete. It
    /// then stays if it has a restore point of its own, for as long as retention would have kept it.
    pub fn decide(&self) -> DeletionDecision {
        let mut deletions = match self.plan_commands() {
            Ok(deletions) => deletions,
            Err(blocker) => return DeletionDecision::Blocked(blocker),
        };
        if !self.needs_checks() {
            return DeletionDecision::Delete(deletions);
        }

        let replaced_at = self
            .replacements()
            .filter(|backup| {
                self.result_of(backup)
                    .is_some_and(Restorability::is_complete)
            })
            .filter_map(BackupObject::ended_at)
            .min();
        let Some(replaced_at) = replaced_at else {
            return DeletionDecision::Blocked(DeletionBlocker::NoCompleteBackup);
        };

        let remaining = self.successful().filter(|backup| !self.is_selected(backup));
        let remaining = proven_periods(remaining.filter_map(|backup| self.result_of(backup)));
        let mut kept = Vec::new();
        let mut until = Some(self.now);
        for deletion in &mut deletions {
            let mut lost = Vec::new();
            for backup in self.successful() {
                if !deletion.names.contains(&backup.meta.name) {
                    continue;
                }

                let own = possible_period(backup, self.result_of(backup), replaced_at)
                    .map(|period| subtract(period, &remaining))
                    .unwrap_or_default();
                let end = retention_end(backup, self.backups, self.spec, self.now);
                if !own.is_empty() && end.is_none_or(|end| end > self.now) {
                    until = until.zip(end).map(|(until, end)| until.max(end));
                    kept.extend_from_slice(&own);
                }
                lost.extend(own);
            }
            deletion.lost_restore_points = describe_periods(&merge(lost));
        }

        if kept.is_empty() {
            return DeletionDecision::Delete(deletions);
        }
        DeletionDecision::Keep(KeptRestorePoints {
            periods: merge(kept),
            until,
            early_deletions: deletions,
        })
    }

    /// Returns whether the decision needs the results of all successful Backups in `checked`.
    pub fn needs_checks(&self) -> bool {
        self.successful().any(|backup| self.is_selected(backup))
    }

    /// Explains why the newest Backup that could replace the others has not passed its check.
    pub fn describe_failed_check(&self) -> Option<String> {
        let newest = self.replacements().max_by_key(|backup| backup.ended_at())?;
        let result = self.result_of(newest)?;
        (!result.is_complete()).then(|| format!("Backup `{}` is {}", newest.meta.name, result.data))
    }

    /// Fails like [`plan_deletions`], where a damaged backup replaces no other.
    fn plan_commands(&self) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
        let is_damaged = |backup| {
            self.result_of(backup)
                .and_then(Restorability::damage)
                .is_some()
        };
        let candidates = self
            .backups
            .iter()
            .filter(|backup| self.is_selected(backup) || !is_damaged(backup));
        let mut deletions = plan_deletions(candidates, self.storages, self.access_flags)?;

        for deletion in &mut deletions {
            self.add_data(deletion);
            // A cleanup joins its commands in one line, which has to be repeatable after a failure.
            deletion.command = deletion
                .command
                .clone()
                .switch_if("--ignore-not-found", self.owns_folders);
        }
        Ok(deletions)
    }

    /// Returns the successful Backups that are newer than all those on the storages.
    fn replacements(&self) -> impl Iterator<Item = &BackupObject> {
        let selected = self.successful().filter(|backup| self.is_selected(backup));
        let newest = selected.filter_map(BackupObject::ended_at).max();
        self.successful()
            .filter(move |backup| backup.ended_at() > newest)
    }

    fn successful(&self) -> impl Iterator<Item = &BackupObject> {
        self.backups.iter().filter(|backup| backup.is_restorable())
    }

    fn is_selected(&self, backup: &BackupObject) -> bool {
        self.storages.contains(&backup.storage)
    }

    fn result_of(&self, backup: &BackupObject) -> Option<&Restorability> {
        let checked = self
            .checked
            .iter()
            .find(|checked| checked.name == backup.meta.name)?;
        Some(&checked.restorability)
    }

    fn add_data(&self, deletion: &mut BackupDeletion) {
        let (deleted, others): (Vec<&BackupObject>, Vec<&BackupObject>) = self
            .backups
            .iter()
            .partition(|backup| deletion.names.contains(&backup.meta.name));

        let mut claims = Vec::new();
        let mut in_buckets = Vec::new();
        for backup in &deleted {
            // Backups that start in the same second share their objects
            // (docs/internals/operator.md 12.2).
            if others
                .iter()
                .any(|other| other.destination == backup.destination)
            {
                continue;
            }

            if let Some(volume) = BackupVolume::from_backup(backup, self.spec) {
                claims.extend(volume.has_generated_name().then_some(volume.claim));
            } else if self.owns_folders
                && deletion.is_of_test_backups
                && backup.data_finalizer(None).is_none()
                && locate_data(backup, self.spec).is_some()
            {
                in_buckets.push(*backup);
                if backup.is_restorable() {
                    deletion.orphaned_count -= 1;
                    deletion.lost_count += 1;
                }
            }
        }

        deletion.data_commands = delete_data_commands(&in_buckets, self.spec, self.access_flags);

        // Whether a claim goes with its Backup depends on the finalizer and the operator's version.
        if let Some(backup) = deleted.first()
            && !claims.is_empty()
        {
            let command = SuggestedCommand::kubectl("delete").operand("persistentvolumeclaims");
            let command = claims
                .iter()
                .fold(command, SuggestedCommand::operand)
                .switch("--ignore-not-found")
                .flag("-n", &backup.meta.namespace)
                .append(self.access_flags);
            deletion.data_commands.insert(0, command);
        }
    }
}

#[cfg(test)]
mod tests;
