//! Pushes the commit of a recovery. If the remote's base branch moves in the meantime, the recovery
//! is planned, built and checked again on the new tip.

use std::collections::BTreeMap;

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::git::{
    Commit, PUSH_ATTEMPTS, PushCandidate, PushDestination, PushOutcome, Remote, Repository, Signing,
};
use leeward_core::failure::{Failure, refused};
use leeward_core::report::ProposalReport;
use leeward_core::suggestion::Flag;

use super::PushOptions;
use super::commit::{CommitMode, commit_recovery, proposal_branch};
use crate::state::Workspace;
use crate::state::config::config_text;
use crate::workflow::recovery::{
    ProposedKey, Recovery, RecoveryRequest, failure_if_refused, plan_with_key,
};
use crate::workflow::shared::forges::{connect, detect_project};

pub(super) struct PushResult {
    /// The recovery of the last attempt.
    pub(crate) recovery: Recovery,
    /// `None` if the plan is refused.
    pub(crate) proposal: Option<ProposalReport>,
    /// Whether this run moved the remote branch.
    pub(crate) has_moved_branch: bool,
    /// The reason why the remote does not have the commit.
    pub(crate) failure: Option<Failure>,
}

/// Returns the revision to plan on. A direct push starts from its destination, unless a base is
/// requested.
pub(super) fn resolve_remote_base(
    remote: &Remote<'_>,
    requested: Option<&str>,
    push: &PushOptions,
) -> anyhow::Result<String> {
    let destination = push
        .direct_branch
        .as_ref()
        .map(|branch| format!("{}/{branch}", remote.name()));
    remote.fetch_proposal_base(requested.or(destination.as_deref()))
}

/// Plans, commits and pushes a recovery. A refused plan or a failed push is returned in
/// [`PushResult::failure`].
pub(super) fn push_recovery(
    workspace: &Workspace,
    remote: &Remote<'_>,
    request: &RecoveryRequest,
    key: Option<&ProposedKey>,
    push: &PushOptions,
    signing: Signing,
    now: Timestamp,
) -> anyhow::Result<PushResult> {
    let repository = workspace.repository()?;
    let initial = plan_with_key(workspace, request, key, now)?;
    if let Some(refusal) = failure_if_refused(&initial, request) {
        return Ok(PushResult {
            recovery: initial,
            proposal: None,
            has_moved_branch: false,
            failure: Some(refusal),
        });
    }

    let incident_branch = proposal_branch(&initial);
    let branch = push.direct_branch.as_ref().unwrap_or(&incident_branch);
    let mode = if push.direct_branch.is_some() {
        CommitMode::Direct
    } else {
        CommitMode::RemoteBranch { remote, push }
    };
    let base = request
        .repository
        .base
        .as_deref()
        .and_then(|base| branch_on_remote(remote, base));

    // `publish` calls the closure once for each push attempt. Only the first call can reuse the
    // initial plan, and only if that plan is still current.
    let mut unused_initial = Some(initial);
    let mut last_attempt = None;
    let published = remote.publish(
        &PushDestination {
            branch,
            base,
            max_attempts: PUSH_ATTEMPTS,
        },
        |_attempt| {
            let recovery = match unused_initial.take() {
                Some(initial) if initial.is_current(repository, request)? => initial,
                _ => plan_with_key(&workspace.refreshed(), request, key, now)?,
            };
            if proposal_branch(&recovery) != incident_branch {
                let message = format!(
                    "the incident changed during the run; nothing was pushed to `{incident_branch}`"
                );
                return Err(refused(message).hint("run the command again").into());
            }

            let committed = commit_recovery(repository, &recovery, request, mode, signing, now)?;
            let inputs = plan_inputs(repository, &recovery)?;
            let commit = committed
                .as_ref()
                .and_then(|committed| committed.commit.clone());
            if let Some(commit) = &commit {
                cancel_auto_merge(remote, push, branch, commit)?;
            }
            last_attempt = Some((recovery, committed.map(|committed| committed.proposal)));
            Ok(commit.map(|commit| PushCandidate { commit, inputs }))
        },
    )?;

    let (recovery, mut proposal) = last_attempt.context("nothing was planned")?;
    if let (Some(proposal), Some(published)) = (&mut proposal, &published) {
        proposal.pushed = Some(published.push.is_success());
        proposal.remote = Some(remote.name().to_owned());
        proposal.branch.clone_from(branch);
    }

    let has_moved_branch = published
        .as_ref()
        .is_some_and(|published| published.push == PushOutcome::Pushed);
    let failure = published
        .and_then(|published| published.failure)
        .or_else(|| failure_if_refused(&recovery, request));

    Ok(PushResult {
        recovery,
        proposal,
        has_moved_branch,
        failure,
    })
}

/// Cancels auto-merge on the branch's open pull request if `commit` changes the branch, so that the
/// forge does not merge a commit that nobody has reviewed.
fn cancel_auto_merge(
    remote: &Remote<'_>,
    push: &PushOptions,
    branch: &str,
    commit: &Commit,
) -> anyhow::Result<()> {
    let Some(options) = &push.pull_request else {
        return Ok(());
    };
    if remote
        .published_tip(branch)?
        .is_none_or(|tip| tip.id == commit.id)
    {
        return Ok(());
    }
    // If there is no connection to the forge, for example without a token, push anyway. The step
    // that opens the pull request reports the error.
    let project = detect_project(remote, options.forge);
    let Ok(forge) = project.and_then(|project| connect(project, push.timeout)) else {
        return Ok(());
    };

    match forge.find_open_pull(branch)? {
        Some(pull) => forge.cancel_auto_merge(pull.number),
        None => Ok(()),
    }
}

/// Returns `main` for `origin/main`, and `None` for a revision that is not a branch of the remote.
fn branch_on_remote<'a>(remote: &Remote<'_>, revision: &'a str) -> Option<&'a str> {
    let branch = remote.short_branch_name(revision);
    (branch != revision).then_some(branch)
}

/// Returns the inputs that must not change between attempts, because the result would be a
/// different plan.
fn plan_inputs(
    repository: &Repository,
    recovery: &Recovery,
) -> anyhow::Result<BTreeMap<String, String>> {
    let tree = repository.tree(&recovery.base.commit)?;
    let config = config_text(&tree)?.map_or_default(|(_, text)| text);
    Ok([
        ("leeward.yaml".to_owned(), config),
        (Flag::STORAGE.to_string(), recovery.storage.clone()),
        (Flag::TO.to_string(), recovery.target.clone()),
    ]
    .into())
}
