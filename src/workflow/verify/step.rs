//! Derives the next step of one cluster from its last poll.

use super::poll::PollResult;
use super::site::PolledCluster;
use super::{BackupSelection, VerifyRequest};
use crate::integrity::Restorability;
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::Stage;
use crate::verify::{CheckName, Outcome};

pub(super) enum ClusterStep<'a> {
    Rerun(Rerun<'a>),
    Propose(NextStage<'a>),
}

/// The purpose of running `verify` again, starting with the most urgent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rerun<'a> {
    Fetch,
    TakeTestBackup,
    WaitForBackup(&'a str),
}

/// The stage that a cluster can take next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct NextStage<'a> {
    pub(super) incident_id: &'a str,
    pub(super) stage: Stage,
    /// Whether the stage is a failback to a storage that is not known to work again.
    pub(super) awaits_original_storage: bool,
}

impl NextStage<'_> {
    /// Returns whether the verified backup is the evidence that the stage requires.
    pub(super) fn needs_verified_backup(self) -> bool {
        matches!(self.stage, Stage::Resume | Stage::Failback) && !self.awaits_original_storage
    }
}

impl PolledCluster {
    pub(super) fn incident_state(&self) -> IncidentState {
        let is_pitr_enabled = self.git.desired.cluster.backup.pitr.enabled;
        IncidentState::new(self.git.proposal.incident(), is_pitr_enabled)
    }

    /// Returns `None` if nothing is left to do or the user has to fix something first.
    pub(super) fn next_step(&self, request: &VerifyRequest) -> Option<ClusterStep<'_>> {
        let result = &self.result;
        let has_backup_passed = outcome_of(result, CheckName::Backup) == Some(Outcome::Passed);
        if has_backup_passed && result.verdict.allows_next_stage() {
            self.next_stage(request).map(ClusterStep::Propose)
        } else {
            choose_rerun(request, result).map(ClusterStep::Rerun)
        }
    }

    fn next_stage(&self, request: &VerifyRequest) -> Option<NextStage<'_>> {
        let proposal = &self.git.proposal;

        // A backup on a storage that an incident moved away from shows that the storage works again.
        // That incident can then fail back, even if it is not the one being verified.
        let incident_that_left_storage = request
            .storage
            .as_ref()
            .and_then(|name| proposal.original_storages.get(name));
        let (evidence, incident_id) = match incident_that_left_storage {
            Some(id) => (BackupEvidence::OnOriginalStorage, id),
            None => (BackupEvidence::OnCurrentStorage, &proposal.incident().id),
        };

        match lifecycle::next_step(self.incident_state(), Rollout::Merged(evidence)) {
            NextStep::Propose(stage) => Some(NextStage {
                incident_id,
                stage,
                awaits_original_storage: false,
            }),
            NextStep::AwaitOriginalStorage => Some(NextStage {
                incident_id: &proposal.first_incident_id,
                stage: Stage::Failback,
                awaits_original_storage: true,
            }),
            _ => None,
        }
    }
}

fn outcome_of(result: &PollResult, name: CheckName) -> Option<Outcome> {
    result.verdict.check(name).map(|check| check.outcome)
}

fn choose_rerun<'a>(request: &VerifyRequest, result: &'a PollResult) -> Option<Rerun<'a>> {
    if outcome_of(result, CheckName::Merged)? == Outcome::Waiting || result.is_base_outdated {
        return Some(Rerun::Fetch);
    }

    let backup_outcome = outcome_of(result, CheckName::Backup)?;
    if (result.restorability.as_ref()).is_some_and(Restorability::needs_replacement) {
        return Some(Rerun::TakeTestBackup);
    }

    if let Some(backup) = &result.backup {
        // `--backup` accepts only a backup on the current storage. For another `--storage`,
        // repeating `--test-backup` follows the running backup.
        let rerun = if request.storage.is_some() {
            Rerun::TakeTestBackup
        } else {
            Rerun::WaitForBackup(&backup.name)
        };
        let is_waiting = backup_outcome == Outcome::Waiting
            || outcome_of(result, CheckName::Binlogs) == Some(Outcome::Waiting);
        return is_waiting.then_some(rerun);
    }

    let test_backup_can_help = match backup_outcome {
        // An earlier test backup has to finish before this one can be created.
        Outcome::Waiting => true,
        Outcome::CannotTell => {
            // Repeating `--test-backup` helps only after a transient error. If the failed request
            // did create the Backup, the next run reuses that Backup.
            let is_first_attempt = request.backup != BackupSelection::Test;
            let is_worth_trying = is_first_attempt || result.transient_error.is_some();
            result.verdict.can_continue() && is_worth_trying
        }
        // The Backup that the user named proves nothing.
        Outcome::Failed => request.backup.name().is_some(),
        Outcome::Passed => false,
    };

    test_backup_can_help.then_some(Rerun::TakeTestBackup)
}
