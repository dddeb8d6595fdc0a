//! Resolves the two revisions that a preview compares.

use super::PreviewRequest;
use crate::failure::{Failure, refused};
use crate::git::{Base, Repository};
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

pub(super) struct Revisions {
    /// The state before the change, usually the merge base of both branches.
    pub(super) base: Base,
    /// The state after the change.
    pub(super) head: Base,
    /// The tip of the base branch, if it has commits after the merge base.
    pub(super) newer_base: Option<Base>,
}

/// Resolves the head revision and its merge base with the base branch.
///
/// # Errors
/// Fails if a revision is missing. Without an explicit base, also fails if there is nothing to
/// merge.
pub(super) fn resolve_revisions(
    repository: &Repository,
    request: &PreviewRequest,
) -> anyhow::Result<Revisions> {
    let head = repository.head(request.head.as_deref())?;
    let base_tip = repository.base(request.repository.base.as_deref())?;
    let merge_base = repository.merge_base(&base_tip.commit, &head.commit)?;
    // The histories are unrelated, or the base already contains the head.
    let has_nothing_to_merge = merge_base
        .as_ref()
        .is_none_or(|commit| *commit == head.commit);
    if request.repository.base.is_some() && has_nothing_to_merge {
        // Nothing can be merged into the base that the user chose, so compare the revisions
        // directly.
        return Ok(Revisions {
            base: base_tip,
            head,
            newer_base: None,
        });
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
        return Err(refused(message)
            .hint(Hint::flag(Flag::HEAD, placeholder("BRANCH")))
            .into());
    }

    let newer_base = (base_tip.commit != merge_base).then(|| base_tip.clone());
    Ok(Revisions {
        base: Base {
            commit: merge_base,
            name: base_tip.name,
        },
        head,
        newer_base,
    })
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
