//! Describes the steps that follow a change by hand.

use super::ManualStep;
use crate::lifecycle::{self, FailbackCondition, Undo};
use crate::model::incident::{Action, Stage};
use crate::next_step::manual::{APPLIED, ManualCommands};
use crate::plan::ClusterPlan;
use crate::suggestion::{Hint, SuggestedCommand};

/// Returns the steps up to the next stage, and the way back.
pub fn list_manual_steps(commands: &ManualCommands<'_>, plan: &ClusterPlan) -> Vec<ManualStep> {
    let (Some(incident), Some(state)) = (&plan.incident, plan.state) else {
        return Vec::new();
    };
    let mut steps = vec![step(
        "Take a full backup, and wait until it has succeeded.",
        Some(commands.test_backup(plan, incident)),
    )];

    let next_text = match (incident.action, incident.stage) {
        (_, Stage::Failback) => "Bring the binlogs back too.",
        (Action::Move, _) => "Switch the schedules and the binlogs to the new storage.",
        _ => "Turn point-in-time recovery on again.",
    };
    if let Some(command) = commands.next_stage(plan) {
        steps.push(step(next_text, Some(command)));
    } else if incident.action == Action::Buffer && state.is_pitr_paused {
        steps.push(step(
            "Point-in-time recovery stays off until the backups are on S3 again.",
            Some(commands.leave_buffer(incident)),
        ));
    }

    let id = plan.incident_to_undo.as_ref().unwrap_or(&incident.id);
    let failback = Some(commands.plan_stage(id, Stage::Failback));
    steps.push(match lifecycle::undo(state, APPLIED) {
        Undo::Failback(FailbackCondition::BackupOnOriginalStorage) => step(
            "The way back, once the original storage works. Do not just revert the change: \
             Backups need the new storage.",
            failback,
        ),
        Undo::Failback(FailbackCondition::Unconditional) => {
            step("To cancel the move instead:", failback)
        }
        Undo::Failback(FailbackCondition::OldKeysWork | FailbackCondition::OldSettingsWork) => {
            step(
                "The way back is to plan the same action with the old values, once they work.",
                None,
            )
        }
        _ => step(
            "Keep each storage until no Backup is on it.",
            Some(commands.list_backups(plan)),
        ),
    });
    steps
}

fn step(text: impl Into<String>, command: Option<SuggestedCommand>) -> ManualStep {
    ManualStep {
        text: text.into(),
        command: command.map(Hint::from),
    }
}
