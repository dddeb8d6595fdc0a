//! The closing sections of a pull request: how to verify the change and how to undo it.
//!
//! [`crate::lifecycle`] decides both. This module only puts its results into words.

use crate::lifecycle::{
    self, BackupEvidence, FailbackCondition, IncidentState, NextStep, Rollout, Undo,
};
use crate::model::incident::Stage;
use crate::plan::new_incident_command;
use crate::report::escape::escaped;
use crate::report::{PlanReport, markdown};
use crate::suggestion::{Arguments, Subcommand, SuggestedCommand};

/// The most `verify` commands that are listed for clusters in the same state.
const MAX_VERIFY_COMMANDS: usize = 5;
/// The state after the merge, once a backup has succeeded on the storage that is then in use.
const VERIFIED: Rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);

/// The input for the closing sections of a pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowUp {
    /// The command that prints the whole plan again.
    pub plan_command: SuggestedCommand,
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
    pub clusters: Vec<ClusterFollowUp>,
}

/// A cluster after the merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterFollowUp {
    pub state: IncidentState,
    /// `None` if the stage has nothing to verify.
    pub verify_command: Option<SuggestedCommand>,
}

impl FollowUp {
    pub(super) fn to_markdown(&self, report: &PlanReport) -> String {
        let mut blocks = vec![
            "\nPrint the whole plan:".to_owned(),
            code_block(&[&self.plan_command]),
        ];

        // The clusters share the action and the stage. They differ only in the state of their
        // binlogs.
        let (with_paused_pitr, others): (Vec<_>, Vec<_>) = self
            .clusters
            .iter()
            .partition(|cluster| cluster.state.is_pitr_paused);
        let (with_binlogs_away, others): (Vec<_>, Vec<_>) = others
            .into_iter()
            .partition(|cluster| cluster.state.binlogs_remain_on_target);
        blocks.push("### How to verify".to_owned());
        blocks.extend(describe_verification(&with_paused_pitr));
        blocks.extend(describe_verification(&with_binlogs_away));
        blocks.extend(describe_verification(&others));

        blocks.push("### How to go back".to_owned());
        if let Some(cluster) = self.clusters.first() {
            // Explain both cases: before the merge and after it.
            for rollout in [Rollout::Proposed, VERIFIED] {
                let undo = lifecycle::undo(cluster.state, rollout);
                blocks.push(describe_undo(undo).to_owned());
                blocks.extend(
                    self.undo_command(undo, report)
                        .map(|command| code_block(&[&command])),
                );
            }
        }

        blocks.join("\n\n") + "\n"
    }

    fn undo_command(&self, undo: Undo, report: &PlanReport) -> Option<SuggestedCommand> {
        let command = match undo {
            Undo::Withdraw => SuggestedCommand::leeward(Subcommand::Withdraw)
                .operand(&report.incident)
                .flag("--stage", report.stage.as_str())
                .optional_flag("--forge", self.forge.as_ref()),
            Undo::Failback(_) => SuggestedCommand::leeward(Subcommand::Propose)
                .flag("--incident", &self.incident_to_undo)
                .flag("--stage", Stage::Failback.as_str())
                .append(&self.cluster_flags)
                .append(&self.access_flags)
                .switch("--pr")
                .optional_flag("--forge", self.forge.as_ref()),
            Undo::NewIncident => new_incident_command(
                report.action,
                &report.storage,
                &report.target,
                &report.settings,
            )
            .append(&self.cluster_flags),
            Undo::Revert | Undo::LaterIncidentFirst | Undo::Nothing => return None,
        };

        Some(command.optional_flag("--base", self.base.as_ref()))
    }
}

