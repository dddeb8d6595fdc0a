//! The `merged` check: is the proposed change in the base branch?
//!
//! The state comes from the branch's content, so squash and rebase merges count and a reverted
//! change does not.

use super::verdict::{Check, CheckName};
use crate::suggestion::{Hint, SuggestedCommand};

/// The state of a proposal (a commit that leeward made for a pull request) in Git. All commit
/// ids are abbreviated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProposalMerge {
    /// The branch that the proposal is merged into.
    pub base: String,
    /// The branch that leeward created for the proposal.
    pub branch: String,
    pub state: MergedState,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergedState {
    /// The change is in the base branch and takes effect.
    Active {
        /// The proposal's commit, if the clone has it.
        commit: Option<String>,
        /// The merge commit, if there is one.
        merge: Option<String>,
    },
    /// The files are in the base branch, but no kustomization includes them.
    Inactive {
        /// The kustomization that should include them.
        kustomization: String,
        /// The command that proposes the change again.
        repair: Hint,
    },
    /// The files are in the base branch, but the build does not have the change.
    WithoutEffect {
        /// The folder of these files.
        folder: String,
        /// How the build differs from the incident's record.
        reason: String,
    },
    /// The change was merged and later removed.
    Reverted {
        /// The commit that removed it.
        by: String,
        /// The subject of that commit.
        summary: String,
    },
    /// The proposal is not merged yet.
    Open {
        /// The tip of the branch.
        tip: String,
    },
    /// A shallow clone does not have enough history to tell.
    ShallowHistory,
}

pub fn check_merged(proposal: &ProposalMerge) -> Check {
    let ProposalMerge {
        base,
        branch,
        state,
    } = proposal;
    match state {
        MergedState::Active { commit, merge } => {
            let message = match (commit, merge) {
                (Some(commit), Some(merge)) => format!("{commit} is in {base} (merge {merge})"),
                (Some(commit), None) => format!("it is in {base} since {commit}"),
                (None, Some(merge)) => format!("it is in {base} since merge {merge}"),
                (None, None) => {
                    format!("it is in {base}; this clone does not have the commit that merged it")
                }
            };
            Check::passed(CheckName::Merged, message)
        }
        MergedState::Inactive {
            kustomization,
            repair,
        } => {
            let message =
                format!("its files are in {base}, but `{kustomization}` no longer includes them");
            Check::failed(CheckName::Merged, message).hint(repair)
        }
        MergedState::WithoutEffect { folder, reason } => {
            let message = format!("its files are in {base}, but {reason}");
            Check::failed(CheckName::Merged, message).hint(
                SuggestedCommand::git("log")
                    .switch("-p")
                    .switch("--")
                    .operand(folder),
            )
        }
        MergedState::Reverted { by, summary } => {
            let message = format!("it was in {base}, but {by} `{summary}` removed it");
            Check::failed(CheckName::Merged, message)
                .hint(SuggestedCommand::git("show").operand(by))
        }
        MergedState::Open { tip } => {
            let message = format!("{tip} of `{branch}` is not in {base}, as of the last fetch");
            Check::waiting(CheckName::Merged, message)
                .hint("merge its pull request, then: git fetch")
        }
        MergedState::ShallowHistory => Check::cannot_tell(
            CheckName::Merged,
            format!("this clone does not have enough history of {base} to find it"),
        )
        .hint(SuggestedCommand::git("fetch").switch("--unshallow")),
    }
}
