//! Commits a recovery on its own branch, and optionally pushes it and opens a pull request.
//!
//! Only that branch moves, and only after the result was built and found to match the plan.

mod branch_options;
mod commit;
mod description;
mod message;
mod preview;
mod pull_request;
mod push;
mod refresh;
mod request;

use std::path::PathBuf;

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::errors::to_external_failure;
use leeward_adapters::forge::PullRequestState;
use leeward_adapters::git::Signing;
use leeward_core::model::incident::Stage;
use leeward_core::redact;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

use crate::state::Workspace;
use crate::workflow::recovery::{
    ClusterFindings, ProposedKey, RecoveryOutcome, RecoveryRequest, build_report,
    command_after_merge, failure_if_refused, plan_recovery,
};
use crate::workflow::shared::forges;
use commit::{CommitMode, commit_recovery, proposal_branch};
use preview::preview_merge;
use pull_request::PullRequestUpdate;
use push::{PushResult, push_recovery, resolve_remote_base};
pub(crate) use refresh::{OpenProposal, Replanned};
pub(crate) use request::{ProposeRequest, PullRequestOptions, PushOptions};

pub(crate) fn execute(
    workspace: &Workspace,
    request: ProposeRequest,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    match &request.push {
        Some(push) => publish(
            workspace,
            request.recovery,
            push,
            request.signing,
            &ClusterFindings::new(),
            now,
        ),
        None => commit_locally(workspace, &request.recovery, request.signing, now),
    }
}

fn commit_locally(
    workspace: &Workspace,
    request: &RecoveryRequest,
    signing: Signing,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    let recovery = plan_recovery(workspace, request, now)?;
    let repository = workspace.repository()?;
    let committed = commit_recovery(
        repository,
        &recovery,
        request,
        CommitMode::Local,
        signing,
        now,
    )?;

    // Build the report last: it lists every builder that was used, and committing may run more
    // builds.
    let mut report = build_report(&recovery, request);
    report.proposal = committed.map(|committed| committed.proposal);

    // The next command depends on whether the commit is local, pushed or merged. The name of the
    // branch that has the commit tells these apart.
    let branch_with_commit = report
        .proposal
        .as_ref()
        .map(|proposal| proposal.branch.as_str());
    report.next = match branch_with_commit {
        // On a local branch, such as `leeward/ID/protect`: suggest a pull request, or else a push.
        Some(branch) if branch.starts_with("leeward/") && recovery.is_on_forge => {
            Some(request.propose_command().switch(Flag::PR).into())
        }
        Some(branch) if branch.starts_with("leeward/") => {
            let command = push_command(&repository.remotes()?, &recovery.base.name, branch);
            Some(request.repository.apply_to(command).into())
        }
        // Merged: the base branch already has the change.
        Some(branch) if branch == recovery.base.name => command_after_merge(&recovery, request),
        // Only on a remote branch, such as `origin/leeward/ID/protect`: it waits for review. Or
        // there is no commit, because the plan was refused.
        _ => None,
    };

    Ok(RecoveryOutcome::new(
        report,
        failure_if_refused(&recovery, request),
    ))
}

/// Commits and pushes, then opens or updates the pull request if one is requested. The report and
/// the pull request also show `findings`.
pub(crate) fn publish(
    workspace: &Workspace,
    request: RecoveryRequest,
    push: &PushOptions,
    signing: Signing,
    findings: &ClusterFindings,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    publish_with_key(workspace, request, None, push, signing, findings, now)
}

