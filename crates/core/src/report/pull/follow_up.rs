//! The parts of a pull request that describe the steps after its merge and how to undo it.
//!
//! [`crate::lifecycle`] decides both. This module only puts its results into words.

use std::path::Path;

use super::document::Document;
use crate::lifecycle::{
    self, BackupEvidence, FailbackCondition, IncidentState, NextStep, Rollout, Undo,
};
use crate::model::incident::{Action, Stage};
use crate::next_step::{Invocation, Proposal, Step};
use crate::plan::new_incident_command;
use crate::report::escape::escaped;
use crate::report::phrases::{group_by_ordered_key, pluralize};
use crate::report::{PlanReport, markdown};
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

/// The state after the merge, once a backup has succeeded on the storage that is then in use.
const VERIFIED: Rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);

/// The input for the commands in a pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowUp {
    /// The `--base` of this run, which later commands need too.
    pub base: Option<String>,
    /// The `--forge` of this run, for commands that open or close a pull request.
    pub forge: Option<String>,
    /// The flags that limit a command to the clusters of this pull request.
    pub cluster_flags: Arguments,
    /// The flags with which a failback reads the clusters' Backups.
    pub access_flags: Arguments,
    /// The id of the incident whose failback undoes this stage.
    pub incident_to_undo: String,
    /// `None` if the stage has nothing to verify.
    pub verify_command: Option<SuggestedCommand>,
}

impl FollowUp {
    pub(super) fn fold_commands(&self, report: &PlanReport, document: &mut Document) {
        let undo_command = |rollout| {
            let state = states(report).next()?;
            self.undo_command(lifecycle::undo(state, rollout), report)
        };
        let commands = [
            ("Verify after the merge:", self.verify_command.clone()),
            (
                "Withdraw before the merge:",
                undo_command(Rollout::Proposed),
            ),
            ("Undo after the merge:", undo_command(VERIFIED)),
        ];

        let items: Vec<String> = commands
            .into_iter()
            .filter_map(|(purpose, command)| {
                let block = markdown::fenced("sh", &escaped(&command?.to_string()));
                Some(format!("{purpose}\n\n{block}"))
            })
            .collect();
        document.fold("Commands", "", &items);
    }

    fn undo_command(&self, undo: Undo, report: &PlanReport) -> Option<SuggestedCommand> {
        let command = match undo {
            Undo::Withdraw => SuggestedCommand::leeward(Subcommand::Withdraw)
                .operand(&report.incident)
                .flag(Flag::STAGE, report.stage.as_str())
                .optional_flag(Flag::FORGE, self.forge.as_ref()),
            Undo::Failback(_) => return Some(self.failback_command()),
            Undo::NewIncident => new_incident_command(
                report.action,
                &report.storage,
                &report.target,
                &report.settings,
            )
            .append(&self.cluster_flags),
            Undo::Revert | Undo::LaterIncidentFirst | Undo::Nothing => return None,
        };

        Some(command.optional_flag(Flag::BASE, self.base.as_ref()))
    }

    fn failback_command(&self) -> SuggestedCommand {
        let invocation = Invocation {
            access: self.access_flags.clone(),
            propose_flags: self.cluster_flags.clone(),
            opens_pull_request: true,
            forge: Flag::FORGE.with_each(&self.forge),
            ..Invocation::new(Path::new("."), self.base.as_deref())
        };
        let failback = Proposal::new(&self.incident_to_undo, Stage::Failback);
        invocation.command(&Step::Propose(failback))
    }
}

fn states(report: &PlanReport) -> impl Iterator<Item = IncidentState> {
    (report.clusters.iter()).filter_map(|cluster| cluster.outcome.state)
}

/// Returns the paragraph "After the merge". Clusters can differ in the state of their binlogs.
pub(super) fn describe_next_steps(report: &PlanReport) -> String {
    let groups = group_by_ordered_key(states(report).map(|state| (describe_next_step(state), ())));
    let sentences: Vec<String> = match groups.as_slice() {
        [] => return String::new(),
        [(only, _)] => vec![only.clone()],
        several => several
            .iter()
            .map(|(sentence, members)| {
                let clusters = pluralize(members.len(), "cluster", "clusters");
                format!("For {clusters}, {sentence}")
            })
            .collect(),
    };

    format!("**After the merge:** {}", sentences.join(" "))
}

fn describe_next_step(state: IncidentState) -> String {
    let then = match lifecycle::next_step(state, VERIFIED) {
        NextStep::Propose(Stage::Resume | Stage::Failback) if state.is_pitr_paused => {
            "then proposes to re-enable point-in-time recovery."
        }
        NextStep::Propose(Stage::Resume) => {
            "then proposes to move the backups. Until then, they go to the current storage."
        }
        NextStep::Propose(Stage::Failback) => {
            "then proposes to bring the binlogs back, once the warning about their location is resolved."
        }
        NextStep::Propose(Stage::Cleanup) => {
            "then proposes the cleanup, which removes the overlay and ends the incident."
        }
        NextStep::AwaitOriginalStorage if state.action == Action::Buffer => {
            "then waits for the original storage and proposes to fail back. If a preferred S3 target works \
             sooner, it proposes to move there."
        }
        NextStep::AwaitOriginalStorage => {
            "then waits for the original storage and proposes to fail back. To stay on the new storage, \
             propose `--stage cleanup`."
        }
        _ => return "the incident is closed. Backups keep going to the same storage, and no data is removed from any bucket.".to_owned(),
    };

    let first = if state.needs_full_backup {
        "takes a full backup, because binlogs may have expired"
    } else {
        "verifies a backup"
    };
    format!("`leeward advance` {first}, {then}")
}

/// Returns the paragraph "To undo". All clusters share the action and the stage.
pub(super) fn describe_undo(report: &PlanReport) -> String {
    let Some(state) = states(report).next() else {
        return String::new();
    };

    let advice = match lifecycle::undo(state, VERIFIED) {
        Undo::Failback(FailbackCondition::BackupOnOriginalStorage) => match state.stage {
            Stage::Protect => {
                "do not revert. While the original storage is down, a revert stops all backups. Propose \
                 `--stage failback` once it works again, or fail over to another target."
            }
            _ if state.action == Action::Move => {
                "do not revert: nothing would check the old storage or its binlogs. Propose `--stage failback` \
                 once a backup has succeeded there."
            }
            _ => {
                "do not revert: that only turns point-in-time recovery off again. To return to the original \
                 storage, propose `--stage failback` once a backup has succeeded there."
            }
        },
        Undo::Failback(FailbackCondition::OldKeysWork) => {
            "do not revert: a revert is not checked, and can stop backups. Make sure that the old keys work, \
             then propose `--stage failback`."
        }
        Undo::Failback(FailbackCondition::OldSettingsWork) => {
            "do not revert: a revert is not checked, and can stop backups. To try another value, propose a \
             second repair. To restore the old settings, propose `--stage failback`."
        }
        Undo::Failback(FailbackCondition::Unconditional) => {
            "propose `--stage failback`. Unlike a revert, it keeps the new storage while a Backup needs it."
        }
        Undo::NewIncident => {
            "do not revert: a revert is not checked, and can stop backups or point-in-time recovery. Plan a \
             new incident instead."
        }
        Undo::Revert => {
            "revert the merge. That restores the files and does not change where backups go."
        }
        Undo::Withdraw | Undo::LaterIncidentFirst | Undo::Nothing => return String::new(),
    };

    format!("**To undo:** {advice}")
}
