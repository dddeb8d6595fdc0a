//! Turns the next step of an incident into a command, filled in with what Git and the cluster show.

use super::KeyOptions;
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::{Incident, Stage};
use crate::plan::repair_command;
use crate::report::IncidentGitState;
use crate::state::RepositoryOptions;
use crate::state::incidents::{IncidentRecord, file_history_command};
use crate::suggestion::Subcommand::{Backups, Build, Diagnose, Preview, Propose, Status, Verify};
use crate::suggestion::{Arguments, Flag, SuggestedCommand};

/// The flags that the suggested commands for one incident and cluster share.
pub(super) struct CommandContext<'a> {
    pub(super) repository: &'a RepositoryOptions,
    /// `--context` and `--kubeconfig`.
    pub(super) access_flags: Arguments,
    pub(super) keys: &'a KeyOptions,
    /// The name of the cluster, if the incident has several.
    pub(super) cluster: Option<&'a str>,
    /// The cluster's incidents on the base branch.
    pub(super) merged_incidents: Vec<&'a Incident>,
}

/// What the Backups of the live cluster show about an incident.
#[derive(Default)]
pub(super) struct StageEvidence {
    /// A usable Backup that has succeeded since the current stage was merged.
    pub(super) confirmed_backup: Option<String>,
    /// Whether a backup is damaged or followed by a gap, where a usable one is needed.
    pub(super) has_unusable_backup: bool,
    /// Whether Git has the current stage, and the live cluster does not.
    pub(super) is_behind_git: bool,
    /// The storage that the incident left, if its newest backup is damaged.
    pub(super) damaged_original_storage: Option<String>,
    /// Whether a backup since the merge shows that the storage of a failback works again.
    pub(super) has_backup_on_original_storage: bool,
}

impl StageEvidence {
    fn summarize(&self) -> BackupEvidence {
        match self.confirmed_backup {
            Some(_) => BackupEvidence::OnCurrentStorage,
            None if self.has_unusable_backup => BackupEvidence::Unusable,
            None => BackupEvidence::Unknown,
        }
    }
}

