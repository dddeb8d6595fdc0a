//! Asks whether all Backups on some storages may be deleted.

use std::cmp::Reverse;
use std::fmt;
use std::ops::RangeInclusive;

use jiff::Timestamp;

use super::{BackupDeletion, DeletionBlocker, plan_deletions};
use crate::backups::restore_points::{describe_periods, merge};
use crate::backups::{DeletionReview, Expiry, Hold, IncidentFacts};
use crate::integrity::{CheckedBackup, Restorability};
use crate::model::backup::BackupSpec;
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;
use crate::model::schedule_name::is_name_during_incident;
use crate::suggestion::Arguments;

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
    /// Decides whether to print the commands that delete the Backups on the storages.
    ///
    /// A successful backup is replaced only by a newer one that `checked` shows to be complete. It
    /// then stays for as long as retention would have kept it. The caller has to rule out that a
    /// Restore needs it.
    pub fn decide(&self) -> DeletionDecision {
        let mut deletions = match self.plan_commands() {
            Ok(deletions) => deletions,
            Err(blocker) => return DeletionDecision::Blocked(blocker),
        };
        if deletions.is_empty() {
            return DeletionDecision::Delete(deletions);
        }

        let incidents = self.infer_incidents();
        let review = self.review(&incidents);
        let names: Vec<String> = deletions.iter().flat_map(|d| d.names.clone()).collect();
        let decide_giving_up = |given_up| DeletionReview { given_up, ..review }.decide();
        let early = decide_giving_up(&names);
        if early.needs_checks() {
            return DeletionDecision::Blocked(DeletionBlocker::NoCompleteBackup);
        }
        if let Some(last) = deletions.last_mut() {
            last.lost_restore_points = describe_periods(&early.lost_restore_points);
        }

        let plan = review.decide();
        let kept = || plan.held().filter(|(_, hold)| hold.expiry().is_some());
        let Some(expiry) = kept().map(|(_, hold)| hold).filter_map(Hold::expiry).max() else {
            return DeletionDecision::Delete(deletions);
        };
        let periods = kept().flat_map(|(backup, _)| review.own_periods(backup, &[]));
        DeletionDecision::Keep(KeptRestorePoints {
            periods: merge(periods.collect()),
            until: match expiry {
                Expiry::Due => Some(self.now),
                Expiry::At(time) => Some(time),
                Expiry::Never => None,
            },
            early_deletions: deletions,
        })
    }

    /// Returns whether the decision needs the results of all successful Backups in `checked`.
    pub fn needs_checks(&self) -> bool {
        self.successful().any(|backup| self.is_selected(backup))
    }

    /// Explains why the newest Backup that could replace the others has not passed its check.
    pub fn describe_failed_check(&self) -> Option<String> {
        self.review(&IncidentFacts::default()).decide().failed_check
    }

    fn review<'a>(&'a self, incidents: &'a IncidentFacts) -> DeletionReview<'a> {
        // `namespace` and `cluster` can stay empty. The review needs them only for Restores and
        // binlogs, and this request has neither.
        DeletionReview {
            namespace: "",
            cluster: "",
            backups: self.backups,
            spec: self.spec,
            is_stopped: false,
            restores: Some(&[]),
            foreign_restores: &[],
            incidents,
            checked: self.checked,
            storages: self.storages,
            given_up: &[],
            now: self.now,
        }
    }

    /// Infers from the schedule names on the Backups which schedules an incident has renamed. The
    /// request has no incident records that would show this.
    fn infer_incidents(&self) -> IncidentFacts {
        let with_original = |name: &String| {
            let schedules = self.spec.schedules.iter().map(|schedule| &schedule.name);
            let original = schedules
                .filter(|original| is_name_during_incident(name, original))
                .max_by_key(|original| original.len())?;
            Some((name.clone(), original.clone()))
        };
        let names = self.backups.iter().flat_map(|backup| &backup.schedule);
        IncidentFacts {
            original_schedules: names.filter_map(with_original).collect(),
            ..IncidentFacts::default()
        }
    }

    /// Returns the commands that delete the Backups on the storages.
    ///
    /// Unlike [`Self::decide`], this ignores retention, and lets a backup that was not checked
    /// replace one on S3. So the commands can delete the only readable backup.
    ///
    /// # Errors
    /// Fails like [`plan_deletions`], where a damaged backup replaces
    /// no other. A backup on a volume is replaced only by a newer one on S3 that is known to be
    /// complete.
    #[deprecated(note = "can delete the only readable backup; call `decide` instead")]
    pub fn plan(&self) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
        let mut deletions = self.plan_commands()?;

        if let Some(replacements) = self.volume_replacements() {
            let mut results = replacements
                .iter()
                .filter_map(|backup| self.result_of(backup));
            if !results.any(Restorability::is_complete) {
                return Err(DeletionBlocker::NoCompleteBackup);
            }
        }

        for deletion in &mut deletions {
            deletion.lost_restore_points = self.describe_volume_backups(&deletion.names);
        }
        Ok(deletions)
    }

    /// Returns the successful Backups on S3 that stay and are newer than all those on the volumes,
    /// newest first. Returns `None` if no volume of the storages has a successful backup.
    pub fn volume_replacements(&self) -> Option<Vec<&BackupObject>> {
        let ended_at = |backup: &BackupObject| backup.ended_at();
        let newest_on_volume = self
            .successful()
            .filter(|backup| self.is_selected(backup) && backup.is_on_volume())
            .map(ended_at)
            .max()?;

        let mut newer: Vec<&BackupObject> = self
            .successful()
            .filter(|backup| !self.is_selected(backup) && backup.destination.starts_with("s3://"))
            .filter(|backup| ended_at(backup) > newest_on_volume)
            .collect();
        newer.sort_by_key(|backup| Reverse(backup.meta.created_at));
        Some(newer)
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
            deletion.command = deletion
                .command
                .clone()
                .switch_if("--ignore-not-found", self.owns_folders);
        }
        Ok(deletions)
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

    /// Describes each of the named Backups that has succeeded on a volume, oldest first.
    fn describe_volume_backups(&self, names: &[String]) -> Vec<String> {
        let mut descriptions: Vec<String> = self
            .successful()
            .filter(|backup| backup.is_on_volume() && names.contains(&backup.meta.name))
            .map(|backup| {
                let time = backup
                    .completed_at
                    .map_or("the end".to_owned(), format_time);
                format!("{time} of `{}`", backup.meta.name)
            })
            .collect();
        descriptions.sort();
        descriptions
    }
}
