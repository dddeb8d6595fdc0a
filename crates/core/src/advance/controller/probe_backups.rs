//! Starts the test backups that belong to no stage, and reads what earlier ones have shown.
//!
//! If only leeward's probe of a server fails, one *probe backup* lets the pods settle it. A successful
//! one is the record that this machine cannot judge the server, until a probe passes.

use jiff::{SignedDuration, Timestamp};

use super::fleet::{Doubt, Route};
use super::{NewBackup, ObservedCluster, ProbeRecord, Reconciler, Step};
use crate::advance::{Attempts, Progress, Reason};
use crate::diagnose::Cause;
use crate::model::backup::Storage;
use crate::model::finding::Level;
use crate::model::new_key::fingerprint;
use crate::model::observed::{BackupObject, BackupState, STORAGE_PASSED_ANNOTATION};
use crate::model::symptoms::is_in_progress;
use crate::readiness::Health;

const PROBE_PURPOSE: &str = "probe";
/// The least time between two probe backups for one server and fault, which matters if it flaps.
const PROBE_PAUSE: SignedDuration = SignedDuration::from_hours(6);
/// Keeps the name of a test backup within what old operators use for its Job.
const DIGEST_CHARS: usize = 8;

pub(super) fn is_probe_backup(backup: &BackupObject) -> bool {
    let tested = backup.tested_change.as_ref();
    tested.is_some_and(|tested| tested.incident == PROBE_PURPOSE)
}

/// Returns whether a new Backup would start, and show something about the settings in Git.
pub(super) fn can_take_backup(cluster: &ObservedCluster<'_>, now: Timestamp) -> bool {
    cluster.live.is_some_and(|live| {
        let mut scheduled = cluster.scheduled_storages();
        cluster.is_managed
            && live.state.is_ready()
            && !live.state.is_paused
            && scheduled.all(|storage| live.spec.uses(&storage.name))
            && !live
                .backups
                .iter()
                .any(|backup| is_in_progress(backup, now))
    })
}

impl Doubt<'_> {
    /// Returns whether the pods could use the server while the probe could not.
    fn is_refuted(&self) -> bool {
        let mut tests = self.tests.iter();
        tests.any(|test| test.is_restorable() && test.storage_passed_at.is_empty())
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

    /// Returns a storage whose probe fails in the same way as for a cluster with a failed backup.
    pub(super) fn find_shared_fault(&self) -> Option<&'a Storage> {
        self.cluster.scheduled_storages().find(|storage| {
            let Health::Fails(cause) = self.trusted_health(&storage.name) else {
                return false;
            };
            let doubt = self.doubt(storage, cause);
            doubt.is_some_and(|doubt| doubt.has_failed_backup)
        })
    }

    /// Ends the effect of each probe backup whose storage has passed a probe.
    pub(super) fn record_passed_probes(&mut self) {
        for backup in self.live.backups {
            if is_probe_backup(backup)
                && backup.is_restorable()
                && backup.storage_passed_at.is_empty()
                && self.cluster.health(&backup.storage).has_passed()
            {
                self.decision.records.push(ProbeRecord {
                    backup: backup.meta.name.clone(),
                    annotation: STORAGE_PASSED_ANNOTATION,
                    times: vec![self.run.now],
                });
            }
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
        let problem = format!("from this machine, {fault}");
        let doubt = self.doubt(storage, cause);

        if doubt.is_some_and(Doubt::is_refuted) {
            let reason = format!("{problem}, although a test backup has succeeded there");
            self.name_unchecked(Level::Note, &format!("storage `{name}`"), &reason);
            return None;
        }

        // Only the collector can show whether a storage for binlogs works.
        let has_schedule = self.cluster.declared.schedules_on(name).next().is_some();
        if let Some(doubt) = doubt.filter(|_| has_schedule && self.cluster.is_managed) {
            let is_recent = |test: &&BackupObject| {
                test.state == BackupState::Succeeded
                    && test
                        .ended_at()
                        .is_some_and(|end| now.duration_since(end) < PROBE_PAUSE)
            };
            let is_paused = doubt.tests.iter().any(is_recent);
            let is_running = doubt.tests.iter().any(|test| is_in_progress(test, now));
            let tester = doubt.tester.filter(|_| !is_paused && !is_running);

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

    /// Starts a backup to `storage`, within the limit of attempts since its last scheduled success.
    pub(super) fn retry_backup(&mut self, storage: &str, problem: &str) -> Progress {
        let successes = self.live.backups.iter().filter(|backup| {
            backup.storage == storage
                && backup.state == BackupState::Succeeded
                && backup.tested_change.is_none()
        });
        let last_success = successes.filter_map(|backup| backup.meta.created_at).max();
        let since = last_success.map_or(0, Timestamp::as_second).to_string();
        let digest = self.digest(&[storage, &since]);

        if let Some(progress) = self.await_running_backup(problem) {
            return progress;
        }
        let attempts = Attempts::find(self.live.backups, &[storage.to_owned()], &digest);
        match attempts.check(problem, &self.cluster.commands.diagnose(), self.run.now) {
            Ok(()) => self.start_backup("retry", &digest, storage, problem),
            Err(progress) => progress,
        }
    }

    /// Two full backups at once would double the load on the database.
    pub(super) fn await_running_backup(&self, problem: &str) -> Option<Progress> {
        let mut backups = self.live.backups.iter();
        let running = backups.find(|backup| is_in_progress(backup, self.run.now))?;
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

        // The clusters of a namespace share its names.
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
