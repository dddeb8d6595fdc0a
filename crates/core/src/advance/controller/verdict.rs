//! Judges whether a cluster is protected, regardless of what its incidents and pull requests do.

use std::fmt;

use super::protection::describe_difference;
use super::{Fact, Reconciler};
use crate::advance::hung_backups::find_hung_backup;
use crate::diagnose::Cause;
use crate::integrity::Restorability;
use crate::lifecycle::Rollout;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::duration::format_time;
use crate::model::finding::Level;
use crate::model::incident::Incident;
use crate::model::observed::{BackupObject, BackupState, RestoreObject};
use crate::model::progress::{Protection, ProtectionState};
use crate::model::symptoms::find_failed_last_backup;
use crate::readiness::{CheckResult, Health, Readiness, check_backup_age, check_paused_binlogs};

/// A condition of a protected cluster that does not hold.
pub(super) enum Risk<'a> {
    StorageFails(&'a Storage, Cause),
    /// The cluster is in state `error`.
    BackupsBlocked,
    /// The newest Backup on a storage in use has failed or is stuck.
    BackupFailed(&'a BackupObject),
    BackupLost(&'a BackupObject),
    /// The bucket of the newest backup does not exist.
    BucketLost(&'a BackupObject),
    /// The binlogs do not continue this Backup, which is the newest.
    BinlogGap(&'a BackupObject),
    BackupHung(&'a BackupObject),
    /// The operator has left the cluster paused, and may have erased its data.
    RestoreFailed(&'a RestoreObject),
    /// No backup has succeeded since this Restore, which may still be running.
    NewHistory(&'a RestoreObject),
    NoSchedule,
    NoBackup,
    NoReachableBackup,
    /// The recent backups are on a storage that is no longer in use, and has not passed a probe.
    NoWatchedBackup,
    Overdue(String),
    Drift(String),
    Binlogs(String),
    /// `verify` has found the backup of a merged stage damaged.
    Damaged(String),
    /// Another cluster has written over the newest backup.
    BackupOverwritten(&'a CheckResult),
}

impl fmt::Display for Risk<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StorageFails(storage, cause) => {
                write!(
                    f,
                    "{} fails its probe ({})",
                    storage.name,
                    cause.description_for("it")
                )
            }
            Self::BackupsBlocked => {
                f.write_str("the cluster is in state `error`, which blocks backups")
            }
            Self::BackupFailed(backup) | Self::BackupHung(backup) => {
                write!(f, "Backup `{}` on {} ", backup.meta.name, backup.storage)?;
                match (backup.state, backup.meta.created_at) {
                    (BackupState::Failed, _) | (_, None) => f.write_str("has failed"),
                    (state, Some(time)) => {
                        write!(f, "is from {}, and still {state}", format_time(time))
                    }
                }
            }
            Self::BackupLost(backup) => write!(
                f,
                "the newest backup on {}, `{}`, is gone from its bucket",
                backup.storage, backup.meta.name
            ),
            Self::NewHistory(restore) if restore.is_finished() => {
                write!(
                    f,
                    "no backup has succeeded since Restore `{}`",
                    restore.meta.name
                )
            }
            Self::NewHistory(restore) => {
                write!(f, "Restore `{}` has not finished", restore.meta.name)
            }
            Self::RestoreFailed(restore) => write!(
                f,
                "Restore `{}` has failed, and the cluster is still paused",
                restore.meta.name
            ),
            Self::BinlogGap(backup) => {
                write!(f, "the binlogs after `{}` have a gap", backup.meta.name)
            }
            Self::BucketLost(backup) => write!(
                f,
                "the newest backup, `{}`, is gone with its bucket",
                backup.meta.name
            ),
            Self::NoWatchedBackup => f.write_str("the storages in use have no recent backup"),
            Self::NoSchedule => f.write_str("the cluster has no backup schedule"),
            Self::NoBackup => f.write_str("no backup has succeeded yet"),
            Self::NoReachableBackup => f.write_str("all backups are on a storage that fails"),
            Self::BackupOverwritten(problem) => f.write_str(&problem.message),
            Self::Overdue(message)
            | Self::Drift(message)
            | Self::Binlogs(message)
            | Self::Damaged(message) => f.write_str(message),
        }
    }
}

impl<'a> Reconciler<'a> {
    /// Sets the risks and the verdict.
    pub(super) fn judge_protection(&mut self) -> Result<(), Fact> {
        let facts = &self.cluster.facts;
        // The time of the newest merge decides which failures and binlogs count.
        for open in self.cluster.incidents {
            let id = &open.incident.id;
            if matches!(open.rollout, Rollout::Merged(_)) && !facts.verifications.contains_key(id) {
                return Err(Fact::Verification(id.clone()));
            }
        }
        if let Err(reason) = facts.restores.as_ref().ok_or(Fact::Restores)? {
            // The job usually has fewer rights in the namespaces of other tools.
            let level = if self.cluster.is_managed {
                Level::Warn
            } else {
                Level::Note
            };
            self.name_unchecked(level, "the Restores", reason);
        }

        self.risks = self.list_risks()?;
        self.decision.protection = if !self.risks.is_empty() {
            let mut descriptions: Vec<String> = self.risks.iter().map(Risk::to_string).collect();
            descriptions.dedup();
            Protection::new(ProtectionState::Unprotected, descriptions.join("; "))
        } else if let Some(reason) = self.find_uncertainty() {
            Protection::new(ProtectionState::Unknown, reason)
        } else {
            let time = self.newest_backup().and_then(BackupObject::ended_at);
            let time = time.map_or_else(|| "an unknown time".to_owned(), format_time);
            Protection::new(
                ProtectionState::Protected,
                format!("the newest backup is from {time}"),
            )
        };
        Ok(())
    }

    /// Lists causes before their effects.
    fn list_risks(&self) -> Result<Vec<Risk<'a>>, Fact> {
        let mut risks = Vec::from_iter(self.find_unprotected_restore().map(Risk::NewHistory));
        if self.live.state.is_paused {
            if risks.is_empty() {
                risks.extend(self.find_failed_restore().map(Risk::RestoreFailed));
            }
            return Ok(risks);
        }

        let mut faults = Vec::new();
        for storage in self
            .cluster
            .scheduled_storages()
            .chain(self.cluster.used_storages())
        {
            if let Health::Fails(cause) = self.trusted_health(&storage.name) {
                let fault = (self.cluster.server_of(storage), cause);
                if !faults.contains(&fault) {
                    faults.push(fault);
                    risks.push(Risk::StorageFails(storage, cause));
                }
            }
        }
        if self.live.state.is_in_error() {
            risks.push(Risk::BackupsBlocked);
        }
        risks.extend(self.failed_backups().map(Risk::BackupFailed));

        let stored = self.stored_data()?;
        if stored.is_some_and(|stored| stored.is_backup_gone == Ok(true)) {
            risks.extend(self.newest_readable_backup().map(Risk::BackupLost));
        }
        risks.extend(self.find_backup_without_bucket().map(Risk::BucketLost));
        // Each of the risks above also explains a missing backup and missing binlogs.
        if risks.is_empty() {
            risks.extend(self.check_newest_backup());
            risks.extend(self.find_binlog_gap().map(Risk::BinlogGap));
            risks.extend(self.find_damage());
            let problem = stored.and_then(|stored| stored.binlog_problem.clone().ok()?);
            risks.extend(problem.map(Risk::Binlogs));
        }
        risks.extend(self.check_settings());
        let overwritten = self.fleet.find_overwritten_backup(self.cluster.id);
        risks.extend(overwritten.map(Risk::BackupOverwritten));
        Ok(risks)
    }

    pub(super) fn failed_backups(&self) -> impl Iterator<Item = &'a BackupObject> {
        self.failed_backups_of(self.cluster.declared)
    }

    /// Returns the last Backup of each storage that `spec` uses, if it has failed or is stuck. A merged
    /// stage has responded to the earlier failures.
    pub(super) fn failed_backups_of(
        &self,
        spec: &'a BackupSpec,
    ) -> impl Iterator<Item = &'a BackupObject> {
        let since = self.cluster.facts.merged_at();
        let storages = spec
            .storages
            .values()
            .filter(|storage| spec.uses(&storage.name));
        storages.filter_map(move |storage| {
            let backups = self.live.backups.iter();
            let there = backups
                .filter(|backup| backup.storage == storage.name && backup.meta.created_at >= since);
            find_failed_last_backup(there, self.run.now)
        })
    }

    pub(super) fn newest_backup(&self) -> Option<&'a BackupObject> {
        self.live.newest_backup()
    }

    /// Returns the newest Restore that has not failed, unless a backup has followed it.
    pub(super) fn find_unprotected_restore(&self) -> Option<&'a RestoreObject> {
        // A Backup that was created during a restore waits for its end.
        let backed_up_at = self.newest_backup().and_then(BackupObject::ended_at);
        let since = backed_up_at.max(self.live.state.meta.created_at);
        let restores = self.cluster.facts.restores.iter().flatten().flatten();
        restores
            .filter(|restore| {
                if restore.is_finished() {
                    restore.has_succeeded_since(since)
                } else {
                    restore.meta.created_at >= since
                }
            })
            .max_by_key(|restore| restore.meta.created_at)
    }

    fn find_backup_without_bucket(&self) -> Option<&'a BackupObject> {
        let backup = self.newest_backup()?;
        let spec = self.live.intended.unwrap_or(self.live.spec);
        let probed = spec.storages.get(&backup.storage)?;
        let recorded = backup.recorded_storage(spec);
        // A wrong name in Git loses nothing.
        let is_same_bucket = recorded.url_and_bucket() == probed.url_and_bucket();
        (is_same_bucket
            && self.trusted_health(&backup.storage) == Health::Fails(Cause::BucketMissing))
        .then_some(backup)
    }

    fn find_failed_restore(&self) -> Option<&'a RestoreObject> {
        let backed_up_at = self.newest_backup().and_then(BackupObject::ended_at);
        let restores = self.cluster.facts.restores.iter().flatten().flatten();
        restores
            .max_by_key(|restore| restore.meta.created_at)
            .filter(|restore| restore.state == "Failed" && restore.meta.created_at > backed_up_at)
    }

    /// Returns the result of `verify` for the data of the newest backup.
    fn verified_data(&self) -> Option<&'a Restorability> {
        let name = &self.newest_backup()?.meta.name;
        let mut stages = self.cluster.facts.verifications.values().flatten();
        stages
            .find(|stage| stage.backup.as_ref() == Some(name))?
            .restorability
            .as_ref()
    }

    fn find_damage(&self) -> Option<Risk<'a>> {
        let damage = self.verified_data()?.damage()?;
        Some(Risk::Damaged(format!(
            "the newest backup is damaged: {damage}"
        )))
    }

    fn find_binlog_gap(&self) -> Option<&'a BackupObject> {
        let backup = self
            .newest_backup()
            .filter(|_| self.live.spec.pitr.enabled)?;
        let has_verified_gap = self
            .verified_data()
            .is_some_and(|data| data.binlog_break().is_some());
        (backup.pitr_ready == Some(false) || has_verified_gap).then_some(backup)
    }

    fn check_newest_backup(&self) -> Option<Risk<'a>> {
        let is_reachable = |backup: &BackupObject| {
            backup.is_restorable()
                && !matches!(self.trusted_health(&backup.storage), Health::Fails(_))
        };
        if self.live.spec.schedules.is_empty() {
            return Some(Risk::NoSchedule);
        }
        if self.newest_backup().is_none() {
            return Some(Risk::NoBackup);
        }
        if !self.live.backups.iter().any(is_reachable) {
            return Some(Risk::NoReachableBackup);
        }

        if let Some(backup) = find_hung_backup(self.live.spec, self.live.backups, self.run.now) {
            return Some(Risk::BackupHung(backup));
        }

        let age = check_backup_age(self.live.spec, self.live.backups, false, self.run.now);
        if age.state == Readiness::NotReady {
            return Some(Risk::Overdue(age.message));
        }
        let is_watched = |name: &String| {
            let spec = self.live.spec;
            spec.uses(name)
                || self.cluster.health(name).has_passed()
                || spec.storages.get(name).is_some_and(Storage::is_volume)
        };
        (self.is_overdue_on(is_watched) || self.is_restored_after_backups_on(is_watched))
            .then_some(Risk::NoWatchedBackup)
    }

    /// Returns whether no backup on some storages continues the history since the last restore.
    fn is_restored_after_backups_on(&self, is_counted: impl Fn(&String) -> bool) -> bool {
        let backups = self.live.backups.iter();
        let backed_up_at = backups
            .filter(|backup| backup.is_restorable() && is_counted(&backup.storage))
            .filter_map(BackupObject::ended_at)
            .max();
        let since = backed_up_at.max(self.live.state.meta.created_at);
        let mut restores = self.cluster.facts.restores.iter().flatten().flatten();
        restores.any(|restore| restore.has_succeeded_since(since))
    }

    /// Returns whether the backups on some storages are older than the schedules promise.
    pub(super) fn is_overdue_on(&self, is_counted: impl Fn(&String) -> bool) -> bool {
        let backups = self.live.backups.iter();
        let there: Vec<_> = backups
            .filter(|backup| is_counted(&backup.storage))
            .cloned()
            .collect();
        let age = check_backup_age(
            self.live.spec,
            &there,
            self.live.state.is_paused,
            self.run.now,
        );
        age.state == Readiness::NotReady
    }

    fn check_settings(&self) -> Option<Risk<'a>> {
        let live = self.live.spec;
        if let Some(difference) = self
            .live
            .intended
            .and_then(|git| describe_difference(live, git))
        {
            return Some(Risk::Drift(difference));
        }

        let merged = self
            .cluster
            .incidents
            .iter()
            .filter(|open| open.is_merged());
        let incidents: Vec<Incident> = merged.map(|open| open.incident.clone()).collect();
        check_paused_binlogs(live, None, &incidents).map(|paused| Risk::Binlogs(paused.message))
    }

    /// Returns why a cluster without a known risk cannot be called protected.
    fn find_uncertainty(&self) -> Option<String> {
        if self.live.state.is_paused {
            return Some("the cluster is paused".to_owned());
        }
        if let Some(storage) = self.find_doubted_storage() {
            return Some(format!("the probe of {} is inconclusive", storage.name));
        }

        let facts = &self.cluster.facts;
        let stored = facts.stored_data.as_ref();
        let unread = if stored.is_some_and(|stored| stored.is_backup_gone.is_err()) {
            "the newest backup"
        } else if stored.is_some_and(|stored| stored.binlog_problem.is_err()) {
            "the binlogs"
        } else if matches!(facts.restores, Some(Err(_))) {
            "the Restores"
        } else {
            return None;
        };
        Some(format!("{unread} could not be checked"))
    }
}
