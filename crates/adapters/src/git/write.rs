//! Writes changed files as blobs and trees, without updating any reference.
//!
//! Existing files keep their mode. Writing through a symbolic link, into a submodule or over a
//! folder is refused.

use std::collections::BTreeMap;

use anyhow::Context as _;
use git2::Oid;
use leeward_core::failure::refused;
use leeward_core::model::path::RepoPath;

use super::diff::TreePath;
use super::error::git_error;
use super::open::Repository;
use super::tree::Tree;
use super::tree_item::{FOLDER, LINK, NEW_FILE_MODE, SUBMODULE, TreeItem};

/// The new entry for each changed path, or `None` to delete it.
pub(super) type TreeChanges = BTreeMap<TreePath, Option<TreeItem>>;

impl Repository {
    /// Writes the content of `files` as blobs, and returns the changes to apply to `tree`.
    pub(super) fn write_blobs(
        &self,
        tree: &Tree<'_>,
        files: &BTreeMap<RepoPath, Option<Vec<u8>>>,
    ) -> anyhow::Result<TreeChanges> {
        let mut changes = TreeChanges::new();
        for (path, bytes) in files {
            let mode = writable_file_mode(tree, path.as_str())?;
            let item = match bytes {
                Some(bytes) => Some(TreeItem {
                    id: self.write_blob(path.as_str(), bytes)?,
                    mode: mode.unwrap_or(NEW_FILE_MODE),
                }),
                None => None,
            };
            changes.insert(path.as_str().as_bytes().to_vec(), item);
        }

        Ok(changes)
    }

    pub(super) fn write_blob(&self, path: &str, bytes: &[u8]) -> anyhow::Result<Oid> {
        self.raw
            .blob(bytes)
            .map_err(git_error)
            .with_context(|| format!("failed to write the object of `{path}`"))
    }

    /// Applies `changes` to the tree `top`, and returns the id of the new tree.
    pub(super) fn write_tree(&self, top: Oid, changes: &TreeChanges) -> anyhow::Result<Oid> {
        let borrowed = changes
            .iter()
            .map(|(path, item)| (path.as_slice(), *item))
            .collect();
        match write_folder(&self.raw, Some(top), &borrowed)
            .map_err(git_error)
            .context("failed to write the tree objects")?
        {
            Some(id) => Ok(id),
            // Git omits empty folders, but a commit needs a top-level tree even without files.
            None => self
                .raw
                .treebuilder(None)
                .and_then(|empty| empty.write())
                .map_err(git_error)
                .context("empty tree"),
        }
    }
}

/// Returns the mode of the file at `path`, or `None` if it does not exist yet.
///
/// # Errors
/// Refuses a path that is not a regular file, or has a parent that is not a folder.
pub(super) fn writable_file_mode(tree: &Tree<'_>, path: &str) -> anyhow::Result<Option<i32>> {
    for (end, _) in path.match_indices('/') {
        match tree.find_item(&path[..end])? {
            None => return Ok(None),
            Some(item) if item.is_folder() => {}
            Some(item) => {
                let message = format!(
                    "`{path}` would be written through the {} `{}`",
                    file_type_name(item),
                    &path[..end]
                );
                return Err(refused(message).into());
            }
        }
    }

    match tree.find_item(path)? {
        Some(item) if item.is_folder() || matches!(item.file_type(), LINK | SUBMODULE) => {
            Err(refused(format!(
                "`{path}` is a {}, but leeward writes only plain files",
                file_type_name(item)
            ))
            .into())
        }
        item => Ok(item.map(|item| item.mode)),
    }
}

/// Returns whether `path` is not a folder and all its existing parents are folders.
pub(super) fn can_hold_file(tree: &Tree<'_>, path: &str) -> anyhow::Result<bool> {
    for (end, _) in path.match_indices('/') {
        if tree
            .find_item(&path[..end])?
            .is_some_and(|item| !item.is_folder())
        {
            return Ok(false);
        }
    }
    Ok(tree.find_item(path)?.is_none_or(|item| !item.is_folder()))
}

fn file_type_name(item: TreeItem) -> &'static str {
    match item.file_type() {
        FOLDER => "folder",
        LINK => "symbolic link",
        SUBMODULE => "submodule",
        _ => "file",
    }
}

/// Applies `changes` to a folder recursively. Returns the id of the new tree, or `None` if it is
/// empty.
fn write_folder(
    raw: &git2::Repository,
    folder: Option<Oid>,
    changes: &BTreeMap<&[u8], Option<TreeItem>>,
) -> Result<Option<Oid>, git2::Error> {
    let tree = folder.map(|id| raw.find_tree(id)).transpose()?;
    let mut builder = raw.treebuilder(tree.as_ref())?;
    let mut by_subfolder: BTreeMap<&[u8], BTreeMap<&[u8], Option<TreeItem>>> = BTreeMap::new();
    for (path, item) in changes {
        match path.iter().position(|byte| *byte == b'/') {
            Some(end) => {
                by_subfolder
                    .entry(&path[..end])
                    .or_default()
                    .insert(&path[end + 1..], *item);
            }
            None => set_entry(&mut builder, path, *item)?,
        }
    }

    for (name, subfolder_changes) in by_subfolder {
        let old = builder
            .get(name)?
            .map(|entry| TreeItem::from_entry(&entry))
            .filter(|item| item.is_folder());
        let new = write_folder(raw, old.map(|item| item.id), &subfolder_changes)?;
        // If `name` is a folder neither before nor after, it may be a file, which has to stay.
        if new.is_some() || old.is_some() {
            set_entry(
                &mut builder,
                name,
                new.map(|id| TreeItem { id, mode: FOLDER }),
            )?;
        }
    }

    if builder.is_empty() {
        Ok(None)
    } else {
        builder.write().map(Some)
    }
}

/// Sets the entry `name`, or removes it if `entry` is `None`.
fn set_entry(
    builder: &mut git2::TreeBuilder<'_>,
    name: &[u8],
    entry: Option<TreeItem>,
) -> Result<(), git2::Error> {
    match entry {
        Some(entry) => builder.insert(name, entry.id, entry.mode).map(drop),
        None if builder.get(name)?.is_some() => builder.remove(name),
        None => Ok(()),
    }
}
