//! Fails the run before the deadline, for a risk that nothing under way will remove.

use super::incidents::await_backup;
use super::reconciler::Reconciler;
use super::risk::Risk;
use super::{Entry, OpenIncident, Step};
use crate::advance::{AdvanceState, Progress, Reason};
use crate::diagnose::Remedy;
use crate::model::observed::{BackupObject, RestoreObject};
use crate::suggestion::Flag;

impl Reconciler<'_> {
    pub(super) fn raise_alarm(&mut self) {
        if let Some(progress) = self.risks.iter().find_map(|risk| self.check_blocker(risk)) {
            self.withhold_backups();
            return self.add_alarm(progress);
        }

        let mut reasons = self
            .decision
            .entries
            .iter()
            .filter_map(|entry| entry.step.reason());
        if reasons.any(|reason| reason.state() == AdvanceState::NeedsPerson) {
            return;
        }
        if let Some(progress) = self.risks.iter().find_map(|risk| self.check_response(risk)) {
            self.add_alarm(progress);
        }
    }

    /// Reports a problem without hiding a pull request, which may still be worth its merge.
    pub(super) fn add_alarm(&mut self, progress: Progress) {
        let main = self.main_entry();
        let entries = &mut self.decision.entries;
        match entries[main].step.reason() {
            None | Some(Reason::Approval | Reason::RequestFailed) => {
                entries.push(Entry::new(None, Step::Report(progress)));
            }
            Some(_) => entries[main].step = Step::Report(progress),
        }
    }

    /// Reports a risk that rules out every test backup. After a failed restore, it would save data
    /// that nobody has looked at. In the other cases, it would get no further than the last Backup.
    fn check_blocker(&self, risk: &Risk<'_>) -> Option<Progress> {
        let diagnose = self.cluster.commands.diagnose();
        let progress = Progress::new(Reason::Diagnosis, risk.to_string());
        match risk {
            Risk::RestoreFailed(_) => Some(
                progress
                    .hint(diagnose)
                    .hint(RestoreObject::INTERRUPTION_HINT),
            ),
            Risk::OperatorSilent(_) | Risk::ResultMissing(_) => {
                Some(progress.hint(self.operator_command()))
            }
            Risk::PodBlocked(..) => Some(progress.hint(diagnose)),
            _ => None,
        }
    }

    fn withhold_backups(&mut self) {
        self.decision.backup = None;
        for entry in &mut self.decision.entries {
            if matches!(entry.step, Step::TestStage(_)) {
                entry.step = await_backup();
            }
        }
    }

    /// Returns an alarm if `risk` needs a person before the deadline: backups are lost, or they
    /// have stopped and neither a grace period nor a recovery applies.
    fn check_response(&self, risk: &Risk<'_>) -> Option<Progress> {
        let commands = self.cluster.commands;
        let is_due = match risk {
            // A server that is starting may not have found its buckets yet.
            Risk::BucketLost(_) if self.find_grace().is_some() => false,
            // No new backup brings back the lost ones.
            Risk::BackupLost(_) | Risk::BucketLost(_) => {
                let verify = commands.list_backups().switch(Flag::VERIFY);
                return Some(Progress::new(Reason::Diagnosis, risk.to_string()).hint(verify));
            }
            Risk::BackupOverwritten(problem) => {
                let progress = Progress::new(Reason::Diagnosis, &problem.message);
                return Some(progress.hints(problem.hint.clone()));
            }
            // Further attempts follow, but no storage can make up for the database.
            Risk::BackupFailed(backup) if self.has_database_failed_twice(backup) => {
                let progress = Progress::new(Reason::Diagnosis, risk.to_string());
                return Some(progress.hint(commands.diagnose()));
            }
            Risk::BackupsBlocked | Risk::BackupFailed(_) => self.has_failed_backup(),
            Risk::NewHistory(restore) if restore.is_finished() => {
                !self.live.state.is_paused && !self.live.spec.schedules.is_empty()
            }
            Risk::NewHistory(_) | Risk::BackupHung(_) => true,
            // The deadline applies to every risk.
            _ => false,
        };
        (is_due && self.find_grace().is_none() && !self.is_recovery_under_way())
            .then(|| Progress::new(Reason::Diagnosis, risk.to_string()).hint(commands.diagnose()))
    }

    fn has_database_failed_twice(&self, newest: &BackupObject) -> bool {
        let mut diagnoses = self.cluster.facts.diagnoses.values().flatten();
        self.cluster_grace.is_none()
            && self.follows_failure(newest)
            && diagnoses.any(|diagnosed| diagnosed.remedy == Remedy::LookAtDatabase)
    }

    /// Returns whether a backup, a rollout or a pull request may still get the backups running. A
    /// failed request counts too, because it already fails the run and needs no further alarm.
    fn is_recovery_under_way(&self) -> bool {
        let is_response = |entry: &Entry| match entry.step.reason() {
            None | Some(Reason::Rollout | Reason::Retry | Reason::RequestFailed) => true,
            Some(Reason::Approval) => self
                .incident_of(entry)
                .is_some_and(OpenIncident::proposes_new_storage),
            Some(_) => false,
        };
        let mut backups = self.live.backups.iter();
        let can_finish = !self.live.state.is_paused
            && !self
                .risks
                .iter()
                .any(|risk| matches!(risk, Risk::BackupHung(_)));
        self.decision.backup.is_some()
            || (can_finish && backups.any(|backup| self.clock.is_in_progress(backup)))
            || self.decision.entries.iter().any(is_response)
    }
}
