//! Watches the storage that an incident has left, until it is stable enough for a failback.
//!
//! If this machine cannot judge that storage, test backups take the place of the probes.

use jiff::{SignedDuration, Timestamp};

use super::fleet::Route;
use super::reconciler::Reconciler;
use super::{NextStage, OpenIncident, ProbeRecord, Step, Verification};
use crate::advance::{FailbackStep, OriginalStorage, Progress, Reason};
use crate::diagnose::{Cause, Remedy};
use crate::model::duration::format_time;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::observed::{BackupObject, STORAGE_FAILED_ANNOTATION, STORAGE_PASSED_ANNOTATION};
use crate::model::symptoms::BackupClock;
use crate::readiness::Health;
use crate::suggestion::{Flag, SuggestedCommand};

/// The hours before each test backup on a storage that this machine cannot judge. When all of them
/// have failed, a person has to decide.
const RETURN_PAUSES: [i64; 8] = [1, 2, 4, 8, 16, 24, 24, 24];

/// The values that an [`OriginalStorage`] borrows.
pub(super) struct Original<'a> {
    pub(super) undone: &'a Incident,
    storages: Vec<String>,
    test_backup: SuggestedCommand,
    verification: &'a Verification,
    backups: &'a [BackupObject],
    stable_period: SignedDuration,
}

impl Original<'_> {
    pub(super) fn storage(&self) -> OriginalStorage<'_> {
        OriginalStorage {
            storages: &self.storages,
            left_at: self.verification.left_at,
            watched_since: self.verification.merged_at,
            change_digest: &self.verification.change_digest,
            backups: self.backups,
            stable_period: self.stable_period,
            test_backup: &self.test_backup,
        }
    }

    /// Returns the Backups on the original storage that were created after the incident and have
    /// ended or are stuck, newest first.
    pub(super) fn outcomes(&self, now: Timestamp) -> Vec<&BackupObject> {
        let backups = self.storage().new_backups();
        let mut outcomes: Vec<&BackupObject> = backups
            .filter(|backup| {
                backup.state.is_finished() || BackupClock::without_queue(now).is_stuck(backup)
            })
            .collect();
        outcomes.sort_by_key(|backup| std::cmp::Reverse(backup.meta.created_at));
        outcomes
    }

    pub(super) fn propose(&self, ready_at: Option<Timestamp>, summary: String) -> NextStage {
        NextStage {
            incident: self.undone.id.clone(),
            stage: Stage::Failback,
            ready_at,
            summary,
            replaces_plan: false,
        }
    }

    fn propose_stable(&self, stable_at: Timestamp) -> Step {
        let name = self.storage().name();
        let summary = format!("{name} has received a backup, and has worked since");
        Step::Propose(self.propose(Some(stable_at), summary))
    }
}

