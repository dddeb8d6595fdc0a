//! The commands that follow a change by hand. `verify`, `status` and `propose` need an incident in
//! Git, so `kubectl` takes the test backup and `plan` prints each later stage.

use super::clusters::ManualCluster;
use crate::kubernetes::KubeOptions;
use crate::lifecycle::{self, BackupEvidence, FailbackCondition, NextStep, Rollout, Undo};
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::{ClusterPlan, Plan, failback_proof_storages};
use crate::report::ManualStep;
use crate::suggestion::{ArgumentValue, Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use crate::workflow::recovery::request::RecoveryRequest;
use crate::workflow::shared::full_backup::full_backup_command;

/// The state in which the later steps are asked for.
const APPLIED: Rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);

pub(super) struct StepWriter<'a> {
    pub request: &'a RecoveryRequest,
    pub access: &'a KubeOptions,
}

fn step(text: impl Into<String>, command: Option<SuggestedCommand>) -> ManualStep {
    ManualStep {
        text: text.into(),
        command: command.map(Hint::from),
    }
}

impl StepWriter<'_> {
    /// Returns the steps up to the next stage, and the way back.
    pub(super) fn after_change(&self, plan: &ClusterPlan, live: &ManualCluster) -> Vec<ManualStep> {
        let (Some(incident), Some(state)) = (&plan.incident, plan.state) else {
            return Vec::new();
        };
        let mut steps = vec![step(
            "Take a full backup, and wait until it has succeeded.",
            Some(self.test_backup(plan, incident, live)),
        )];

        let next_text = match (incident.action, incident.stage) {
            (_, Stage::Failback) => "Bring the binlogs back too.",
            (Action::Move, _) => "Switch the schedules and the binlogs to the new storage.",
            _ => "Turn point-in-time recovery on again.",
        };
        if let Some(command) = self.next_stage(plan, live) {
            steps.push(step(next_text, Some(command)));
        } else if incident.action == Action::Buffer && state.is_pitr_paused {
            steps.push(step(
                "Point-in-time recovery stays off until the backups are on S3 again.",
                Some(self.leave_buffer(incident, live)),
            ));
        }

        let id = plan.incident_to_undo.as_ref().unwrap_or(&incident.id);
        let failback = Some(self.plan_stage(live, id, Stage::Failback));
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
                Some(self.on_cluster(Subcommand::Backups, &plan.cluster.id.namespaced_name())),
            ),
        });
        steps
    }

    /// Returns the command for the stage that follows a successful backup, if one has to.
    pub(super) fn next_stage(
        &self,
        plan: &ClusterPlan,
        live: &ManualCluster,
    ) -> Option<SuggestedCommand> {
        match lifecycle::next_step(plan.state?, APPLIED) {
            NextStep::Propose(stage) if stage != Stage::Cleanup => {
                Some(self.plan_stage(live, &plan.incident.as_ref()?.id, stage))
            }
            _ => None,
        }
    }

    /// Returns the command that plans only the clusters that are not refused.
    pub(super) fn plan_accepted(&self, plan: &Plan) -> Option<SuggestedCommand> {
        let mut accepted = (plan.clusters.iter())
            .filter(|cluster| !cluster.is_refused())
            .peekable();
        accepted.peek()?;

        let command = self.request.plan_command(&self.request.repository);
        let command = command.without(&[Flag::CLUSTER, Flag::ALL, Flag::EXCLUDE]);
        Some(accepted.fold(command, |command, cluster| {
            command.flag(Flag::CLUSTER, cluster.cluster.id.namespaced_name())
        }))
    }

    /// Replaces the commands in the findings of `plan` that need an incident or a root in Git.
    pub(super) fn replace_hints(&self, plan: &mut ClusterPlan, live: &ManualCluster) {
        let test_backup =
            (plan.incident.as_ref()).map(|incident| self.test_backup(plan, incident, live));
        let buffer = (live.records.open.iter()).rfind(|open| open.action == Action::Buffer);

        for finding in &mut plan.findings {
            let Some(Hint::Command(command)) = &finding.hint else {
                continue;
            };

            let replacement = if command.is_leeward(Subcommand::Verify) {
                test_backup.clone()
            } else if command.is_leeward(Subcommand::Diagnose) {
                let command = command.clone().without(&[Flag::CLUSTER]);
                Some(command.flag(Flag::CLUSTER, &live.selector))
            } else if finding.id == "buffer-resume" {
                buffer.map(|buffer| self.leave_buffer(buffer, live))
            } else if command.is_leeward(Subcommand::Propose)
                || command.is_leeward(Subcommand::Status)
                || finding.id == "storage-changed"
            {
                None
            } else {
                continue;
            };
            finding.hint = replacement.map(Hint::from);
        }
    }

    /// Returns the command that takes a backup on the storage that the stage depends on.
    fn test_backup(
        &self,
        plan: &ClusterPlan,
        incident: &Incident,
        live: &ManualCluster,
    ) -> SuggestedCommand {
        let storages = if incident.stage == Stage::Failback {
            // A refused failback waits for a backup under the record that the cluster has now.
            let mut open = live.records.open.iter();
            match open.find(|open| open.id == incident.id && plan.is_refused()) {
                Some(recorded) => failback_proof_storages(recorded, &live.cluster.backup),
                None => failback_proof_storages(incident, &plan.desired_spec),
            }
        } else {
            incident.destination_storages()
        };
        let storage = (storages.first()).unwrap_or(&incident.destination.binlog_storage);

        let id = &plan.cluster.id;
        let namespace = id.namespace.as_deref().unwrap_or_default();
        full_backup_command(namespace, &id.name, Some(storage), self.access)
    }

    fn leave_buffer(&self, buffer: &Incident, live: &ManualCluster) -> SuggestedCommand {
        let storage = buffer.destination.storages.first();
        self.plan(live)
            .flag(Flag::STORAGE, ArgumentValue::known_or(storage, "STORAGE"))
            .flag(Flag::TO, placeholder("TARGET"))
    }

    fn plan_stage(&self, live: &ManualCluster, incident: &str, stage: Stage) -> SuggestedCommand {
        self.plan(live)
            .flag(Flag::INCIDENT, incident)
            .flag(Flag::STAGE, stage.as_str())
    }

    fn plan(&self, live: &ManualCluster) -> SuggestedCommand {
        let request = self.request;
        let config = request.config.as_ref().filter(|file| !file.is_implicit);

        self.on_cluster(Subcommand::Plan, &live.selector)
            .optional_flag(Flag::CONFIG, config.map(|file| file.path.display()))
            .append(
                &request
                    .flags
                    .settings
                    .clone()
                    .only(&[Flag::OPERATOR_VERSION]),
            )
            .switch_if(Flag::READ_SECRETS, request.keys.reads_secrets)
            .append(&request.flags.plan_only)
    }

    fn on_cluster(&self, subcommand: Subcommand, selector: &str) -> SuggestedCommand {
        (self.request.repository)
            .apply_to(SuggestedCommand::leeward(subcommand))
            .flag(Flag::CLUSTER, selector)
            .append(&self.access.to_flags())
    }
}
