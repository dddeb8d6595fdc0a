//! Git revisions in reports.

use serde::Serialize;

/// The base of a plan, or one side of a preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
// RENAME: RevisionLine
pub struct BaseLine {
    pub name: String,
    pub commit: String,
}

// RENAME: abbreviate_commit
pub(super) fn short(commit: &str) -> &str {
    commit.get(..7).unwrap_or(commit)
}
