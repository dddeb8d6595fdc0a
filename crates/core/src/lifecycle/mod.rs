//! The life cycle of an incident: which step comes next, and how a step is undone.
//!
//! An incident changes a cluster in stages, each with its own pull request. Only this module
//! decides their order. Commands and pull requests put its results into words.
//! `docs/reference/steps.md` lists the stages of each action.
//!
//! For example, a failover moves backups to another storage and pauses point-in-time recovery
//! (`Protect`), turns it on again (`Resume`), returns to the original storage (`Failback`), and
//! removes the overlay, which is leeward's kustomize patch (`Cleanup`).
//!
//! The matches list every action and stage, so a new one does not compile until its transitions are
//! defined.

mod chain;
mod cleanup;
mod state;
#[cfg(test)]
pub(crate) mod tests;

pub use chain::{BufferLinks, first_in_chain, incident_to_undo, shared_incident_to_undo};
pub(crate) use cleanup::{CleanupFacts, StepBeforeCleanup, step_before_cleanup};
pub use state::IncidentState;
pub(crate) use state::StageNumber;

use crate::model::incident::Action::{Buffer, Failover, Move, Repair, Rotate};
use crate::model::incident::Incident;
use crate::model::incident::Stage::{self, Cleanup, Failback, Protect, Resume};

/// How far the change of a stage has come, according to Git and the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rollout {
    /// The change is on a branch that is not merged.
    Proposed,
    /// The change is in effect on the base branch.
    Merged(BackupEvidence),
    /// The change is merged, but its overlay was edited or is overridden.
    Drifted,
    /// The change is merged, but the cluster's kustomization does not build.
    Unbuildable,
    /// A later incident has moved the backups again.
    Superseded,
    /// The change was reverted in Git, which may have broken the backups.
    Reverted,
    /// The cluster was removed from Git, or the change was removed without harm.
    Removed,
}

/// Where a full backup is known to have succeeded since the merge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackupEvidence {
    Unknown,
    /// On the storage that this stage sets up.
    OnCurrentStorage,
    /// On a storage that the backups were moved away from.
    OnOriginalStorage,
    /// The newest backup is damaged, or the binlogs do not continue it.
    Unusable,
}

/// The step that takes an incident forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextStep {
    /// Preview the proposal and merge it.
    Review,
    /// Take a test backup now, because stage resume or a gap in the binlogs is waiting for one.
    TakeTestBackup,
    /// Verify the change with a scheduled backup. An extra one would only load the database.
    Verify,
    /// Propose this stage. Its precondition is met.
    Propose(Stage),
    /// Propose the failback of the [`first_in_chain`] once its original storage works again.
    AwaitOriginalStorage,
    /// Propose the current stage again, which restores its overlay.
    Repair,
    FixBuild,
    FollowLaterIncident,
    /// Find out whether the storage that backups went back to works.
    Diagnose,
    Done,
}

/// The safe way to take back a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Undo {
    /// Close the pull request and delete its branch.
    Withdraw,
    /// Propose the failback of the [`incident_to_undo`]. A revert would skip the precondition and
    /// remove settings that Backups still need.
    Failback(FailbackCondition),
    /// Open a new incident, because no stage leads back from a failback.
    NewIncident,
    /// Revert the commit. This is safe only for a cleanup, which does not change where backups go.
    Revert,
    /// Undo the later incident first.
    LaterIncidentFirst,
    /// The change is no longer in Git.
    Nothing,
}

/// The precondition of a failback.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailbackCondition {
    /// There is none: the schedules still write to the original storage.
    Unconditional,
    BackupOnOriginalStorage,
    OldKeysWork,
    OldSettingsWork,
}

pub(crate) fn next_step(state: IncidentState, rollout: Rollout) -> NextStep {
    match rollout {
        Rollout::Proposed => NextStep::Review,
        Rollout::Merged(evidence) => step_after_merge(state, evidence),
        Rollout::Drifted => NextStep::Repair,
        Rollout::Unbuildable => NextStep::FixBuild,
        Rollout::Superseded => NextStep::FollowLaterIncident,
        Rollout::Reverted => NextStep::Diagnose,
        Rollout::Removed => NextStep::Done,
    }
}

fn step_after_merge(state: IncidentState, evidence: BackupEvidence) -> NextStep {
    let after_backup = step_after_backup(state);
    if after_backup == NextStep::Done {
        return NextStep::Done;
    }

    let is_backup_urgent = state.needs_full_backup || after_backup == NextStep::Propose(Resume);
    match evidence {
        BackupEvidence::Unknown if is_backup_urgent => NextStep::TakeTestBackup,
        BackupEvidence::Unknown => NextStep::Verify,
        BackupEvidence::OnCurrentStorage => after_backup,
        BackupEvidence::OnOriginalStorage => NextStep::Propose(Failback),
        BackupEvidence::Unusable => NextStep::TakeTestBackup,
    }
}

/// Returns the step that follows a stage once a backup has shown that it works.
#[expect(
    clippy::match_same_arms,
    reason = "each arm is one transition of the diagram"
)]
fn step_after_backup(state: IncidentState) -> NextStep {
    match (state.stage, state.action) {
        (Protect, Move) => NextStep::Propose(Resume),
        (Protect, Failover | Rotate | Repair) if state.is_pitr_paused => NextStep::Propose(Resume),
        (Protect | Resume, Failover | Buffer) => NextStep::AwaitOriginalStorage,
        (Protect | Resume, Rotate | Repair) | (Resume, Move) => NextStep::Propose(Cleanup),
        // A second failback returns the binlogs.
        (Failback, Failover | Buffer | Rotate | Move | Repair)
            if state.is_pitr_paused || state.binlogs_remain_on_target =>
        {
            NextStep::Propose(Failback)
        }
        (Failback, Failover | Buffer | Rotate | Move | Repair) => NextStep::Propose(Cleanup),
        (Cleanup, Failover | Buffer | Rotate | Move | Repair) => NextStep::Done,
    }
}

pub fn undo(state: IncidentState, rollout: Rollout) -> Undo {
    match rollout {
        Rollout::Proposed => Undo::Withdraw,
        Rollout::Merged(_) | Rollout::Drifted | Rollout::Unbuildable => undo_merged(state),
        Rollout::Superseded => Undo::LaterIncidentFirst,
        Rollout::Reverted | Rollout::Removed => Undo::Nothing,
    }
}

fn undo_merged(state: IncidentState) -> Undo {
    match (state.stage, state.action) {
        (Protect, Move) => Undo::Failback(FailbackCondition::Unconditional),
        (Protect | Resume, Failover | Buffer) | (Resume, Move) => {
            Undo::Failback(FailbackCondition::BackupOnOriginalStorage)
        }
        (Protect | Resume, Rotate) => Undo::Failback(FailbackCondition::OldKeysWork),
        (Protect | Resume, Repair) => Undo::Failback(FailbackCondition::OldSettingsWork),
        (Failback, Failover | Buffer | Rotate | Move | Repair) => Undo::NewIncident,
        (Cleanup, Failover | Buffer | Rotate | Move | Repair) => Undo::Revert,
    }
}

/// Returns whether an incident has a resume stage, whatever its current stage is.
pub fn has_resume_stage(incident: &Incident) -> bool {
    let first_state = IncidentState::as_first_planned(incident);
    step_after_backup(first_state) == NextStep::Propose(Resume)
}
