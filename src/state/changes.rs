//! Pending changes to the files of the base. They stay in memory until a workflow commits them.

use std::collections::BTreeMap;

use anyhow::Context as _;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Files, Patched};

/// The new content of each changed file, or `None` for a deleted one.
pub(crate) type FileChanges = BTreeMap<RepoPath, Option<Vec<u8>>>;

/// Reads a file with `changes` applied.
pub(crate) fn read_with_changes(
    files: &dyn Files,
    path: &RepoPath,
    changes: &FileChanges,
) -> anyhow::Result<Vec<u8>> {
    match changes.get(path) {
        Some(new) => new.clone().with_context(|| format!("`{path}` is removed")),
        None => Ok(files.read(path.as_str())?.to_vec()),
    }
}

/// Returns a view of `files` with `changes` applied.
pub(crate) fn with_changes<'a>(files: &'a dyn Files, changes: &FileChanges) -> Patched<'a> {
    let changes = changes
        .iter()
        .map(|(path, bytes)| (path.as_str().to_owned(), bytes.clone()))
        .collect();
    Patched {
        base: files,
        changes,
    }
}
