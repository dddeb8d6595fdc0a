//! Hints that several Git errors share.

use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

pub(super) fn choose_base() -> Hint {
    Hint::flag(Flag::BASE, placeholder("REV"))
}

pub(super) fn choose_target_branch() -> Hint {
    Hint::flag(Flag::PUSH_TO, placeholder("BRANCH"))
}

pub(super) fn fetch_full_history() -> Hint {
    SuggestedCommand::git("fetch").switch("--unshallow").into()
}

/// Suggests renaming a local branch, which frees its name and keeps its commits.
pub(super) fn rename_branch(branch: &str) -> Hint {
    SuggestedCommand::git("branch")
        .switch("-m")
        .operand(branch)
        .operand(kept_branch_name(branch))
        .into()
}

/// Returns the suggested new name for a branch whose commits have to be kept.
pub(super) fn kept_branch_name(branch: &str) -> String {
    format!("kept-{}", branch.replace('/', "-"))
}

/// Returns `git config --global`, to which the caller adds a key and a value.
pub(super) fn global_config() -> SuggestedCommand {
    SuggestedCommand::program("git")
        .operand("config")
        .switch("--global")
}
