//! A revision, as every report names it that compares two.

use serde::Serialize;

/// A revision: the base of a plan, either side of a preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BaseLine {
    pub name: String,
    pub commit: String,
}

/// Returns the id of a commit as people read it.
pub(super) fn short(commit: &str) -> &str {
    commit.get(..7).unwrap_or(commit)
}
