//! Resolves the two revisions that a preview compares, and checks what concerns them as a whole.

use std::collections::BTreeSet;

use leeward_adapters::errors::to_failure;
use leeward_adapters::git::{Base, MergeResult, Repository, Tree};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::config::LoadRestrictor;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::name::abbreviate_list;
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::is_touched;
use leeward_core::redact::redact_url_credentials;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use leeward_kustomize::restrict::Restrictor;

use super::PreviewRequest;
use crate::state::config::read_committed_config;

pub(super) struct Revisions {
    /// The state before the change: the tip of the base branch.
    pub(super) base: Base,
    /// The state after the change: the result of the merge, with the name of `branch`.
    pub(super) head: Base,
    /// The commit that is merged.
    pub(super) branch: Base,
    /// Why `head` is not the result of the merge.
    pub(super) obstacle: Option<MergeObstacle>,
}

pub(super) enum MergeObstacle {
    /// These paths conflict.
    Conflicts(Vec<String>),
    /// The clone is read-only. `base` is then the merge base, and this is the tip of its branch.
    Unwritable { base_tip: Base },
}

impl Revisions {
    fn direct(base: Base, head: Base) -> Self {
        Self {
            base,
            branch: head.clone(),
            head,
            obstacle: None,
        }
    }

    pub(super) fn base_tip(&self) -> &Base {
        match &self.obstacle {
            Some(MergeObstacle::Unwritable { base_tip }) => base_tip,
            _ => &self.base,
        }
    }
}

/// Resolves both revisions, and merges them if the base branch has newer commits.
///
/// # Errors
/// Fails if a revision is missing, or if the only changes are uncommitted. Without an explicit base,
/// also fails if there is nothing to merge.
pub(super) fn resolve_revisions(
    repository: &Repository,
    request: &PreviewRequest,
) -> anyhow::Result<Revisions> {
    let head = repository.head(request.head.as_deref())?;
    let base_tip = repository.base(request.repository.base.as_deref())?;
    if request.head.is_none() && head.commit == base_tip.commit && repository.has_modified_files() {
        let message = "your changes are not committed, and a preview compares commits";
        return Err(refused(message)
            .hint("commit your changes on a new branch")
            .into());
    }

    let merge_base = repository.merge_base(&base_tip.commit, &head.commit)?;
    // The histories are unrelated, or the base already contains the head.
    let has_nothing_to_merge = merge_base
        .as_ref()
        .is_none_or(|commit| *commit == head.commit);
    if request.repository.base.is_some() && has_nothing_to_merge {
        // Nothing can be merged into the base that the user chose, so compare the revisions
        // directly.
        return Ok(Revisions::direct(base_tip, head));
    }

    let merge_base = merge_base.ok_or_else(|| {
        let message = format!(
            "`{}` and `{}` have no commit in common",
            base_tip.name, head.name
        );
        if repository.is_shallow() {
            return refused(format!("{message} in this shallow clone"))
                .hint(SuggestedCommand::git("fetch").switch("--unshallow"));
        }
        refused(message).hint(Hint::flag(Flag::BASE, placeholder("REV")))
    })?;

    // Without a remote, the base defaults to the checked-out branch, as does the head.
    if merge_base == head.commit && base_tip.name == head.name && repository.remotes()?.is_empty() {
        return Err(same_branch_error(repository, &head.name).into());
    }

    if merge_base == head.commit {
        let message = format!(
            "`{}` has no changes that `{}` does not have",
            head.name, base_tip.name
        );
        let branch = match repository.leeward_branches()?.as_slice() {
            [(only, tip)] if !repository.is_ancestor(tip, &base_tip.commit)? => only.into(),
            _ => placeholder("BRANCH"),
        };
        return Err(refused(message).hint(Hint::flag(Flag::HEAD, branch)).into());
    }

    let mut revisions = Revisions::direct(base_tip.clone(), head);
    if base_tip.commit != merge_base {
        match repository.merge_commits(&base_tip.commit, &revisions.branch.commit)? {
            MergeResult::Merged(commit) => revisions.head.commit = commit,
            MergeResult::Conflicts(paths) => {
                revisions.obstacle = Some(MergeObstacle::Conflicts(paths));
            }
            MergeResult::Unwritable => {
                revisions.base.commit = merge_base;
                revisions.obstacle = Some(MergeObstacle::Unwritable { base_tip });
            }
        }
    }
    Ok(revisions)
}

