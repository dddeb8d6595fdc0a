//! A cache of the first-parent history of a base, and of the results of searches in it.

use std::collections::HashMap;

use git2::Oid;

use super::change_status::ChangeStatus;
use super::commit_info::Commit;
use super::diff::{self, path_text};

/// A cache of the first-parent history of a base. It grows on demand and is shared by the searches
/// for all files.
#[derive(Default)]
pub(super) struct FirstParentHistory {
    /// The commits, the newest first.
    pub(super) commits: Vec<Oid>,
    /// For each file, the indexes in `commits` of the commits that edited it.
    pub(super) edits_by_file: HashMap<diff::TreePath, Vec<usize>>,
    /// The files that a commit moved, by its index in `commits`.
    pub(super) moves: HashMap<usize, diff::Moves>,
    /// Earlier results of `describe_transition`.
    pub(super) statuses: HashMap<Transition, ChangeStatus>,
    /// Earlier results of `latest_incident_commit`, by incident.
    pub(super) latest_commits: HashMap<String, Option<Commit>>,
}

impl FirstParentHistory {
    /// Returns the path from which the commit at `position` moved `file`.
    pub(super) fn moved_from(&self, position: usize, file: &str) -> Option<String> {
        let old_path = self.moves.get(&position)?.get(file.as_bytes())?;
        Some(path_text(old_path))
    }
}

/// A commit that added or removed the change of an incident.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Transition {
    pub(super) commit: Oid,
    pub(super) adds_change: bool,
    pub(super) incident: String,
}
