//! Starts the test backups that belong to no stage, and reads what earlier ones have shown.
//!
//! If only leeward's probe of a server fails, an annotation on a Backup records when that began. If
//! the failure lasts, leeward starts a *probe backup*, which shows whether the cluster's pods can
//! use the server. Successful probe backups are the record that probes from this machine cannot
//! judge the server. That record holds until a probe passes.

use jiff::{SignedDuration, Timestamp};

use super::fleet::{Doubt, Route};
use super::grace_period::GracePeriod;
use super::reconciler::Reconciler;
use super::risk::Risk;
use super::{Fact, NewBackup, ProbeRecord, Step};
use crate::advance::{Attempts, Progress, Reason};
use crate::diagnose::Cause;
use crate::model::backup::Storage;
use crate::model::finding::Level;
use crate::model::new_key::fingerprint;
use crate::model::observed::{
    BackupState, PROBE_PURPOSE, STORAGE_FAILED_ANNOTATION, STORAGE_PASSED_ANNOTATION,
};
use crate::model::symptoms::BackupClock;
use crate::readiness::Health;

/// The purpose of a backup that replaces a run which the schedule has skipped.
pub(super) const CATCH_UP_PURPOSE: &str = "missed";

/// If no backup has settled a conclusive failure after this long, the probe alone is evidence enough.
const MAX_DOUBT_TIME: SignedDuration = SignedDuration::from_hours(1);
/// This many failed pods of one Backup confirm a failed probe. Its Job may retry for half an hour more.
const CONFIRMING_PODS: u32 = 2;
/// Keeps the name of a test backup within what old operators use for its Job.
const DIGEST_CHARS: usize = 8;

impl Doubt<'_> {
    /// Returns whether a probe backup can start, or has started only recently.
    fn awaits_test(&self, now: Timestamp) -> bool {
        let mut tests = self.tests.iter();
        match tests.find(|test| BackupClock::without_queue(now).is_in_progress(test)) {
            Some(test) => test
                .meta
                .created_at
                .is_some_and(|start| now.duration_since(start) < MAX_DOUBT_TIME),
            None => self.tester.is_some(),
        }
    }

    /// Returns whether the pods could use the server while the probe could not.
    fn is_refuted(&self) -> bool {
        // A server that keeps crashing may have been up for the time of one backup.
        let required = if self.is_conclusive { 2 } else { 1 };
        let tests = self.tests.iter();
        let successes =
            tests.filter(|test| test.is_restorable() && test.storage_passed_at.is_empty());
        successes.count() >= required
    }
}

impl<'a> Reconciler<'a> {
    fn doubt(&self, storage: &Storage, cause: Cause) -> Option<&'a Doubt<'a>> {
        self.fleet.doubt(Route::new(self.cluster, storage), cause)
    }

    /// Returns the result of a probe, but no failure that a probe backup has refuted.
    pub(super) fn trusted_health(&self, name: &str) -> Health {
        match (
            self.cluster.health(name),
            self.cluster.declared.storages.get(name),
        ) {
            (Health::Fails(cause), Some(storage))
                if self.doubt(storage, cause).is_some_and(Doubt::is_refuted) =>
            {
                Health::CannotJudge(cause)
            }
            (health, _) => health,
        }
    }

    /// Describes a storage of the schedules that fails its probe.
    pub(super) fn find_failing_storage(&self) -> Option<String> {
        let mut storages = self.cluster.scheduled_storages();
        storages.find_map(|storage| match self.trusted_health(&storage.name) {
            Health::Fails(cause) => Some(cause.description_for(&storage.name)),
            _ => None,
        })
    }

