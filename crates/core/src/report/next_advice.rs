//! Explains the steps that [`crate::next_step`] has chosen.

use std::collections::BTreeSet;

use super::{Advice, IncidentStatus, LaterCommand, NextAdvice, abbreviate_list};
use crate::model::incident::Incident;
use crate::next_step::Invocation;
use crate::next_step::status::{IncidentProgress, Note};
use crate::next_step::verify::{AfterVerify, ReadyClusters, VerifyRun};
use crate::redact;
use crate::suggestion::{Hint, SuggestedCommand};

impl IncidentStatus {
    /// Sets the next command, what it waits for, and the notes.
    pub fn set_next(&mut self, progress: &IncidentProgress<'_>, invocation: &Invocation<'_>) {
        let describe = |note| describe_note(note, invocation);
        self.next = progress
            .next_step()
            .map(|step| invocation.command(&step).into());
        self.waiting_for = progress.wait().map(describe);
        self.notes = progress.notes().into_iter().map(describe).collect();
    }
}

fn describe_note(note: Note<'_>, invocation: &Invocation<'_>) -> Advice {
    let if_verified = |next: &str| {
        let message = format!(
            "{next}. It needs a verified backup, which `status` sees only with --context NAME"
        );
        Advice::new(message, None)
    };

    match note {
        Note::AwaitsBackup { storage, test } => Advice::new(
            format!("a failback needs a new backup on `{storage}`. Take one once it works again"),
            Some(invocation.command(&test)),
        ),
        Note::NotRolledOut { stage, verify } => Advice::new(
            format!(
                "stage {} is merged, but the cluster does not have it. To find out why",
                stage.as_str()
            ),
            Some(invocation.command(&verify)),
        ),
        Note::StageIfVerified(stage) => if_verified(&format!("stage {} is next", stage.as_str())),
        Note::FailbackIfVerified => {
            if_verified("stage failback is next, once the old storage works")
        }
        Note::OldKeyIsValid { storage, revoke } => Advice::new(
            format!(
                "the old key of `{storage}` is valid until you disable it. On MinIO, once the new key is verified"
            ),
            // A revocation reads every site, so the context of one cluster may not be enough.
            Some(invocation.without_context().command(&revoke)),
        ),
    }
}

/// Returns the command to run after `verify`, and its explanation.
pub fn suggest_after_verify(run: &VerifyRun<'_>) -> (Option<Hint>, Option<NextAdvice>) {
    let Some(decision) = run.decide() else {
        return (None, None);
    };

    let advice = explain(run, &decision).map(|reason| NextAdvice {
        reason,
        later: later_command(run, &decision),
    });
    (Some(redacted(run.command(&decision))), advice)
}

fn explain(run: &VerifyRun<'_>, decision: &AfterVerify<'_>) -> Option<String> {
    let is_base_outdated = run.results.iter().any(|result| result.is_base_outdated);
    Some(match decision {
        AfterVerify::Rerun(_) if is_base_outdated => format!(
            "The remote has commits that {} lacks, so the checks may have used an outdated revision.",
            run.base_name
        ),
        AfterVerify::Propose(ready) if !ready.is_whole_run => format!(
            "Only {} can go on to stage {}.",
            list_clusters(ready.clusters.iter().map(|cluster| cluster.incident)),
            ready.next.stage.as_str()
        ),
        AfterVerify::Rerun(_) | AfterVerify::Propose(_) => return None,
        AfterVerify::VerifyOthers(others) => format!(
            "The next stage is proposed for all clusters at once. Not verified in this run: {}.",
            list_clusters(others.iter().copied())
        ),
        AfterVerify::AwaitOriginalStorage(ready) if run.invocation.opens_pull_request => format!(
            "Repair {}. The next command then tests it, and proposes the failback.",
            list_original_storages(ready)
        ),
        AfterVerify::AwaitOriginalStorage(ready) => format!(
            "Backups can return to {} only after it works again and a backup has succeeded there. \
             Until then, the next command is refused.",
            list_original_storages(ready)
        ),
        AfterVerify::LeaveBuffer(_) => {
            "Backups go to volumes, without point-in-time recovery. Move them to S3.".into()
        }
        AfterVerify::RevokeOldKey(_) => {
            "The new key works. Disable the old one if it still works. \
             On MinIO, the next command does that; `--credentials` names the file with the new key."
                .into()
        }
    })
}

fn later_command(run: &VerifyRun<'_>, decision: &AfterVerify<'_>) -> Option<LaterCommand> {
    let (when, ready) = match decision {
        AfterVerify::LeaveBuffer(ready) => {
            let names = list_original_storages(ready);
            let when = format!("Or, once {names} works again and a backup has succeeded there");
            (when, ready)
        }
        AfterVerify::RevokeOldKey(ready) => ("Then end the incident".into(), ready),
        _ => return None,
    };
    let command = redacted(run.propose(ready));
    Some(LaterCommand { when, command })
}

fn list_original_storages(ready: &ReadyClusters<'_>) -> String {
    let storages: BTreeSet<_> = ready
        .clusters
        .iter()
        .flat_map(|cluster| cluster.first_storages)
        .collect();
    abbreviate_list(&Vec::from_iter(storages))
}

fn list_clusters<'a>(incidents: impl Iterator<Item = &'a Incident>) -> String {
    let names: Vec<String> = incidents
        .map(|incident| incident.cluster.to_selector())
        .collect();
    abbreviate_list(&names)
}

fn redacted(command: SuggestedCommand) -> Hint {
    Hint::from(command).redacted(redact::redact_url_credentials)
}
