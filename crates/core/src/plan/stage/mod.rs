//! Computes the desired state of a cluster, with one module for each stage of an incident.

pub(super) mod cleanup;
pub(super) mod failback;
mod protect;
mod resume;

use super::desired::DesiredState;
use super::drift::{check_inherited_schedules, needs_protect_again};
use super::repair::has_new_values;
use super::request::{PlanSubject, StageRequest};
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::suggestion::{Flag, Hint};

/// Returns the state after the requested stage, or the refusal that prevents planning it.
pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    refuse_passed_stage(request, subject)?;

    match request.stage {
        Stage::Protect => protect::desired_state(request, subject),
        Stage::Resume => resume::desired_state(request, subject),
        Stage::Failback => failback::desired_state(request, subject),
        Stage::Cleanup => cleanup::desired_state(request, subject),
    }
}

/// Refuses to go back to an earlier stage, except to restore the overlay or to repair another
/// setting. For example, `protect` after `resume` would turn point-in-time recovery off again.
fn refuse_passed_stage(request: &StageRequest, subject: &PlanSubject) -> Result<(), Finding> {
    let Some(merged) = &subject.incident_in_base else {
        return Ok(());
    };
    if request.stage.has_reached(merged.stage)
        || (merged.stage == Stage::Resume && has_new_values(subject))
        || needs_protect_again(merged, &subject.current.backup, &subject.other_incidents)
        || check_inherited_schedules(merged, &subject.current.backup_source).is_some()
    {
        return Ok(());
    }

    let stage = merged.stage.as_str();
    let message = format!("incident `{}` is already at stage {stage}", merged.id);
    Err(Finding::refuse(ids::STAGE_PASSED, message).hint(Hint::flag(Flag::STAGE, stage)))
}