/// Returns the error for a change that cannot be merged.
pub(super) fn find_conflict(revisions: &Revisions) -> Option<Failure> {
    let Some(MergeObstacle::Conflicts(paths)) = &revisions.obstacle else {
        return None;
    };
    let Revisions { base, branch, .. } = revisions;
    let paths: Vec<String> = paths
        .iter()
        .map(|path| format!("`{}`", path.escape_debug()))
        .collect();
    let message = format!(
        "`{}` conflicts with `{}` in {}",
        branch.name,
        base.name,
        abbreviate_list(&paths)
    );
    let hint = propose_again_hint(branch).unwrap_or_else(|| {
        Hint::from(format!(
            "merge `{}` into the branch, and resolve the conflict",
            base.name
        ))
    });
    Some(refused(message).hint(hint))
}

pub(super) fn conflict_warning(conflict: &Failure) -> Finding {
    Finding::warn(ids::MERGE_CONFLICT, &conflict.message).optional_hint(conflict.hint.clone())
}

fn same_branch_error(repository: &Repository, branch: &str) -> Failure {
    let message = format!(
        "`{branch}` is both the base and the head: without a remote, the base is the checked-out branch"
    );
    let is_possible_base = |name: &&str| *name != branch && repository.base(Some(name)).is_ok();
    let hint = match ["main", "master"].into_iter().find(is_possible_base) {
        Some(name) => Hint::flag(Flag::BASE, name),
        None => Hint::flag(Flag::HEAD, placeholder("BRANCH")),
    };
    refused(message).hint(hint)
}

/// Returns the load restrictor that `leeward.yaml` sets for both revisions, and a warning if the file
/// is invalid after the change.
///
/// The setting describes how the controller builds, so it also applies to the base if the change
/// only now adds it. If the file is invalid after the change, the base's setting applies, so that
/// working roots are not reported as broken.
pub(super) fn read_head_config(
    repository: &Repository,
    revisions: &Revisions,
    head: &Tree<'_>,
) -> anyhow::Result<(Option<Restrictor>, Option<Finding>)> {
    let (config, warning) = match read_committed_config(head) {
        Ok(config) => (config.unwrap_or_default(), None),
        Err(error) => {
            let base = repository.tree(&revisions.base.commit)?;
            let (config, effect) = match read_committed_config(&base) {
                Ok(config) => (config, "leeward would stop working after the merge"),
                Err(_) => (
                    None,
                    "leeward does not work on the base, and the merge does not fix that",
                ),
            };

            let Failure { message, hint, .. } = to_failure(&error);
            let message = redact_url_credentials(&format!("{effect}: {message}"));
            let warning = Finding::warn(ids::CONFIG_INVALID, message).optional_hint(hint);
            (config.unwrap_or_default(), Some(warning))
        }
    };

    let allows_outside_files = config.load_restrictor == Some(LoadRestrictor::None);
    Ok((allows_outside_files.then_some(Restrictor::None), warning))
}

/// Warns if commits on the base branch after the merge base change any of `inputs`.
pub(super) fn check_newer_base(
    repository: &Repository,
    revisions: &Revisions,
    tip: &Base,
    inputs: &BTreeSet<RepoPath>,
) -> anyhow::Result<Option<Finding>> {
    let newer_paths = repository.changed_paths(&revisions.base.commit, &tip.commit)?;
    let valid_paths: BTreeSet<RepoPath> = newer_paths
        .iter()
        .filter_map(|path| RepoPath::parse(path).ok())
        .collect();

    // A path that cannot be parsed might be an input.
    let has_invalid_path = valid_paths.len() != newer_paths.len();
    let may_change_inputs = has_invalid_path || is_touched(inputs, &valid_paths);
    if !may_change_inputs {
        return Ok(None);
    }

    let message = format!(
        "`{}` has newer commits than `{}`, in files that are deployed, and the clone is read-only: merging gives another result than shown",
        tip.name, revisions.head.name
    );
    Ok(Some(Finding::warn(ids::BASE_MOVED, message).hint(
        update_branch_hint(repository, &revisions.head, tip),
    )))
}

/// Returns the command that updates `branch`, if it is one of leeward's. `git merge` would conflict if
/// the base has opened another incident in the same root.
fn propose_again_hint(branch: &Base) -> Option<Hint> {
    let segments: Vec<&str> = branch.name.split('/').collect();
    let [.., "leeward", incident, "protect"] = segments[..] else {
        return None;
    };
    let command = SuggestedCommand::leeward(Subcommand::Propose).flag(Flag::INCIDENT, incident);
    Some(command.into())
}

fn update_branch_hint(repository: &Repository, head: &Base, tip: &Base) -> Hint {
    if let Some(hint) = propose_again_hint(head) {
        return hint;
    }

    let merge = SuggestedCommand::git("merge").operand(&tip.name);
    let is_head_checked_out = repository
        .head(None)
        .is_ok_and(|checked_out| checked_out.commit == head.commit);
    if is_head_checked_out {
        return merge.into();
    }

    let checkout = SuggestedCommand::git("checkout").operand(&head.name);
    Hint::RepositoryScript(format!("{checkout} && {merge}"))
}