/// Like [`publish`], for a rotation that also delivers `key`.
pub(crate) fn publish_with_key(
    workspace: &Workspace,
    mut request: RecoveryRequest,
    key: Option<&ProposedKey>,
    push: &PushOptions,
    signing: Signing,
    findings: &ClusterFindings,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    let repository = workspace.repository()?;
    let remote = repository.open_remote(push.remote.as_deref(), push.timeout)?;
    if let Some(options) = &push.pull_request {
        forges::require_known_forge(&remote, options.forge)?;
    }

    // The plan has to start from the remote's state. Replace the user's `--base` with the fetched
    // revision while `push_recovery` runs.
    let requested_base = request.repository.base.take();
    let remote_base = resolve_remote_base(&remote, requested_base.as_deref(), push)?;
    // Only the history shows which folders earlier incidents have used for their binlogs.
    let fetched = if request.incident.stage == Stage::Protect && repository.is_shallow() {
        remote.deepen(&remote_base)?;
        Workspace::new(&request.repository, request.build).with_base(&remote_base)
    } else {
        workspace.with_base(&remote_base)
    };
    request.repository.base = Some(remote_base);
    let PushResult {
        mut recovery,
        mut proposal,
        has_moved_branch,
        mut failure,
    } = push_recovery(&fetched, &remote, &request, key, push, signing, now)?;
    // Restore the user's `--base`, because the suggested commands in the report repeat it.
    request.repository.base = requested_base;

    recovery.add_findings(findings);
    let mut report = build_report(&recovery, &request);

    let mut notes = Vec::new();
    let mut is_pull_request_finished = false;
    if failure.is_none()
        && let Some(options) = &push.pull_request
        && let Some(proposal) = &mut proposal
    {
        let preview = preview_merge(workspace, &request, push, &recovery, proposal, &mut notes);
        if let Some(preview) = &preview {
            report.add_live_warnings(preview);
        }

        let update = PullRequestUpdate {
            repository,
            preview: preview.as_ref(),
            remote: &remote,
            request: &request,
            push,
            options,
            recovery: &recovery,
            report: &report,
            findings,
            has_moved_branch,
        };

        match update.apply(proposal, &mut notes) {
            Ok(state) => {
                is_pull_request_finished = matches!(
                    state,
                    Some(PullRequestState::Merged { .. } | PullRequestState::Closed)
                );
            }
            Err(error) => failure = Some(to_external_failure(&error)),
        }
    }

    if failure.is_none()
        && let Some(proposal) = &proposal
    {
        let needs_merge = !report.files.is_empty() && push.direct_branch.is_none();
        if !needs_merge {
            report.next = command_after_merge(&recovery, &request);
        } else if !is_pull_request_finished {
            let commit = repository
                .commit_by_id(&proposal.commit)
                .context("the commit is not here")?;
            let head = repository.branch_name_at(&proposal_branch(&recovery), &commit)?;
            report.next = Some(preview_hint(&request, &push.live_files, &head));
        }
    }

    report.proposal = proposal;
    Ok(RecoveryOutcome {
        notes,
        ..RecoveryOutcome::new(report, failure)
    })
}

/// Returns the command that pushes a branch, or shows it if there is no remote.
fn push_command(remotes: &[String], base: &str, branch: &str) -> SuggestedCommand {
    let base_remote = remotes
        .iter()
        .find(|remote| base.starts_with(&format!("{remote}/")));
    let origin = remotes.iter().find(|remote| *remote == "origin");

    match base_remote.or(origin).or(remotes.first()) {
        Some(remote) => SuggestedCommand::git("push")
            .switch("-u")
            .operand(remote)
            .operand(branch),
        None => SuggestedCommand::git("show").operand(branch),
    }
}

/// Suggests previewing `head` against the live objects that this run was given.
fn preview_hint(request: &RecoveryRequest, live_files: &[PathBuf], head: &str) -> Hint {
    let mut command = request
        .repository
        .apply_to(SuggestedCommand::leeward(Subcommand::Preview))
        .flag(Flag::HEAD, head);
    for file in live_files {
        command = command.flag(Flag::LIVE, file.display());
    }
    if let Some(access) = &request.access {
        command = command.append(&access.to_flags());
    }

    Hint::from(command).redacted(redact::redact_url_credentials)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_pushing_to_the_remote_of_the_base() {
        let suggest = |repo: &str, remotes: &[&str], base: &str| {
            let remotes: Vec<String> = remotes.iter().map(|remote| (*remote).to_owned()).collect();
            push_command(&remotes, base, "leeward/x/protect")
                .in_repository(repo.as_ref(), None)
                .to_string()
        };

        assert_eq!(
            suggest(".", &["origin"], "main"),
            "git push -u origin leeward/x/protect"
        );
        assert_eq!(
            suggest("/a b", &["fork", "up"], "up/main"),
            "git -C '/a b' push -u up leeward/x/protect"
        );
        assert_eq!(
            suggest(".", &["a", "origin"], "main"),
            "git push -u origin leeward/x/protect"
        );
        assert_eq!(suggest("r", &[], "main"), "git -C r show leeward/x/protect");
    }
}
