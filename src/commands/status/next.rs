//! Turns the next step of an incident into a command, filled in with what Git and the cluster show.

use super::row::Row;
use crate::cli::StatusArgs;
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::Stage;
use crate::plan::repair_command;
use crate::report::Standing;
use crate::suggestion::Subcommand::{Backups, Build, Diagnose, Preview, Propose, Status, Verify};
use crate::suggestion::SuggestedCommand;

/// Returns the next command, if there is something to do.
///
/// `cluster` is set if the incident has several clusters, and `confirmed_backup` if a Backup succeeded since the merge.
pub(super) fn suggest_command(
    row: &Row,
    state: Option<IncidentState>,
    args: &StatusArgs,
    cluster: Option<&str>,
    confirmed_backup: Option<&str>,
) -> Option<SuggestedCommand> {
    let (Some(incident), Some(state), Some(rollout)) = (&row.incident, state, rollout(row, confirmed_backup)) else {
        let file = format!("{}/incident.yaml", row.folder);
        return Some(in_repository(SuggestedCommand::git("log").switch("-p").switch("--").operand(file), args));
    };
    let for_incident = |subcommand| {
        SuggestedCommand::leeward(subcommand).flag("--incident", &incident.id).optional_flag("--cluster", cluster)
    };
    let propose = |stage: Stage| for_incident(Propose).flag("--stage", stage.word());

    let command = match lifecycle::next_step(state, rollout) {
        NextStep::Review => SuggestedCommand::leeward(Preview).flag("--head", &row.proposed.as_ref()?.revision),
        NextStep::TakeTestBackup => for_incident(Verify).switch("--test-backup"),
        NextStep::Verify => for_incident(Verify),
        NextStep::Propose(Stage::Resume) => {
            propose(Stage::Resume).optional_flag("--confirmed-backup", confirmed_backup)
        }
        NextStep::Propose(stage) => propose(stage),
        // `propose` checks the original storage and refuses until a backup has succeeded there.
        NextStep::AwaitOriginalStorage => propose(Stage::Failback),
        NextStep::Repair => return Some(in_repository(repair_command(incident), args)),
        NextStep::FixBuild => {
            let root = if incident.cluster.root.is_empty() { "." } else { &incident.cluster.root };
            return Some(in_repository(SuggestedCommand::leeward(Build).operand(root), args));
        }
        NextStep::FollowLaterIncident => {
            SuggestedCommand::leeward(Status).flag("--incident", row.superseded_by.as_ref()?)
        }
        NextStep::Diagnose => {
            let name = &incident.cluster;
            let recorded = if name.namespace.is_empty() { name.shown() } else { name.id().short() };
            SuggestedCommand::leeward(Diagnose).flag("--cluster", cluster.unwrap_or(&recorded))
        }
        NextStep::Done => return None,
    };

    Some(in_repository(command, args).append(&args.cluster.to_flags()))
}

/// Returns `None` if the incident file is unreadable.
fn rollout(row: &Row, confirmed_backup: Option<&str>) -> Option<Rollout> {
    let stage = row.incident.as_ref()?.stage;
    let is_repair_proposed = row.proposed.as_ref().is_some_and(|branch| branch.stage == stage && branch.left.is_none());

    Some(match row.standing {
        Standing::Proposed | Standing::Abandoned => Rollout::Proposed,
        Standing::InBase if row.proposed.is_some() => Rollout::Proposed,
        Standing::InBase if confirmed_backup.is_some() => Rollout::Merged(BackupEvidence::OnCurrentStorage),
        Standing::InBase => Rollout::Merged(BackupEvidence::Unknown),
        Standing::Edited | Standing::WithoutEffect if is_repair_proposed => Rollout::Proposed,
        Standing::Edited | Standing::WithoutEffect => Rollout::Drifted,
        Standing::EffectUnknown => Rollout::Unbuildable,
        Standing::Superseded => Rollout::Superseded,
        Standing::TakenOut if row.reverted.is_some() => Rollout::Reverted,
        Standing::TakenOut | Standing::ClusterGone => Rollout::Removed,
        Standing::Unreadable => return None,
    })
}

/// Returns the command that lists the backups of a cluster.
pub(super) fn backups(cluster: &str, args: &StatusArgs) -> String {
    let command = SuggestedCommand::leeward(Backups).flag("--cluster", cluster);
    in_repository(command, args).append(&args.cluster.to_flags()).to_string()
}

fn in_repository(command: SuggestedCommand, args: &StatusArgs) -> SuggestedCommand {
    command.in_repository(&args.which.repo, args.which.base.as_deref())
}
