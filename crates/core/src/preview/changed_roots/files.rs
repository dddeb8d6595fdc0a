//! Matches the files that a change modifies with the *inputs* of roots (deployed folders): the
//! files and folders that their builds read.

use std::collections::BTreeSet;

use crate::model::config;
use crate::model::finding::{Finding, ids};
use crate::model::name::and_more;
use crate::model::path::RepoPath;

/// Returns the valid paths, and a warning that lists the others.
pub fn parse_paths(paths: &[String]) -> (BTreeSet<RepoPath>, Option<Finding>) {
    let mut valid = BTreeSet::new();
    let mut invalid = Vec::new();
    for path in paths {
        if let Ok(parsed) = RepoPath::parse(path) {
            valid.insert(parsed);
        } else {
            invalid.push(format!("`{}`", path.escape_debug()));
        }
    }

    if invalid.is_empty() {
        return (valid, None);
    }

    let message = format!(
        "leeward does not follow changed files with these names: {}",
        invalid.join(", ")
    );
    (valid, Some(Finding::warn(ids::PATHS_ODD, message)))
}

/// Returns whether any of the changed `paths` is an input, or is inside a folder that is an input.
pub fn is_touched(inputs: &BTreeSet<RepoPath>, paths: &BTreeSet<RepoPath>) -> bool {
    // Paths with a common prefix are adjacent in the sorted set. The prefix `apps` also matches
    // `apps-old/x`, so `is_in` makes the exact check.
    let contains_changed_path = |input: &RepoPath| {
        paths
            .range(input.clone()..)
            .take_while(|path| path.as_str().starts_with(input.as_str()))
            .any(|path| path.is_in(input))
    };
    inputs.iter().any(contains_changed_path)
}

/// Returns whether `path` or one of its parent folders is an input.
fn is_input(path: &RepoPath, inputs: &BTreeSet<RepoPath>) -> bool {
    let top = RepoPath::default();
    let mut folders = std::iter::successors(Some(path.clone()), |folder| {
        (*folder != top).then(|| folder.parent())
    });
    folders.any(|folder| inputs.contains(&folder))
}

/// Returns the changed files that no root reads, apart from leeward's own.
pub fn list_unread_files<'a>(
    paths: &'a BTreeSet<RepoPath>,
    inputs: &BTreeSet<RepoPath>,
) -> Vec<&'a RepoPath> {
    // If leeward edits a values file in place, the overlay has a `values-edit.yaml`. The
    // `backup-patch.yaml` beside it only records the change, so no root reads it.
    let is_in_place_patch = |path: &RepoPath| {
        let record = path
            .as_str()
            .replace("/backup-patch.yaml", "/values-edit.yaml");
        path.name() == "backup-patch.yaml"
            && RepoPath::parse(&record).is_ok_and(|record| paths.contains(&record))
    };
    let is_leeward_file = |path: &RepoPath| {
        ["incident.yaml", "values-edit.yaml"].contains(&path.name())
            || is_in_place_patch(path)
            || config::CONFIG_FILE_NAMES.contains(&path.as_str())
    };
    paths
        .iter()
        .filter(|path| !is_input(path, inputs) && !is_leeward_file(path))
        .collect()
}

/// Returns a note about the changed files that no root reads.
pub fn undeployed_files_note(
    paths: &BTreeSet<RepoPath>,
    inputs: &BTreeSet<RepoPath>,
) -> Option<Finding> {
    let undeployed = list_unread_files(paths, inputs);
    let first = undeployed.first()?;
    let more = and_more(undeployed.len() - 1);
    let message = format!(
        "changed files that nothing in this repository deploys are not previewed: `{first}`{more}"
    );

    Some(Finding::note(ids::FILES_UNDEPLOYED, message))
}