impl<'a> Reconciler<'a> {
    pub(super) fn original(
        &self,
        open: &OpenIncident,
        undone: &'a Incident,
        verification: &'a Verification,
    ) -> Original<'a> {
        let storages = undone.original_storages();
        let verify = self.cluster.commands.verify(&open.incident.id);
        Original {
            undone,
            test_backup: verify
                .switch(Flag::TEST_BACKUP)
                .optional_flag(Flag::TEST_STORAGE, storages.first()),
            storages,
            verification,
            backups: self.live.backups,
            stable_period: self.run.stable_period(),
        }
    }

    /// Returns the worst probe result among the storages that an incident leaves.
    pub(super) fn original_health(&self, incident: &Incident) -> Health {
        // Skip storages without a result. A storage that nothing uses is not probed before the
        // merge.
        let names = incident.affected.storages.iter();
        let results = names.filter(|name| self.cluster.health.contains_key(*name));
        let worst =
            results
                .map(|name| self.trusted_health(name))
                .max_by_key(|health| match health {
                    Health::Works => 0,
                    Health::Responds => 1,
                    Health::NotProbed => 2,
                    Health::CannotJudge(_) => 3,
                    Health::Fails(_) => 4,
                });
        worst.unwrap_or(Health::NotProbed)
    }

    /// Returns the result of the probe, and records it for later runs.
    fn record_health(&mut self, original: &Original<'_>) -> Health {
        let storage = original.storage();
        let health = self.original_health(original.undone);
        let Some(backup) = storage.first_good_backup() else {
            return health;
        };

        let now = self.run.now;
        let (annotation, times) = if health.has_passed() {
            (STORAGE_PASSED_ANNOTATION, storage.probes_to_record(now))
        } else {
            (STORAGE_FAILED_ANNOTATION, Some(vec![now]))
        };
        self.decision.records.extend(times.map(|times| ProbeRecord {
            backup: backup.meta.name.clone(),
            annotation,
            times,
        }));

        match health {
            // An earlier probe has passed, so this machine can judge the storage.
            Health::CannotJudge(cause) if !backup.storage_passed_at.is_empty() => {
                Health::Fails(cause)
            }
            _ => health,
        }
    }

    /// Records the probes of the original storages even while no failback is possible yet, so that
    /// a later failback cannot overlook a failure.
    pub(super) fn record_original_probes(
        &mut self,
        open: &'a OpenIncident,
        verification: &'a Verification,
    ) {
        for undone in open.awaited_failbacks() {
            let original = self.original(open, undone, verification);
            self.record_health(&original);
        }
    }

    /// Returns the step of a cluster whose backups work on the target. `summary` says so.
    pub(super) fn await_original(
        &mut self,
        open: &'a OpenIncident,
        verification: &'a Verification,
        summary: &str,
    ) -> Step {
        let mut steps = Vec::new();
        for undone in open.awaited_failbacks() {
            let original = self.original(open, undone, verification);
            steps.push(match self.record_health(&original) {
                Health::Works | Health::Responds => self.await_stability(&original),
                Health::Fails(cause) => self.await_repair(open, &original, cause, summary),
                Health::CannotJudge(_) | Health::NotProbed => self.test_return(&original, summary),
            });
        }

        let is_down = |step: &Step| step.reason() == Some(Reason::OriginalStorage);
        let index = steps.iter().position(|step| !is_down(step)).unwrap_or(0);
        steps.swap_remove(index)
    }

    fn await_stability(&self, original: &Original<'_>) -> Step {
        let storage = original.storage();
        match storage.decide_with_probes(self.run.now) {
            FailbackStep::TakeTestBackup => Step::TestStage(Some(storage.name().to_owned())),
            FailbackStep::Stay(progress) => Step::Report(progress),
            FailbackStep::Propose(stable_at) => original.propose_stable(stable_at),
        }
    }

    fn await_repair(
        &self,
        open: &OpenIncident,
        original: &Original<'_>,
        cause: Cause,
        summary: &str,
    ) -> Step {
        let name = original.storage().name();
        let fault = cause.description_for("it");
        let incident = &open.incident;
        let may_stay = incident.action == Action::Failover;
        let commands = self.cluster.commands;

        let fix = match cause.remedy() {
            // No pod uses that storage now, so there is nothing for a pull request to restart.
            Remedy::Rotate => self.new_key_command(name).without(&[Flag::PR]),
            // An expired certificate is an outage, which ends on the server.
            Remedy::FixWiring | Remedy::FixPolicy if cause != Cause::TlsExpired => {
                commands.diagnose().flag(Flag::STORAGE, name)
            }
            _ => {
                let mut event = format!("{name} to work again ({fault})");
                if may_stay {
                    event = format!(
                        "{event}, or a decision to stay on {} permanently",
                        incident.destination.target
                    );
                }
                let progress = Progress::new(Reason::OriginalStorage, summary);
                return Step::Report(progress.waiting_for(event));
            }
        };

        // The server is back, and this fault does not pass by itself.
        let target_fault = self.find_failing_storage();
        let target_state = target_fault.as_deref().unwrap_or(summary);
        let message = format!("{target_state}; {name} responds again, but {fault}");
        let stay = (may_stay && target_fault.is_none())
            .then(|| commands.propose(&incident.id, Stage::Cleanup));
        Step::Report(
            Progress::new(Reason::Diagnosis, message)
                .hint(fix)
                .hints(stay),
        )
    }

    /// Finds out with test backups whether the storage has returned. It is stable once two that are the
    /// stable period apart have succeeded, and none has failed since.
    fn test_return(&mut self, original: &Original<'_>, summary: &str) -> Step {
        let now = self.run.now;
        let storage = original.storage();
        let name = storage.name();
        let outcomes = original.outcomes(now);
        let successes = outcomes.iter().take_while(|backup| backup.is_restorable());

        let pending = match (successes.last(), outcomes.first()) {
            (Some(first), Some(newest)) => {
                let since = first.ended_at().unwrap_or(now);
                let stable_at = since.saturating_add(storage.stable_period).unwrap_or(since);
                if newest.ended_at() >= Some(stable_at) {
                    return original.propose_stable(stable_at);
                }
                let message = format!("{name} has received a backup, and works again");
                let event = format!(
                    "another test backup on {name} at {}",
                    format_time(stable_at)
                );
                (now < stable_at)
                    .then(|| Progress::new(Reason::Stabilizing, message).waiting_for(event))
            }
            _ => self.pause_return_tests(original, &outcomes, summary),
        };

        Step::Report(pending.unwrap_or_else(|| {
            let digest = self.digest(&["return", &original.undone.id]);
            let problem = format!("this machine cannot judge {name}");
            self.start_backup("return", &digest, name, &problem)
        }))
    }

    /// Returns the reason why no test backup is due on a storage whose last one has not succeeded.
    fn pause_return_tests(
        &self,
        original: &Original<'_>,
        outcomes: &[&BackupObject],
        summary: &str,
    ) -> Option<Progress> {
        let storage = original.storage();
        let name = storage.name();
        let wait = |event: String| {
            let event = format!("{name} to work again (this machine cannot judge it; {event})");
            Some(Progress::new(Reason::OriginalStorage, summary).waiting_for(event))
        };

        let failures = outcomes.iter().filter(|backup| !backup.is_restorable());
        let count = failures.count();
        let Some(&hours) = RETURN_PAUSES.get(count) else {
            let message = format!(
                "{summary}; this machine cannot judge {name}, and {count} test backups there have failed"
            );
            let progress = Progress::new(Reason::TooManyAttempts, message);
            return Some(progress.hint(original.test_backup.clone()));
        };

        // One cluster tests the server for all clusters of its site.
        let declared = self.cluster.declared.storages.get(name);
        if let Some(server) = declared.map(|storage| Route::new(self.cluster, storage))
            && count == 0
        {
            if self.fleet.last_success(&server) > storage.left_at {
                return None;
            }
            let tester = self.fleet.return_tester(&server);
            if let Some(tester) = tester.filter(|&tester| tester != self.index) {
                return wait(format!("{} tests it", self.fleet.clusters[tester].name));
            }
        }

        let last_attempt = outcomes.first().and_then(|backup| backup.ended_at());
        let since = last_attempt.or(storage.left_at)?;
        let due = since.checked_add(SignedDuration::from_hours(hours)).ok()?;
        if self.run.now >= due {
            return None;
        }
        let limit = RETURN_PAUSES.len();
        wait(format!(
            "test backup {} of {limit} at {}",
            count + 1,
            format_time(due)
        ))
    }

    /// Keeps watching while the failback is under review. Returns why it should not be merged now.
    pub(super) fn recheck_original(
        &mut self,
        open: &'a OpenIncident,
        verification: &'a Verification,
    ) -> Option<String> {
        let is_proposed = |incident: &&Incident| {
            let branch = open.proposal.as_ref().map(|proposal| &proposal.branch);
            branch.and_then(|name| name.split('/').nth(1)) == Some(&incident.id)
        };
        let awaited = self.cluster.possible_failbacks().find(is_proposed);
        let original = self.original(open, awaited.unwrap_or(&open.first_in_chain), verification);
        let storage = original.storage();
        let name = storage.name();
        let now = self.run.now;

        let problem = format!("{name} has failed again recently");
        let has_failed_recently = match self.record_health(&original) {
            Health::Fails(cause) => {
                return Some(format!(
                    "{name} fails again ({})",
                    cause.description_for("it")
                ));
            }
            Health::Works | Health::Responds => {
                let good_backup = storage.first_good_backup();
                good_backup.is_some_and(|backup| backup.storage_failed_at.is_some())
                    && matches!(storage.decide_with_probes(now), FailbackStep::Stay(_))
            }
            Health::CannotJudge(_) | Health::NotProbed => {
                let outcomes = original.outcomes(now);
                let has_failed = outcomes
                    .first()
                    .is_some_and(|newest| !newest.is_restorable());
                // Only another test backup can end the warning.
                if has_failed
                    && !self.has_failed_backup()
                    && let Step::Report(progress) = self.test_return(&original, &problem)
                    && progress.reason == Reason::TooManyAttempts
                {
                    return Some(progress.message);
                }
                has_failed
            }
        };
        // Without a working target, the failback is the better choice.
        (has_failed_recently && !self.has_failed_backup()).then_some(problem)
    }
}
