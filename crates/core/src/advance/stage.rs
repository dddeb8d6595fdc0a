//! Judges a merged stage of one cluster by the checks of `verify`.

use jiff::Timestamp;

use super::test_backups::Attempts;
use super::{Progress, Reason};
use crate::integrity::{Continuity, Restorability};
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::duration::{format_duration, format_time};
use crate::model::incident::Stage;
use crate::model::observed::BackupObject;
use crate::model::symptoms::{BackupClock, MAX_ROLLOUT_TIME};
use crate::suggestion::{Flag, Hint, SuggestedCommand};
use crate::verify::{Check, CheckName, Outcome, Verdict};

/// A merged stage and the result of verifying it with the existing Backups.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MergedStage<'a> {
    pub(crate) state: IncidentState,
    pub(crate) merged_at: Option<Timestamp>,
    /// The storages on which a backup proves the stage.
    pub(crate) storages: &'a [String],
    /// Whether a schedule writes to one of them.
    pub(crate) has_schedule: bool,
    pub(crate) change_digest: &'a str,
    pub(crate) verdict: &'a Verdict,
    /// The Backup that the verdict is about.
    pub(crate) backup: Option<&'a BackupObject>,
    pub(crate) restorability: Option<&'a Restorability>,
    /// All Backups of the cluster.
    pub(crate) backups: &'a [BackupObject],
    /// The `verify` command for this cluster and incident.
    pub(crate) verify: &'a SuggestedCommand,
}

/// The step that a merged stage allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StageStep {
    /// A backup has proven the stage. `summary` says what can be restored.
    Proven {
        next: NextStep,
        summary: String,
    },
    TakeTestBackup,
    Stay(Progress),
}