impl CommandContext<'_> {
    /// Returns the next command, if there is something to do.
    pub(super) fn suggest_next(
        &self,
        record: &IncidentRecord,
        state: Option<IncidentState>,
        evidence: &StageEvidence,
    ) -> Option<SuggestedCommand> {
        let (Some(incident), Some(state), Some(step)) =
            (&record.incident, state, find_step(record, state, evidence))
        else {
            // The incident file is unreadable.
            return Some(
                self.repository
                    .apply_to(file_history_command(&record.incident_file())),
            );
        };

        let for_incident = |subcommand| {
            SuggestedCommand::leeward(subcommand)
                .flag(Flag::INCIDENT, &incident.id)
                .optional_flag(Flag::CLUSTER, self.cluster)
        };
        // Without the keys, `verify` would not see damage, and would reuse a damaged test backup.
        let reads_secrets = self.keys.reads_secrets;
        let current_storages = incident.destination_storages();
        let verify = || {
            for_incident(Verify)
                .optional_flag(Flag::SECRETS, reads_secrets.then_some("values"))
                .append(&self.keys.file_flags(&current_storages))
        };
        // Only keys show whether the original location of the binlogs is fit by now.
        let propose = |stage: Stage| {
            for_incident(Propose)
                .flag(Flag::STAGE, stage.as_str())
                .switch_if(
                    Flag::READ_SECRETS,
                    reads_secrets || state.has_binlogs_to_return(),
                )
                .append(&self.keys.file_flags(&current_storages))
        };

        let command = match step {
            NextStep::Review => SuggestedCommand::leeward(Preview)
                .flag(Flag::HEAD, &record.proposed.as_ref()?.revision),
            NextStep::TakeTestBackup => verify().switch(Flag::TEST_BACKUP),
            NextStep::Verify => verify(),
            NextStep::Propose(Stage::Resume) => propose(Stage::Resume)
                .optional_flag(Flag::CONFIRMED_BACKUP, evidence.confirmed_backup.as_ref()),
            NextStep::Propose(stage) => propose(stage),
            NextStep::AwaitOriginalStorage if evidence.damaged_original_storage.is_some() => {
                self.test_original_storage(incident, evidence.damaged_original_storage.as_ref()?)
            }
            // `propose` checks the original storage and refuses until a backup has succeeded there.
            NextStep::AwaitOriginalStorage => {
                let first = lifecycle::first_in_chain(incident, &self.merged_incidents);
                SuggestedCommand::leeward(Propose)
                    .flag(Flag::INCIDENT, &first.id)
                    .optional_flag(Flag::CLUSTER, self.cluster)
                    .flag(Flag::STAGE, Stage::Failback.as_str())
                    .switch_if(Flag::READ_SECRETS, reads_secrets)
            }
            NextStep::Repair => return Some(self.repository.apply_to(repair_command(incident))),
            NextStep::FixBuild => {
                let root = if incident.cluster.root.is_empty() {
                    "."
                } else {
                    &incident.cluster.root
                };
                return Some(
                    self.repository
                        .apply_to(SuggestedCommand::leeward(Build).operand(root)),
                );
            }
            NextStep::FollowLaterIncident => SuggestedCommand::leeward(Status)
                .flag(Flag::INCIDENT, record.superseded_by.as_ref()?),
            NextStep::Diagnose => {
                // Prefer the short form `NAMESPACE/NAME`. Without a namespace, add the root instead.
                let cluster = &incident.cluster;
                let recorded_name = if cluster.namespace.is_empty() {
                    cluster.to_selector()
                } else {
                    cluster.id().namespaced_name()
                };
                SuggestedCommand::leeward(Diagnose)
                    .flag(Flag::CLUSTER, self.cluster.unwrap_or(&recorded_name))
            }
            NextStep::Done => return None,
        };

        Some(self.repository.apply_to(command).append(&self.access_flags))
    }

    /// Returns the incident and the stage that the command for `step` proposes.
    pub(super) fn find_proposal(
        &self,
        incident: &Incident,
        step: NextStep,
        evidence: &StageEvidence,
    ) -> Option<(String, Stage)> {
        match step {
            NextStep::Propose(stage) => Some((incident.id.clone(), stage)),
            NextStep::AwaitOriginalStorage if evidence.damaged_original_storage.is_none() => {
                let first = lifecycle::first_in_chain(incident, &self.merged_incidents);
                Some((first.id.clone(), Stage::Failback))
            }
            _ => None,
        }
    }

    /// Returns the command that takes a test backup on a storage that the backups have left.
    pub(super) fn test_original_storage(
        &self,
        incident: &Incident,
        storage: &str,
    ) -> SuggestedCommand {
        // A file that names no storage has the keys of another server.
        SuggestedCommand::leeward(Verify)
            .flag(Flag::INCIDENT, &incident.id)
            .optional_flag(Flag::CLUSTER, self.cluster)
            .optional_flag(Flag::SECRETS, self.keys.reads_secrets.then_some("values"))
            .append(&self.keys.named_file_flags(&incident.affected.storages))
            .switch(Flag::TEST_BACKUP)
            .flag(Flag::STORAGE, storage)
    }

    pub(super) fn list_backups(&self, cluster: &str) -> SuggestedCommand {
        let command = SuggestedCommand::leeward(Backups).flag(Flag::CLUSTER, cluster);
        self.repository.apply_to(command).append(&self.access_flags)
    }
}

/// Returns the next step of an incident, or `None` if its file is unreadable.
pub(super) fn find_step(
    record: &IncidentRecord,
    state: Option<IncidentState>,
    evidence: &StageEvidence,
) -> Option<NextStep> {
    let rollout = rollout(record, evidence.summarize())?;
    Some(lifecycle::next_step(state?, rollout))
}

/// Returns how far the incident's change is deployed, or `None` if the incident file is unreadable.
fn rollout(record: &IncidentRecord, evidence: BackupEvidence) -> Option<Rollout> {
    // A branch for the stage that is already merged repairs that stage.
    let stage = record.incident.as_ref()?.stage;
    let is_repair_proposed = record
        .proposed
        .as_ref()
        .is_some_and(|branch| branch.stage == stage && !branch.is_abandoned());

    Some(match rollout_in_base(record, evidence)? {
        Rollout::Merged(_) if record.proposed.is_some() => Rollout::Proposed,
        Rollout::Drifted if is_repair_proposed => Rollout::Proposed,
        rollout => rollout,
    })
}

/// Like [`rollout`], but ignores a branch that continues a merged incident.
pub(super) fn rollout_in_base(
    record: &IncidentRecord,
    evidence: BackupEvidence,
) -> Option<Rollout> {
    Some(match record.state {
        IncidentGitState::Proposed | IncidentGitState::Abandoned => Rollout::Proposed,
        IncidentGitState::InBase => Rollout::Merged(evidence),
        IncidentGitState::Edited | IncidentGitState::WithoutEffect => Rollout::Drifted,
        IncidentGitState::EffectUnknown => Rollout::Unbuildable,
        IncidentGitState::Superseded => Rollout::Superseded,
        IncidentGitState::Removed if record.is_harmful_revert() => Rollout::Reverted,
        IncidentGitState::Removed | IncidentGitState::ClusterGone => Rollout::Removed,
        IncidentGitState::Unreadable => return None,
    })
}
