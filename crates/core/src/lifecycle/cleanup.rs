//! Decides whether an incident is ready for stage cleanup, which makes its settings permanent.

use super::IncidentState;
use crate::model::incident::Action::{Buffer, Failover, Move, Repair, Rotate};
use crate::model::incident::Stage::{Cleanup, Failback, Protect, Resume};

/// The cluster's current backup settings, as far as a cleanup depends on them. They include the
/// changes of later incidents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CleanupFacts {
    /// Whether a schedule writes to a storage that the incident set out to leave.
    pub(crate) uses_original_storage: bool,
    /// Whether a schedule writes to the incident's target.
    pub(crate) uses_target: bool,
    /// Whether the incident redirects the binlogs, but point-in-time recovery (PITR) is off.
    pub(crate) are_redirected_binlogs_off: bool,
}

/// A step that ends a temporary setting, which a cleanup would otherwise make permanent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StepBeforeCleanup {
    /// Propose stage resume, which turns PITR on again.
    ResumePitr,
    /// Propose stage resume, which moves the schedules of a planned move.
    FinishMove,
    /// Propose stage failback a second time, which turns PITR on again.
    FinishFailback,
    /// Propose stage failback a second time, which moves the binlogs off the target.
    ReturnBinlogs,
    /// Move the backups from volumes to S3, with a new incident.
    LeaveBuffer,
}

/// Returns the step that has to come before a cleanup, or `None` if the incident is ready for it.
///
/// This allows more than [`super::next_step`] suggests: after a failover, the user may keep the
/// backups on the new storage instead of failing back.
pub(crate) fn step_before_cleanup(
    state: IncidentState,
    facts: CleanupFacts,
) -> Option<StepBeforeCleanup> {
    match (state.stage, state.action) {
        (Protect | Resume, Failover | Rotate | Repair) => facts
            .are_redirected_binlogs_off
            .then_some(StepBeforeCleanup::ResumePitr),
        (Protect | Resume, Buffer) => facts.uses_target.then_some(StepBeforeCleanup::LeaveBuffer),
        (Protect, Move) => facts
            .uses_original_storage
            .then_some(StepBeforeCleanup::FinishMove),
        (Failback, Failover | Buffer | Rotate | Move | Repair)
            if state.binlogs_remain_on_target =>
        {
            Some(StepBeforeCleanup::ReturnBinlogs)
        }
        (Failback, Failover | Buffer | Rotate | Move | Repair) => state
            .is_pitr_paused
            .then_some(StepBeforeCleanup::FinishFailback),
        (Resume, Move) | (Cleanup, Failover | Buffer | Rotate | Move | Repair) => None,
    }
}
