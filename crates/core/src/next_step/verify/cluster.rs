//! Derives the next step of one cluster from its last poll.

use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::cluster::ClusterId;
use crate::model::incident::{Incident, Stage};
use crate::next_step::BackupChoice;
use crate::verify::{CheckName, Outcome, Verdict};

/// A cluster that has a verdict.
pub struct ClusterResult<'a> {
    pub id: &'a ClusterId,
    /// The kubeconfig context from which the cluster was read.
    pub context: Option<&'a str>,
    pub incident: &'a Incident,
    pub state: IncidentState,
    /// The incident that a failback names. See [`lifecycle::first_in_chain`].
    pub first_incident_id: &'a str,
    /// The storages that the failback of `first_incident_id` returns the backups to.
    pub first_storages: &'a [String],
    /// The incident that moved the backups away from the storage that the user named.
    pub incident_that_left_storage: Option<&'a str>,
    pub verdict: &'a Verdict,
    /// The name of the Backup that was checked.
    pub backup: Option<&'a str>,
    /// Whether that backup is unusable, so that a new one has to replace it.
    pub needs_new_backup: bool,
    pub has_transient_error: bool,
    /// Whether the remote has commits that the base lacks.
    pub is_base_outdated: bool,
}

/// The purpose of running `verify` again, starting with the most urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rerun<'a> {
    Fetch,
    TakeTestBackup,
    WaitForBackup(&'a str),
}

/// The stage that a cluster can take next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct NextStage<'a> {
    pub(crate) incident_id: &'a str,
    pub(crate) stage: Stage,
    /// Whether the stage is a failback to a storage that is not known to work again.
    pub(crate) awaits_original_storage: bool,
}

impl NextStage<'_> {
    /// Returns whether the verified backup is the evidence that the stage requires.
    pub(super) fn needs_verified_backup(self) -> bool {
        matches!(self.stage, Stage::Resume | Stage::Failback) && !self.awaits_original_storage
    }
}

impl ClusterResult<'_> {
    pub(super) fn has_passed(&self) -> bool {
        self.outcome(CheckName::Backup) == Some(Outcome::Passed) && self.verdict.allows_next_stage()
    }

    /// Returns the stage for a cluster that has passed, or `None` if nothing is left to do.
    pub(super) fn next_stage(&self) -> Option<NextStage<'_>> {
        // A backup on a storage that an incident moved away from shows that the storage works again.
        // That incident can then fail back, even if it is not the one being verified.
        let (evidence, incident_id) = match self.incident_that_left_storage {
            Some(id) => (BackupEvidence::OnOriginalStorage, id),
            None => (BackupEvidence::OnCurrentStorage, self.incident.id.as_str()),
        };

        match lifecycle::next_step(self.state, Rollout::Merged(evidence)) {
            NextStep::Propose(stage) => Some(NextStage {
                incident_id,
                stage,
                awaits_original_storage: false,
            }),
            NextStep::AwaitOriginalStorage => Some(NextStage {
                incident_id: self.first_incident_id,
                stage: Stage::Failback,
                awaits_original_storage: true,
            }),
            _ => None,
        }
    }

    /// Returns how another run can help a cluster that has not passed, or `None` if the user has to
    /// fix something first. The arguments are the user's choices for this run.
    pub(super) fn rerun(
        &self,
        backup: BackupChoice<'_>,
        storage: Option<&str>,
    ) -> Option<Rerun<'_>> {
        if self.outcome(CheckName::Merged)? == Outcome::Waiting || self.is_base_outdated {
            return Some(Rerun::Fetch);
        }

        let backup_outcome = self.outcome(CheckName::Backup)?;
        if self.needs_new_backup {
            return Some(Rerun::TakeTestBackup);
        }

        if let Some(name) = self.backup {
            // `--backup` accepts only a backup on the current storage. For another `--storage`,
            // repeating `--test-backup` follows the running backup.
            let rerun = match storage {
                Some(_) => Rerun::TakeTestBackup,
                None => Rerun::WaitForBackup(name),
            };
            let is_waiting = backup_outcome == Outcome::Waiting
                || self.outcome(CheckName::Binlogs) == Some(Outcome::Waiting);
            return is_waiting.then_some(rerun);
        }

        let test_backup_can_help = match backup_outcome {
            // An earlier test backup has to finish before this one can be created.
            Outcome::Waiting => true,
            Outcome::CannotTell => {
                // Repeating `--test-backup` helps only after a transient error. If the failed
                // request did create the Backup, the next run reuses that Backup.
                let is_first_attempt = backup != BackupChoice::Test;
                self.verdict.can_continue() && (is_first_attempt || self.has_transient_error)
            }
            // A new test backup helps only if the check failed on a Backup that the user named,
            // because that Backup proves nothing.
            Outcome::Failed => matches!(backup, BackupChoice::Named(_)),
            Outcome::Passed => false,
        };

        test_backup_can_help.then_some(Rerun::TakeTestBackup)
    }

    fn outcome(&self, name: CheckName) -> Option<Outcome> {
        self.verdict.check(name).map(|check| check.outcome)
    }
}
