//! Commits the files of a recovery, for a merge into the base branch.
//!
//! To "prove" files is to build them and check that the result matches the plan. The files of the
//! recovery are already proven. An existing branch can contain other people's changes, so its tree
//! is proven too.

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::errors::to_external_failure;
use leeward_adapters::git::{BranchUpdate, Commit, CommitRequest, Remote, Repository, Signing};
use leeward_core::failure::{Failure, refused};
use leeward_core::report::ProposalReport;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::PushOptions;
use super::message::commit_message;
use crate::state::changes::with_changes;
use crate::state::incidents::branch_name;
use crate::workflow::recovery::{Recovery, RecoveryRequest};
use crate::workflow::shared::forges::{connect, detect_project};

/// How the commit is going to reach the base.
#[derive(Clone, Copy)]
pub(super) enum CommitMode<'a> {
    /// Through a branch that is not pushed yet.
    Local,
    /// Through a branch on a remote, which a reviewer merges.
    RemoteBranch {
        remote: &'a Remote<'a>,
        push: &'a PushOptions,
    },
    /// By a push to the base branch itself.
    Direct,
}

#[derive(Clone, Copy)]
enum CommitOutcome {
    Committed,
    AlreadyProposed,
    AlreadyMerged,
}

impl CommitOutcome {
    /// Returns the words that the report prints before the commit id.
    fn label(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::AlreadyProposed => "already proposed:",
            Self::AlreadyMerged => "in the base already:",
        }
    }
}

pub(super) struct CommittedRecovery {
    pub(crate) proposal: ProposalReport,
    /// `None` if the base already has the change.
    pub(crate) commit: Option<Commit>,
}

pub(super) fn proposal_branch(recovery: &Recovery) -> String {
    branch_name(recovery.plan.incident.as_str(), recovery.plan.stage)
}

/// Commits a recovery, unless it is already proposed or merged. Returns `None` if its plan is
/// refused.
///
/// # Errors
/// Refuses to change a branch that another proposal builds on, and to commit a tree that differs
/// from the plan.
pub(super) fn commit_recovery(
    repository: &Repository,
    recovery: &Recovery,
    request: &RecoveryRequest,
    mode: CommitMode<'_>,
    signing: Signing,
    now: Timestamp,
) -> anyhow::Result<Option<CommittedRecovery>> {
    let Some(proven) = &recovery.proven else {
        return Ok(None);
    };

    let branch = proposal_branch(recovery);
    if proven.is_already_merged() {
        let proposal = describe_proposal(
            CommitOutcome::AlreadyMerged,
            &recovery.base.commit,
            &recovery.base.name,
        );
        return Ok(Some(CommittedRecovery {
            proposal,
            commit: None,
        }));
    }

    let incident = recovery.plan.incident.as_str();
    let draft = CommitRequest {
        base: &recovery.base.commit,
        branch: &branch,
        changes: &proven.changes,
        incident,
    };
    let prepared = match mode {
        CommitMode::Local | CommitMode::RemoteBranch { .. } => repository.prepare(&draft),
        CommitMode::Direct => repository.prepare_on_base(&draft),
    };
    let prepared = prepared.with_context(|| format!("failed to prepare `{branch}`"))?;

    match prepared.outcome() {
        BranchUpdate::AlreadyProposed(commit) => {
            if prepared.has_user_changes() {
                recovery.prove_edited_branch(prepared.files(), commit)?;
            }

            let proposal = describe_proposal(
                CommitOutcome::AlreadyProposed,
                commit,
                &repository.branch_name_at(&branch, commit)?,
            );
            Ok(Some(CommittedRecovery {
                proposal,
                commit: Some(commit.clone()),
            }))
        }
        update => {
            if let CommitMode::RemoteBranch { remote, push } = mode
                && matches!(update, BranchUpdate::Merge { .. })
            {
                check_pull_request_base(remote, push, &branch, &recovery.base.name)?;
            }

            // The encrypted Secrets of a new key are not part of the plan, so only check that the
            // commit builds with them. The stricter check below uses their original content.
            let original_secrets = recovery.original_secret_files();
            if !original_secrets.is_empty() {
                recovery.prove_edited_branch(prepared.files(), &recovery.base.commit)?;
            }
            if let BranchUpdate::FastForward { tip } | BranchUpdate::Merge { tip, .. } = update {
                let files = with_changes(prepared.files(), &original_secrets);
                recovery.prove_new_commit(&files, tip, request)?;
            }

            let message = commit_message(recovery, request);
            let commit = repository.commit(prepared, &message, now, signing)?;
            let proposal = describe_proposal(CommitOutcome::Committed, &commit, &branch);
            Ok(Some(CommittedRecovery {
                proposal,
                commit: Some(commit),
            }))
        }
    }
}

/// Refuses to merge `base` into a branch whose open pull request targets another base, because the
/// pull request would then contain all of `base`. A published branch only moves forward, so this
/// also fails if the forge cannot be asked.
fn check_pull_request_base(
    remote: &Remote<'_>,
    push: &PushOptions,
    branch: &str,
    base: &str,
) -> Result<(), Failure> {
    let Some(options) = &push.pull_request else {
        return Ok(());
    };

    let base = remote.short_branch_name(base);
    let find_open_pull = || -> anyhow::Result<_> {
        connect(detect_project(remote, options.forge)?, push.timeout)?.find_open_pull(branch)
    };
    let open_pull = find_open_pull()
        .with_context(|| format!("`{branch}` was not updated, because its target is not known"))
        .map_err(|error| to_external_failure(&error))?;
    let Some(pull) = open_pull.filter(|pull| pull.base != base) else {
        return Ok(());
    };

    let message = format!(
        "the open pull request {} of `{branch}` goes to `{}`, not to `{base}`",
        pull.number, pull.base
    );
    Err(refused(message).hint(Hint::flag(Flag::INCIDENT, placeholder("ID"))))
}

fn describe_proposal(outcome: CommitOutcome, commit: &Commit, branch: &str) -> ProposalReport {
    ProposalReport {
        outcome: outcome.label().to_owned(),
        commit: commit.id.clone(),
        branch: branch.to_owned(),
        pushed: None,
        remote: None,
        pull_request: None,
        compare_url: None,
    }
}
