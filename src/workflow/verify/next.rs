//! Suggests the command to run after `verify`: either `verify` again, or `propose` for the next
//! stage of the incident, such as `resume` (restart point-in-time recovery) or `failback` (return
//! to the original storage).

use super::git_snapshot::GitSnapshot;
use super::poll::PollResult;
use super::{BackupSelection, VerifyRequest};
use crate::integrity::Restorability;
use crate::kubernetes::ReadDetail;
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::Stage;
use crate::redact;
use crate::suggestion::{Hint, Subcommand, SuggestedCommand};
use crate::verify::{CheckName, Outcome};
use crate::workflow::forges::is_on_forge;

/// The purpose of running `verify` again.
#[derive(Clone, Copy)]
enum Rerun<'a> {
    WaitForMerge,
    TakeTestBackup,
    WaitForBackup(&'a str),
}

/// Returns the next command, or `None` if nothing is left to do or the user has to fix something
/// first.
pub(super) fn suggest_next(
    request: &VerifyRequest,
    git: &GitSnapshot<'_>,
    result: &PollResult,
) -> Option<Hint> {
    let has_backup_passed = outcome_of(result, CheckName::Backup) == Some(Outcome::Passed);
    let command = if has_backup_passed && result.verdict.allows_next_stage() {
        propose_next_stage(request, git, &result.backup.as_ref()?.name)?
    } else {
        rerun_command(request, git, choose_rerun(request, result)?)
    };

    Some(Hint::from(command).redacted(redact::redact_url_credentials))
}

fn outcome_of(result: &PollResult, name: CheckName) -> Option<Outcome> {
    result.verdict.check(name).map(|check| check.outcome)
}

fn choose_rerun<'a>(request: &VerifyRequest, result: &'a PollResult) -> Option<Rerun<'a>> {
    if outcome_of(result, CheckName::Merged)? == Outcome::Waiting {
        return Some(Rerun::WaitForMerge);
    }

    let backup_outcome = outcome_of(result, CheckName::Backup)?;
    if (result.restorability.as_ref()).is_some_and(Restorability::needs_replacement) {
        return Some(Rerun::TakeTestBackup);
    }

    if let Some(backup) = &result.backup {
        // `--backup` accepts only a backup on the current storage. For another `--storage`,
        // repeating `--test-backup` follows the running backup.
        let rerun = if request.storage.is_some() {
            Rerun::TakeTestBackup
        } else {
            Rerun::WaitForBackup(&backup.name)
        };
        let is_waiting = backup_outcome == Outcome::Waiting
            || outcome_of(result, CheckName::Binlogs) == Some(Outcome::Waiting);
        return is_waiting.then_some(rerun);
    }

    let test_backup_can_help = match backup_outcome {
        // An earlier test backup has to finish before this one can be created.
        Outcome::Waiting => true,
        Outcome::CannotTell => {
            // Repeating `--test-backup` helps only after a transient error. If the failed request
            // did create the Backup, the next run reuses that Backup.
            let is_first_attempt = request.backup != BackupSelection::Test;
            let is_worth_trying = is_first_attempt || result.transient_error.is_some();
            result.verdict.can_continue() && is_worth_trying
        }
        // The Backup that the user named proves nothing.
        Outcome::Failed => request.backup.name().is_some(),
        Outcome::Passed => false,
    };

    test_backup_can_help.then_some(Rerun::TakeTestBackup)
}

fn rerun_command(
    request: &VerifyRequest,
    git: &GitSnapshot<'_>,
    rerun: Rerun<'_>,
) -> SuggestedCommand {
    let query = &request.proposal;
    let command = query
        .suggest(Subcommand::Verify)
        .flag("--incident", &git.proposal.incident().id)
        .optional_flag("--stage", query.stage.map(Stage::as_str))
        .optional_flag("--cluster", query.cluster.as_ref());

    // `--storage` is valid only together with `--test-backup`.
    let without_storage = request.rerun_flags.clone().without(&["--storage"]);
    match rerun {
        Rerun::WaitForMerge => command.append(&without_storage).switch("--fetch"),
        Rerun::TakeTestBackup => command.append(&request.rerun_flags).switch("--test-backup"),
        Rerun::WaitForBackup(name) => command.append(&without_storage).flag("--backup", name),
    }
}

fn propose_next_stage(
    request: &VerifyRequest,
    git: &GitSnapshot<'_>,
    backup_name: &str,
) -> Option<SuggestedCommand> {
    let GitSnapshot {
        proposal, desired, ..
    } = git;
    let incident = proposal.incident();

    // A backup on a storage that an incident moved away from shows that the storage works again.
    // That incident can then fail back, even if it is not the one being verified.
    let incident_that_left_storage = request
        .storage
        .as_ref()
        .and_then(|name| proposal.original_storages.get(name));
    let (evidence, incident_to_advance) = match incident_that_left_storage {
        Some(id) => (BackupEvidence::OnOriginalStorage, id),
        None => (BackupEvidence::OnCurrentStorage, &incident.id),
    };

    let state = IncidentState::new(incident, desired.cluster.backup.pitr.enabled);
    let step = lifecycle::next_step(state, Rollout::Merged(evidence));
    let (stage, incident_id) = match step {
        NextStep::Propose(stage) => (stage, incident_to_advance),
        // `propose` checks the original storage and refuses until a backup has succeeded there.
        NextStep::AwaitOriginalStorage => (Stage::Failback, &proposal.first_incident_id),
        _ => return None,
    };

    // Unlike `verify`, `propose` does not select a cluster by its context.
    let cluster = if git.fleet.config().has_own_contexts() {
        Some(desired.cluster.id.to_string())
    } else {
        request.proposal.cluster.clone()
    };
    let command = request
        .proposal
        .suggest(Subcommand::Propose)
        .flag("--incident", incident_id)
        .flag("--stage", stage.as_str())
        .optional_flag("--cluster", cluster)
        .optional_flag("--operator-version", request.operator_version.as_ref());

    // These stages are only proposed with evidence of a successful backup.
    let needs_this_backup = matches!(step, NextStep::Propose(Stage::Resume | Stage::Failback));
    let verdict_file = request.verdict_file.as_ref().filter(|_| needs_this_backup);
    let mut command = match verdict_file {
        Some(file) => command.flag("--verdict", file.display()),
        None => command.optional_flag(
            "--confirmed-backup",
            needs_this_backup.then_some(backup_name),
        ),
    };

    // With access to the cluster, `propose` checks the Backup instead of trusting its name. Only
    // the Secrets show whether binlogs that a failback has held back can return by now.
    if verdict_file.is_none() || state.binlogs_remain_on_target {
        let reads_secrets =
            request.secrets == Some(ReadDetail::Whole) || state.has_binlogs_to_return();
        command = command
            .append(&request.access_flags)
            .switch_if("--read-secrets", reads_secrets);
    }
    Some(command.switch_if("--pr", is_on_forge(git.repository)))
}

/// Adapts the hint of a check to this run. Returns `None` if it would not help.
pub(super) fn adapt_hint(hint: Hint, request: &VerifyRequest) -> Option<Hint> {
    if let Hint::Flags(flags) = &hint {
        // In `verify`, `--timeout` limits the whole wait, so it does not help with one slow
        // request.
        if flags.has_flag("--timeout") || (flags.has_flag("--reconcile") && request.reconcile) {
            return None;
        }
        if flags.has_flag("--test-backup") && request.backup.name().is_some() {
            return Some("leave out --backup".into());
        }
    }

    Some(request.proposal.repository.apply_to_hint(hint))
}
