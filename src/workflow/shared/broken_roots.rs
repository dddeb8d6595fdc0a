//! The advice for a root that does not build.

use leeward_adapters::errors::to_failure;
use leeward_core::failure::Failure;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Hint, Subcommand, SuggestedCommand};

use crate::state::RepositoryOptions;

/// Reports that the clusters of a root could not be read. Unless the error has its own fix, the hint
/// shows the build.
pub(crate) fn unbuildable_root_warning(
    root: &RepoPath,
    error: &anyhow::Error,
    repository: &RepositoryOptions,
) -> Finding {
    let Failure { message, hint, .. } = to_failure(error);
    Finding::warn(ids::ROOT_UNBUILDABLE, message).hint(build_hint(
        &root.to_string(),
        hint,
        repository,
    ))
}

/// Returns `hint` if it works with any command, or else the command that builds `root`.
pub(crate) fn build_hint(root: &str, hint: Option<Hint>, repository: &RepositoryOptions) -> Hint {
    let build = SuggestedCommand::leeward(Subcommand::Build).operand(root);
    hint.filter(|hint| !matches!(hint, Hint::Flags(_)))
        .unwrap_or_else(|| repository.apply_to(build).into())
}
