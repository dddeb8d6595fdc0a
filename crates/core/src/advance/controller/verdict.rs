//! Judges whether a cluster is protected, regardless of what its incidents and pull requests do.

use jiff::SignedDuration;

use super::protection::describe_difference;
use super::reconciler::Reconciler;
use super::risk::Risk;
use super::{Fact, Presence, StoredData};
use crate::diagnose::Cause;
use crate::integrity::Restorability;
use crate::lifecycle::Rollout;
use crate::model::backup::BackupSpec;
use crate::model::finding::Level;
use crate::model::incident::Incident;
use crate::model::observed::{BackupObject, BackupState, RestoreObject};
use crate::model::progress::Protection;
use crate::readiness::{Health, check_paused_binlogs};

/// The operator starts a Backup within seconds. This allows for a restart or an upgrade of its pod.
pub(super) const MAX_OPERATOR_DELAY: SignedDuration = SignedDuration::from_mins(10);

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
        self.decision.protection = if self.risks.is_empty() {
            let backed_up_at = self.newest_backup().and_then(BackupObject::ended_at);
            Protection::from_evidence(self.weigh_evidence()?, backed_up_at)
        } else {
            let mut descriptions: Vec<String> = self.risks.iter().map(Risk::to_string).collect();
            descriptions.dedup();
            Protection::unprotected(descriptions.join("; "))
        };
        Ok(())
    }

    /// Returns the reasons why the cluster is not protected, with causes before their effects.
    fn list_risks(&self) -> Result<Vec<Risk<'a>>, Fact> {
        let failed_restore =
            RestoreObject::find_interrupted(self.restores(), self.live.state, self.live.backups);
        let mut risks = Vec::from_iter(failed_restore.map(Risk::RestoreFailed));
        risks.extend(self.find_unprotected_restore().map(Risk::NewHistory));
        if self.live.state.is_paused {
            return Ok(risks);
        }

        let ignored = self.find_ignored_backup();
        risks.extend(ignored.map(Risk::OperatorSilent));
        risks.extend(self.find_stalled_job()?);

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
        let failed = self
            .failed_backups()
            .filter(|backup| Some(*backup) != ignored);
        risks.extend(failed.map(Risk::BackupFailed));

        let stored = self.stored_data()?;
        if let Some(stored) = stored
            && let Some(backup) = self.newest_readable_backup()
        {
            match &stored.backup {
                Ok(Presence::Gone) => risks.push(Risk::BackupLost(backup)),
                Ok(Presence::Unreadable(error)) => {
                    risks.push(Risk::BackupUnreadable(backup, error));
                }
                Ok(Presence::Readable) | Err(_) => {}
            }
        }
        risks.extend(self.find_backup_without_bucket().map(Risk::BucketLost));
        // Each of the risks above also explains a missing backup and missing binlogs.
        if risks.is_empty() {
            risks.extend(self.check_coverage());
            risks.extend(self.find_binlog_gap().map(Risk::BinlogGap));
            risks.extend(self.find_damage());
            let problem = stored.and_then(StoredData::binlog_problem);
            risks.extend(problem.map(Risk::BinlogsMissing));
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
            let backups = self.live.backups_on(&storage.name);
            let there = backups.filter(|backup| backup.meta.created_at >= since);
            self.clock.find_failed_last_backup(there)
        })
    }

    pub(super) fn newest_backup(&self) -> Option<&'a BackupObject> {
        self.live.newest_backup()
    }

    /// Returns no Restore if they could not be listed.
    pub(super) fn restores(&self) -> &'a [RestoreObject] {
        match &self.cluster.facts.restores {
            Some(Ok(restores)) => restores,
            Some(Err(_)) | None => &[],
        }
    }

    /// Returns a Backup that the operator should have started, unless it has handled a later one.
    pub(super) fn find_ignored_backup(&self) -> Option<&'a BackupObject> {
        let state = self.live.state;
        if !state.is_ready() || self.restores().iter().any(RestoreObject::is_running) {
            return None;
        }

        let backups = self.live.backups.iter();
        let handled = backups
            .clone()
            .filter(|backup| backup.state != BackupState::New);
        let handled_until = handled.filter_map(|backup| backup.meta.created_at).max();
        let oldest = backups
            .filter(|backup| backup.state == BackupState::New)
            .filter(|backup| backup.meta.deletion_requested_at.is_none())
            .filter(|backup| backup.meta.created_at > handled_until)
            .min_by_key(|backup| backup.meta.created_at)?;

        let since = self
            .clock
            .turn_since(oldest)
            .max(state.in_state_since(&["ready"]))?;
        (self.run.now.duration_since(since) >= MAX_OPERATOR_DELAY).then_some(oldest)
    }

    /// Returns the newest Restore that has not failed, unless a backup has followed it.
    pub(super) fn find_unprotected_restore(&self) -> Option<&'a RestoreObject> {
        let backed_up_at = self.newest_backup().and_then(BackupObject::ended_at);
        RestoreObject::find_without_backup(self.restores().iter(), self.live.state, backed_up_at)
    }

    fn find_backup_without_bucket(&self) -> Option<&'a BackupObject> {
        let backup = self.newest_backup()?;
        let spec = self.live.intended.unwrap_or(self.live.spec);
        let probed = spec.storages.get(&backup.storage)?;
        let recorded = backup.recorded_storage(spec);
        // The backup is lost only if the missing bucket is the one that it was written to. A wrong
        // bucket name in Git loses nothing.
        let is_same_bucket = recorded.url_and_bucket() == probed.url_and_bucket();
        (is_same_bucket
            && self.trusted_health(&backup.storage) == Health::Fails(Cause::BucketMissing))
        .then_some(backup)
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
        self.verified_data()?.damage().map(Risk::Damaged)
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
        check_paused_binlogs(live, None, &incidents)
            .map(|paused| Risk::BinlogsPaused(paused.message))
    }
}