/// Returns the Markdown blocks for clusters that are in the same state.
fn describe_verification(clusters: &[&ClusterFollowUp]) -> Vec<String> {
    let Some(first) = clusters.first() else {
        return Vec::new();
    };
    let commands: Vec<_> = clusters
        .iter()
        .filter_map(|cluster| cluster.verify_command.as_ref())
        .collect();
    let (listed, omitted) = commands.split_at(commands.len().min(MAX_VERIFY_COMMANDS));

    let mut blocks = Vec::new();
    if !listed.is_empty() {
        blocks.push(
            "After the merge, check that the change is applied and that a backup succeeds:"
                .to_owned(),
        );
        blocks.push(code_block(listed));
    }

    if !omitted.is_empty() {
        blocks.push(format!(
            "`leeward status` prints this command for {} more.",
            omitted.len()
        ));
    }

    blocks.extend(describe_next_stage(first.state).map(str::to_owned));
    blocks
}

/// Describes the stage that follows this one. In the sentences, "then" is the successful backup
/// that the preceding paragraph asks for.
fn describe_next_stage(state: IncidentState) -> Option<&'static str> {
    let sentence = match (lifecycle::next_step(state, VERIFIED), state.is_pitr_paused) {
        (NextStep::Propose(Stage::Resume), true) => {
            "Point-in-time recovery stays off until then. Stage `resume` turns it on again."
        }
        (NextStep::Propose(Stage::Resume), false) => {
            "Stage `resume` then moves the backups. Until it is merged, they go to the current storage."
        }
        (NextStep::Propose(Stage::Failback), false) => {
            "Binlogs keep going to their current storage. Once the warning about their original location is resolved, \
             a second `failback` returns them."
        }
        (NextStep::Propose(Stage::Failback), true) => {
            "Point-in-time recovery stays off until then. A second `failback` turns it on again."
        }
        (NextStep::Propose(Stage::Cleanup), _) => {
            "Stage `cleanup` then removes the overlay and ends the incident."
        }
        (NextStep::AwaitOriginalStorage, true) => {
            "Point-in-time recovery stays off while backups go to volumes. Fail over to another S3 storage, \
             or use stage `failback` once the original storage works again."
        }
        (NextStep::AwaitOriginalStorage, false) => {
            "Once the original storage works again, stage `failback` brings the backups back."
        }
        (NextStep::Done, _) => {
            "Backups keep going to the same storage, so no new backup is needed. The incident ends with this merge."
        }
        _ => return None,
    };

    Some(sentence)
}

fn describe_undo(undo: Undo) -> &'static str {
    match undo {
        Undo::Withdraw => "Before the merge, withdraw this proposal:",
        Undo::Failback(FailbackCondition::BackupOnOriginalStorage) => {
            "After the merge, **do not revert it**: a revert is not checked, and can stop backups or point-in-time \
             recovery. Fail back instead, once a backup has succeeded on the original storage:"
        }
        Undo::Failback(FailbackCondition::OldKeysWork) => {
            "After the merge, **do not revert it**: a revert is not checked, and can stop backups or point-in-time \
             recovery. Make sure that the old keys work, then fail back:"
        }
        Undo::Failback(FailbackCondition::OldSettingsWork) => {
            "After the merge, **do not revert it**: a revert is not checked, and can stop backups or point-in-time \
             recovery. To try another value, propose a second repair. To restore the old settings, fail back:"
        }
        Undo::Failback(FailbackCondition::Unconditional) => {
            "After the merge, fail back. Unlike a revert, this keeps the new storage while a Backup needs it:"
        }
        Undo::NewIncident => {
            "After the merge, **do not revert it**: a revert is not checked, and can stop backups or point-in-time \
             recovery. Plan a new incident instead:"
        }
        Undo::Revert => {
            "After the merge, you can revert it. That restores the files and does not change where backups go."
        }
        Undo::LaterIncidentFirst => "Undo the later incident first.",
        Undo::Nothing => "There is nothing to undo.",
    }
}

fn code_block(commands: &[&SuggestedCommand]) -> String {
    let lines: Vec<String> = commands
        .iter()
        .map(|command| escaped(&command.to_string()))
        .collect();
    markdown::fenced("sh", &lines.join("\n"))
        .trim_end()
        .to_owned()
}
