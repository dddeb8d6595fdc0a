//! The commands that follow a change by hand. `verify`, `status` and `propose` need an incident in
//! Git, so `kubectl` takes the test backup and `plan` prints each later stage.

use super::{Invocation, Step, full_backup_command};
use crate::lifecycle::{self, BackupEvidence, NextStep, Rollout};
use crate::model::backup::BackupSpec;
use crate::model::finding::ids;
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::{ClusterPlan, Plan, failback_proof_storages};
use crate::suggestion::{
    ArgumentValue, Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder,
};

/// The state that is assumed when choosing the later steps: the user has applied the change, and a
/// backup has succeeded with it.
pub(crate) const APPLIED: Rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);

/// Chooses the commands for one cluster that is changed by hand.
pub struct ManualCommands<'a> {
    pub invocation: Invocation<'a>,
    /// The further flags of this run that a later `plan` needs.
    pub plan_flags: Arguments,
    /// The value of `--cluster` that selects the cluster.
    pub selector: &'a str,
    /// The backup settings of the live cluster.
    pub spec: &'a BackupSpec,
    /// The incidents that the live cluster records.
    pub open_incidents: &'a [Incident],
}

/// Binlogs that a change by hand has turned off.
pub struct PausedBinlogs {
    pub message: String,
    pub next_stage: SuggestedCommand,
}

impl ManualCommands<'_> {
    /// Returns `None` unless an open incident has left point-in-time recovery off.
    pub fn find_paused_binlogs(&self) -> Option<PausedBinlogs> {
        let was_enabled = self.open_incidents.iter().any(|open| open.pitr.was_enabled);
        if self.spec.pitr.enabled || !was_enabled {
            return None;
        }

        let newest = self.open_incidents.last()?;
        let id = &newest.id;
        let (step, next_stage) = match (newest.stage, newest.action) {
            (Stage::Failback, _) => (
                "repeat stage failback after a full backup",
                self.plan_stage(id, Stage::Failback),
            ),
            (_, Action::Buffer) => ("move the backups to S3", self.leave_buffer(newest)),
            _ => (
                "apply stage resume after a full backup",
                self.plan_stage(id, Stage::Resume),
            ),
        };
        Some(PausedBinlogs {
            message: format!("incident `{id}` has paused point-in-time recovery: {step}"),
            next_stage,
        })
    }

    /// Returns the command for the stage that follows a successful backup, if one has to.
    pub fn next_stage(&self, plan: &ClusterPlan) -> Option<SuggestedCommand> {
        match lifecycle::next_step(plan.state?, APPLIED) {
            NextStep::Propose(stage) if stage != Stage::Cleanup => {
                Some(self.plan_stage(&plan.incident.as_ref()?.id, stage))
            }
            _ => None,
        }
    }

    /// Replaces the commands in the findings of `plan` that need an incident or a root in Git.
    pub fn replace_hints(&self, plan: &mut ClusterPlan) {
        let test_backup = (plan.incident.as_ref()).map(|incident| self.test_backup(plan, incident));
        let buffer = (self.open_incidents.iter()).rfind(|open| open.action == Action::Buffer);

        for finding in &mut plan.findings {
            let Some(Hint::Command(command)) = &finding.hint else {
                continue;
            };

            let replacement = if command.is_leeward(Subcommand::Verify) {
                test_backup.clone()
            } else if command.is_leeward(Subcommand::Diagnose) {
                let command = command.clone().without(&[Flag::CLUSTER]);
                Some(command.flag(Flag::CLUSTER, self.selector))
            } else if finding.id == ids::BUFFER_RESUME {
                buffer.map(|buffer| self.leave_buffer(buffer))
            } else if command.is_leeward(Subcommand::Propose)
                || command.is_leeward(Subcommand::Status)
                || finding.id == ids::STORAGE_CHANGED
            {
                None
            } else {
                continue;
            };
            finding.hint = replacement.map(Hint::from);
        }
    }

    /// Returns the command that takes a backup on the storage that the stage depends on.
    pub(crate) fn test_backup(&self, plan: &ClusterPlan, incident: &Incident) -> SuggestedCommand {
        let storages = if incident.stage == Stage::Failback {
            // A refused failback changes nothing. So choose the storage from the incident record
            // and the settings that the live cluster has now, not from the planned ones.
            let mut open = self.open_incidents.iter();
            match open.find(|open| open.id == incident.id && plan.is_refused()) {
                Some(recorded) => failback_proof_storages(recorded, self.spec),
                None => failback_proof_storages(incident, &plan.desired_spec),
            }
        } else {
            incident.destination_storages()
        };
        let storage = (storages.first()).unwrap_or(&incident.destination.binlog_storage);

        let id = &plan.cluster.id;
        let namespace = id.namespace.as_deref().unwrap_or_default();
        full_backup_command(namespace, &id.name, Some(storage), &self.invocation.access)
    }

    pub(crate) fn leave_buffer(&self, buffer: &Incident) -> SuggestedCommand {
        let storage = buffer.destination.storages.first();
        self.plan()
            .flag(Flag::STORAGE, ArgumentValue::known_or(storage, "STORAGE"))
            .flag(Flag::TO, placeholder("TARGET"))
    }

    pub(crate) fn plan_stage(&self, incident: &str, stage: Stage) -> SuggestedCommand {
        self.plan()
            .flag(Flag::INCIDENT, incident)
            .flag(Flag::STAGE, stage.as_str())
    }

    pub(crate) fn list_backups(&self, plan: &ClusterPlan) -> SuggestedCommand {
        let cluster = plan.cluster.id.namespaced_name();
        self.invocation.command(&Step::ListBackups { cluster })
    }

    fn plan(&self) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Plan)
            .in_repository(self.invocation.repo, self.invocation.base)
            .flag(Flag::CLUSTER, self.selector)
            .append(&self.invocation.access)
            .append(&self.plan_flags)
    }
}

/// Limits `command`, which made `plan`, to the clusters that are not refused.
pub fn plan_accepted(plan: &Plan, command: SuggestedCommand) -> Option<SuggestedCommand> {
    let accepted: Vec<String> = plan
        .clusters
        .iter()
        .filter(|cluster| !cluster.is_refused())
        .map(|cluster| cluster.cluster.id.namespaced_name())
        .collect();
    if accepted.is_empty() {
        return None;
    }

    let command = command.without(&[Flag::CLUSTER, Flag::ALL, Flag::EXCLUDE]);
    Some(command.append(&Flag::CLUSTER.with_each(accepted)))
}