    /// Returns a storage whose probe fails in the same way as for a cluster with a failed backup, or
    /// has failed for too long.
    pub(super) fn find_shared_fault(&self) -> Option<&'a Storage> {
        self.cluster.scheduled_storages().find(|storage| {
            let Health::Fails(cause) = self.trusted_health(&storage.name) else {
                return false;
            };
            let doubt = self.doubt(storage, cause);
            let limit = self.run.failover_delay() + MAX_DOUBT_TIME;
            let is_overdue = |since| self.run.now.duration_since(since) > limit;
            doubt.is_some_and(|doubt| {
                // With rare runs, the probe backup may not have had its turn yet.
                doubt.has_failed_backup
                    || (doubt.failing_since.is_some_and(is_overdue)
                        && !doubt.awaits_test(self.run.now))
            })
        })
    }

    /// Returns a storage that has failed its probe beyond the grace period, and on which the pods of a
    /// running Backup keep failing too.
    pub(super) fn find_confirmed_fault(&self) -> Result<Option<&'a Storage>, Fact> {
        for storage in self.cluster.scheduled_storages() {
            if self.open_doubt(storage).is_none() || self.find_storage_grace(storage).is_some() {
                continue;
            }
            for backup in self.live.backups_on(&storage.name) {
                if self.count_failed_pods(backup)? >= Some(CONFIRMING_PODS) {
                    return Ok(Some(storage));
                }
            }
        }
        Ok(None)
    }

    /// Returns the doubt about a storage whose probe fails, unless a backup has settled it.
    fn open_doubt(&self, storage: &Storage) -> Option<&'a Doubt<'a>> {
        let doubt = self.doubt(storage, self.cluster.health(&storage.name).fault()?)?;
        (!doubt.is_refuted() && !doubt.has_failed_backup).then_some(doubt)
    }

    /// Returns a storage of the schedules with a failed probe that no backup has refuted.
    pub(super) fn find_doubted_storage(&self) -> Option<&'a Storage> {
        self.cluster.scheduled_storages().find(|storage| {
            let fault = self.cluster.health(&storage.name).fault();
            fault.is_some_and(|cause| !self.doubt(storage, cause).is_some_and(Doubt::is_refuted))
        })
    }

    /// Returns whether a probe backup of any cluster is about to settle the doubt about a storage.
    pub(super) fn awaits_probe_backup(&self) -> bool {
        let doubt = self
            .find_doubted_storage()
            .and_then(|storage| self.open_doubt(storage));
        doubt.is_some_and(|doubt| doubt.awaits_test(self.run.now))
    }

    /// Returns the grace period of a storage whose probe fails. There is none if no Backup exists
    /// that can record when the failure began.
    pub(super) fn find_storage_grace(&self, storage: &Storage) -> Option<GracePeriod> {
        let doubt = self.open_doubt(storage)?;
        let since = doubt
            .failing_since
            .or(doubt.has_backup.then_some(self.run.now));
        self.storage_grace_period(&storage.name, since)
    }

    /// Records on a Backup when the probe of each storage began to fail. A passed probe clears that
    /// record. It also marks the probe backups there, so that they do not refute a later failed
    /// probe.
    pub(super) fn record_probes(&mut self) {
        let now = self.run.now;
        let mut records = Vec::new();
        for storage in self.cluster.scheduled_storages() {
            // Each cluster keeps a record, because any of them may be removed.
            let there = self.live.backups_on(&storage.name);
            if let Some(doubt) = self.open_doubt(storage)
                && doubt.failing_since.is_none()
                && let Some(backup) = there.max_by_key(|backup| backup.meta.created_at)
            {
                records.push((backup, STORAGE_FAILED_ANNOTATION, vec![now]));
            }
        }

        let stages = self.cluster.facts.verifications.values().flatten();
        let left_at = stages.filter_map(|stage| stage.left_at).min();
        let backups = self.live.backups.iter();
        for backup in backups.filter(|backup| self.cluster.health(&backup.storage).has_passed()) {
            // Clear the record, unless the storage is unused and has failed since the backups left
            // it. The wait for a failback needs those failures.
            if let Some(failed_at) = backup.storage_failed_at
                && (self.cluster.declared.uses(&backup.storage) || Some(failed_at) < left_at)
            {
                records.push((backup, STORAGE_FAILED_ANNOTATION, Vec::new()));
            }
            if backup.is_probe_backup()
                && backup.state != BackupState::Failed
                && backup.storage_passed_at.is_empty()
            {
                records.push((backup, STORAGE_PASSED_ANNOTATION, vec![now]));
            }
        }

        for (backup, annotation, times) in records {
            self.decision.records.push(ProbeRecord {
                backup: backup.meta.name.clone(),
                annotation,
                times,
            });
        }
    }

    /// Starts or awaits a probe backup on `storage`. Returns `None` if none is needed or possible.
    pub(super) fn settle_doubt(&mut self, storage: &Storage, cause: Cause) -> Option<Progress> {
        let now = self.run.now;
        let name = &storage.name;
        let fault = match cause {
            Cause::CannotTell => format!("{name} does not respond"),
            cause => cause.description_for(name),
        };
        let problem = format!("according to the probe, {fault}");
        let doubt = self.doubt(storage, cause);

        if doubt.is_some_and(Doubt::is_refuted) {
            let reason = format!("{problem}, although a test backup has succeeded there");
            self.name_unchecked(Level::Note, &format!("storage `{name}`"), &reason);
            return None;
        }

        // Only the collector can show whether a storage for binlogs works.
        let has_schedule = self.cluster.declared.schedules_on(name).next().is_some();
        if let Some(doubt) = doubt.filter(|_| has_schedule && self.cluster.is_managed) {
            if let Some(grace) = self.find_storage_grace(storage) {
                return Some(grace.to_progress(problem));
            }

            let is_running = doubt
                .tests
                .iter()
                .any(|test| BackupClock::without_queue(now).is_in_progress(test));
            let tester = doubt.tester.filter(|_| !is_running);

            // The test backup of an incident comes first, unless the probe is conclusive.
            let main = &self.decision.entries[self.main_entry()].step;
            let is_busy = self.decision.backup.is_some() || matches!(main, Step::TestStage(_));
            let is_conclusive = matches!(self.cluster.health(name), Health::Fails(_));

            if tester == Some(self.index) && (is_conclusive || !is_busy) {
                return Some(self.start_backup(PROBE_PURPOSE, cause.name(), name, &problem));
            }
            if is_running || tester.is_some_and(|tester| tester != self.index) {
                let progress = Progress::new(Reason::Backup, problem);
                return Some(progress.waiting_for("a test backup on that server"));
            }
        }

        self.name_unchecked(Level::Warn, &format!("storage `{name}`"), &problem);
        None
    }

    /// Starts a backup to `storage`, within the limit of attempts since its last usable backup.
    pub(super) fn retry_backup(&mut self, storage: &str, problem: &str) -> Progress {
        self.attempt_backup("retry", storage, problem)
    }

    /// Like [`Self::retry_backup`], with the `purpose` that names the Backup.
    pub(super) fn attempt_backup(
        &mut self,
        purpose: &str,
        storage: &str,
        problem: &str,
    ) -> Progress {
        // If backups are lost or unreadable, or the binlogs have a gap, a successful test backup
        // does not reset the count of attempts. Otherwise a fault that spoils every test backup
        // would cause one after another.
        let is_spoiled = self.risks.iter().any(|risk| {
            matches!(
                risk,
                Risk::BackupLost(_) | Risk::BackupUnreadable(..) | Risk::BinlogGap(_)
            )
        });
        let successes = self.live.backups.iter().filter(|backup| {
            backup.storage == storage
                && backup.state == BackupState::Succeeded
                && !(is_spoiled && backup.tested_change.is_some())
        });
        let last_success = successes.filter_map(|backup| backup.meta.created_at).max();
        let since = last_success.map_or(0, Timestamp::as_second).to_string();
        let digest = self.digest(&[storage, &since]);

        if let Some(progress) = self.await_running_backup(problem) {
            return progress;
        }
        let attempts = Attempts::find(self.live.backups, &[storage.to_owned()], &digest);
        match attempts.check(problem, &self.cluster.commands.diagnose(), self.run.now) {
            Ok(()) => self.start_backup(purpose, &digest, storage, problem),
            Err(progress) => progress,
        }
    }

    /// Returns a result that waits for the Backup in progress, if there is one. Two full backups at
    /// once would double the load on the database.
    pub(super) fn await_running_backup(&self, problem: &str) -> Option<Progress> {
        let mut backups = self.live.backups.iter();
        let running = backups.find(|backup| self.clock.is_in_progress(backup))?;
        let message = format!("{problem}; `{}` is {}", running.meta.name, running.state);
        Some(Progress::new(Reason::Backup, message).waiting_for("a backup"))
    }

    pub(super) fn start_backup(
        &mut self,
        purpose: &str,
        digest: &str,
        storage: &str,
        problem: &str,
    ) -> Progress {
        if let Some(progress) = self.await_running_backup(problem) {
            return progress;
        }

        // Include a digest of the cluster's id, because the Backups of all clusters in a namespace
        // need distinct names.
        let prefix = format!("leeward-{purpose}-{}", self.digest(&[]));
        let backups = self.live.backups;
        let name = (1..=backups.len() + 1)
            .map(|number| format!("{prefix}-{number}"))
            .find(|name| backups.iter().all(|backup| backup.meta.name != *name))
            .expect("there are more names than Backups");

        let message = format!("{problem}; the next backup there is `{name}`");
        self.decision.backup = Some(NewBackup {
            name,
            storage: storage.to_owned(),
            purpose: purpose.to_owned(),
            digest: digest.to_owned(),
        });
        Progress::new(Reason::Backup, message).waiting_for("a backup")
    }

    /// Returns a short digest of the cluster's id and `parts`.
    pub(super) fn digest(&self, parts: &[&str]) -> String {
        let subject = format!("{} {}", self.cluster.id, parts.join(" "));
        fingerprint(subject.as_bytes())[..DIGEST_CHARS].to_owned()
    }
}
