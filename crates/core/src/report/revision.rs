//! Git revisions in reports.

use serde::Serialize;

/// The base of a plan, or one side of a preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NamedCommit {
    pub name: String,
    pub commit: String,
}

pub(super) fn abbreviate_commit(commit: &str) -> &str {
    commit.get(..7).unwrap_or(commit)
}
