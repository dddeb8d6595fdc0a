//! Explains what an incident waits for, and which steps its next command does not cover.

use super::next::{CommandContext, StageEvidence};
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::{Incident, Stage};
use crate::plan::revoke_command;
use crate::report::Advice;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

impl CommandContext<'_> {
    /// Returns what a failback waits for, unless a backup shows that the original storage works.
    pub(super) fn describe_wait(
        &self,
        incident: &Incident,
        step: NextStep,
        evidence: &StageEvidence,
    ) -> Option<Advice> {
        // The next command replaces a damaged backup, so it is not the failback.
        let is_waiting = step == NextStep::AwaitOriginalStorage
            && !evidence.has_backup_on_original_storage
            && evidence.damaged_original_storage.is_none();
        if !is_waiting {
            return None;
        }

        let first = lifecycle::first_in_chain(incident, &self.merged_incidents);
        let storage = first.original_storages().into_iter().next()?;
        let command = self.test_original_storage(incident, &storage);
        Some(Advice::new(
            format!("a failback needs a new backup on `{storage}`. Take one once it works again"),
            Some(self.repository.apply_to(command).append(&self.access_flags)),
        ))
    }

    /// Returns the note for a merged stage that has not reached the live cluster.
    pub(super) fn describe_missing_rollout(&self, incident: &Incident) -> Advice {
        let verify = SuggestedCommand::leeward(Subcommand::Verify)
            .flag(Flag::INCIDENT, &incident.id)
            .optional_flag(Flag::CLUSTER, self.cluster);
        Advice::new(
            format!(
                "stage {} is merged, but the cluster does not have it. To find out why",
                incident.stage.as_str()
            ),
            Some(self.repository.apply_to(verify).append(&self.access_flags)),
        )
    }

    /// Returns the notes for an incident. `is_live` says whether its Backups were looked for.
    pub(super) fn list_notes(
        &self,
        incident: &Incident,
        state: IncidentState,
        step: NextStep,
        is_live: bool,
    ) -> Vec<Advice> {
        let awaits_backup = matches!(step, NextStep::Verify | NextStep::TakeTestBackup);
        let after_backup =
            lifecycle::next_step(state, Rollout::Merged(BackupEvidence::OnCurrentStorage));

        let mut notes = Vec::new();
        if awaits_backup && !is_live {
            notes.extend(describe_step_after_backup(after_backup));
        }

        let is_before_cleanup = after_backup == NextStep::Propose(Stage::Cleanup)
            && (awaits_backup || step == after_backup);
        if incident.has_new_keys() && is_before_cleanup {
            notes.extend(self.suggest_revocation(incident));
        }
        notes
    }

    fn suggest_revocation(&self, incident: &Incident) -> Option<Advice> {
        let storage = incident.affected.storages.first()?;
        let command = self.repository.apply_to(revoke_command(incident));

        // A revocation reads every site, so the context of one cluster may not be enough.
        Some(Advice::new(
            format!(
                "the old key of `{storage}` is valid until you disable it. On MinIO, once the new key is verified"
            ),
            Some(command.append(&self.access_flags.clone().without(&[Flag::CONTEXT]))),
        ))
    }
}

/// Git has no record of a verdict, so a run without the cluster suggests `verify` even after it
/// has passed.
fn describe_step_after_backup(step: NextStep) -> Option<Advice> {
    let next = match step {
        NextStep::Propose(stage) => format!("stage {} is next", stage.as_str()),
        NextStep::AwaitOriginalStorage => {
            "stage failback is next, once the old storage works".to_owned()
        }
        _ => return None,
    };
    let message =
        format!("if `verify` has passed, {next}. Git does not show that; --context NAME does");
    Some(Advice::new(message, None))
}