impl MergedStage<'_> {
    pub(crate) fn decide(&self, now: Timestamp) -> StageStep {
        let is_unusable = self
            .restorability
            .is_some_and(Restorability::needs_replacement);
        if self.verdict.allows_next_stage() && !is_unusable {
            let proven = Rollout::Merged(BackupEvidence::OnCurrentStorage);
            return StageStep::Proven {
                next: lifecycle::next_step(self.state, proven),
                summary: self.summarize(),
            };
        }

        // A new backup cannot help until the change has reached the cluster.
        let (rollout_checks, backup_checks): (Vec<&Check>, Vec<&Check>) =
            (self.verdict.checks.iter()).partition(|check| check.name < CheckName::Backup);
        let mut blocking = rollout_checks.clone();
        blocking.retain(|check| blocks_backup(check));
        if let Some(check) = worst(&blocking) {
            return StageStep::Stay(self.explain(check, now));
        }

        let Some(check) = worst(&backup_checks).or(worst(&rollout_checks)) else {
            return StageStep::Stay(Progress::new(Reason::RequestFailed, "no check has run"));
        };
        match self.backup {
            None if check.outcome == Outcome::CannotTell => self.start_first_backup(check, now),
            Some(backup)
                if backup.state.is_finished() && (is_unusable || is_failed_backup(check)) =>
            {
                self.retry(check, now)
            }
            _ => StageStep::Stay(self.explain(check, now)),
        }
    }

    fn start_first_backup(&self, check: &Check, now: Timestamp) -> StageStep {
        let step = lifecycle::next_step(self.state, Rollout::Merged(BackupEvidence::Unknown));
        // Take a test backup instead of waiting for the schedule if the backup is urgent. Stage
        // protect follows failed backups, so the cluster lacks a recent one in any case. Paused
        // binlogs resume only after a backup.
        let is_urgent = step == NextStep::TakeTestBackup
            || self.state.stage == Stage::Protect
            || self.state.is_pitr_paused;
        if is_urgent || !self.has_schedule {
            return self.retry(check, now);
        }

        let message = format!("stage {} is applied", self.state.stage.as_str());
        StageStep::Stay(
            Progress::new(Reason::Backup, message)
                .waiting_for(Progress::NEXT_SCHEDULED_BACKUP)
                .hint(self.test_backup_command()),
        )
    }

    fn retry(&self, check: &Check, now: Timestamp) -> StageStep {
        let running = (self.backups.iter())
            .find(|backup| self.is_replacement(backup) && !backup.state.is_finished());
        if let Some(backup) =
            running.filter(|backup| !BackupClock::without_queue(now).is_stuck(backup))
        {
            let message = format!("`{}` is {}", backup.meta.name, backup.state);
            return StageStep::Stay(Progress::new(Reason::Backup, message).waiting_for("a backup"));
        }

        let attempts = Attempts::find(self.backups, self.storages, self.change_digest);
        match attempts.check(&check.message, &self.test_backup_command(), now) {
            Ok(()) => StageStep::TakeTestBackup,
            Err(progress) => StageStep::Stay(progress),
        }
    }

    /// Returns whether a Backup is newer than the one that has failed, and could take its place.
    fn is_replacement(&self, backup: &BackupObject) -> bool {
        self.storages.contains(&backup.storage)
            && backup.meta.deletion_requested_at.is_none()
            && (self.backup).is_some_and(|failed| backup.meta.created_at > failed.meta.created_at)
    }

    /// Describes a check that has not passed.
    fn explain(&self, check: &Check, now: Timestamp) -> Progress {
        let hint = match &check.hint {
            Some(Hint::Flags(flags)) => self.verify.clone().replace_flags(flags).into(),
            Some(hint) => hint.clone(),
            None => self.verify.clone().into(),
        };
        let waiting =
            |reason, event: &str| Progress::new(reason, &check.message).waiting_for(event);

        match (check.outcome, check.name) {
            (Outcome::Waiting, CheckName::Backup)
                if self
                    .backup
                    .is_some_and(|backup| BackupClock::without_queue(now).is_stuck(backup)) =>
            {
                Progress::new(Reason::Verification, &check.message).hint(hint)
            }
            (Outcome::Waiting, CheckName::Backup) => waiting(Reason::Backup, "a backup"),
            // Only a lock whose holder is stuck or unreadable comes with a hint.
            (Outcome::Waiting, CheckName::Lock) if check.hint.is_none() => {
                waiting(Reason::Backup, "a backup")
            }
            (Outcome::Waiting, CheckName::Objects | CheckName::Binlogs) => {
                waiting(Reason::Backup, "the next upload")
            }
            (Outcome::Waiting, name) => match self.overdue_by(now) {
                Some(age) => {
                    let message = format!("{} (the merge was {age} ago)", check.message);
                    Progress::new(Reason::Verification, message).hint(hint)
                }
                None => waiting(Reason::Rollout, describe_rollout_step(name))
                    .hints(check.hint.as_ref().filter(|_| name == CheckName::Lock)),
            },
            (Outcome::Failed, _) => Progress::new(Reason::Verification, &check.message).hint(hint),
            (Outcome::CannotTell | Outcome::Passed, _) => {
                Progress::new(Reason::RequestFailed, &check.message).hint(hint)
            }
        }
    }

    /// Returns the time since the merge, if a rollout should have finished by now.
    fn overdue_by(&self, now: Timestamp) -> Option<String> {
        let age = now.duration_since(self.merged_at?);
        (age > MAX_ROLLOUT_TIME).then(|| format_duration(age.as_secs()))
    }

    fn test_backup_command(&self) -> SuggestedCommand {
        self.verify.clone().switch(Flag::TEST_BACKUP)
    }

    fn summarize(&self) -> String {
        let storage = self.backup.map_or("", |backup| backup.storage.as_str());
        let Some(checked) = self.restorability.filter(|checked| checked.is_complete()) else {
            return format!("a backup succeeded on {storage}; its data was not checked");
        };

        let replayable_until = match checked.active_binlogs().map(|check| &check.continuity) {
            Some(Continuity::Continuous(replay)) => replay.until,
            _ => None,
        };
        match replayable_until {
            Some(until) => format!(
                "the backup on {storage} is complete, and its binlogs reach {}",
                format_time(until)
            ),
            None => format!("the backup on {storage} is complete"),
        }
    }
}

/// Returns the first check with the worst outcome, unless all have passed.
fn worst<'a>(checks: &[&'a Check]) -> Option<&'a Check> {
    let not_passed = checks
        .iter()
        .filter(|check| check.outcome != Outcome::Passed);
    not_passed.rev().max_by_key(|check| check.outcome).copied()
}

/// Returns whether a check of the rollout rules out the next stage, whatever a backup shows.
fn blocks_backup(check: &Check) -> bool {
    check.outcome != Outcome::CannotTell || crate::verify::must_pass(check.name)
}

fn is_failed_backup(check: &Check) -> bool {
    check.name == CheckName::Backup && check.outcome == Outcome::Failed
}

fn describe_rollout_step(check: CheckName) -> &'static str {
    match check {
        CheckName::Merged | CheckName::Applied | CheckName::Intended => {
            "Flux or Argo CD to apply the merge"
        }
        CheckName::Collector => "the binlog collector",
        CheckName::Secret => "the new key to reach its Secret",
        CheckName::Lock => "the backup lock",
        _ => "the operator",
    }
}
