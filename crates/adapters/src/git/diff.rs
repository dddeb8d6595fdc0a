//! Compares two Git trees by object id and mode, without rename detection, attributes or
//! configuration.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use anyhow::Context as _;
use git2::Oid;

use super::error::git_error;
use super::tree_item::TreeItem;

/// A path in a Git tree, which need not be UTF-8.
pub(super) type TreePath = Vec<u8>;

/// The entries of two trees at one path. `None` means that the path does not exist.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct EntryChange {
    pub(super) before: Option<TreeItem>,
    pub(super) after: Option<TreeItem>,
}

/// The files that differ between two trees. Folders are not listed themselves.
pub(super) type TreeDiff = BTreeMap<TreePath, EntryChange>;

/// The old paths of moved files, by their new paths.
pub(super) type Moves = BTreeMap<TreePath, TreePath>;

/// Compares two trees. `None` stands for the empty tree.
pub(super) fn diff_trees(
    raw: &git2::Repository,
    before: Option<Oid>,
    after: Option<Oid>,
) -> anyhow::Result<TreeDiff> {
    let mut diff = TreeDiff::new();
    compare_folders(raw, b"", before, after, &mut diff)
        .map_err(git_error)
        .context("failed to compare two trees")?;
    Ok(diff)
}

/// Finds the files that were moved as part of a folder: their content, their name and the name of
/// their folder are unchanged.
pub(super) fn find_moves(diff: &TreeDiff) -> Moves {
    fn identity(path: &[u8], content: Oid) -> (Oid, Vec<&[u8]>) {
        (content, path.rsplit(|byte| *byte == b'/').take(2).collect())
    }

    let mut deleted = BTreeMap::new();
    for (path, change) in diff {
        if let (Some(before), None) = (&change.before, &change.after) {
            deleted.insert(identity(path, before.id), path);
        }
    }

    let mut moves = Moves::new();
    for (path, change) in diff {
        if let (None, Some(after)) = (&change.before, &change.after)
            && let Some(&old_path) = deleted.get(&identity(path, after.id))
        {
            moves.insert(path.clone(), old_path.clone());
        }
    }
    moves
}

/// Adds the differences between two versions of the folder `prefix` to `diff`.
///
/// Unlike the diff of libgit2, this does not open unchanged subfolders.
fn compare_folders(
    raw: &git2::Repository,
    prefix: &[u8],
    before: Option<Oid>,
    after: Option<Oid>,
    diff: &mut TreeDiff,
) -> Result<(), git2::Error> {
    let tree = |id: Option<Oid>| id.map(|id| raw.find_tree(id)).transpose();
    let before = tree(before)?;
    let after = tree(after)?;
    let mut old = before.iter().flat_map(git2::Tree::iter).peekable();
    let mut new = after.iter().flat_map(git2::Tree::iter).peekable();

    // Both trees are sorted, so they can be walked side by side.
    loop {
        let order = match (old.peek(), new.peek()) {
            (None, None) => return Ok(()),
            (Some(old), Some(new)) => old.cmp(new),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
        };
        // Take the entry that sorts first, or both if they have the same name.
        let (old_entry, new_entry) = match order {
            Ordering::Less => (old.next(), None),
            Ordering::Equal => (old.next(), new.next()),
            Ordering::Greater => (None, new.next()),
        };
        let before = old_entry.as_ref().map(TreeItem::from_entry);
        let after = new_entry.as_ref().map(TreeItem::from_entry);
        if before == after {
            continue;
        }
        let Some(entry) = old_entry.or(new_entry) else {
            continue;
        };

        let path = [prefix, entry.name_bytes()].concat();
        if TreeItem::from_entry(&entry).is_folder() {
            let prefix = [&path, &b"/"[..]].concat();
            compare_folders(
                raw,
                &prefix,
                before.map(|item| item.id),
                after.map(|item| item.id),
                diff,
            )?;
        } else {
            // Git sorts a file and a folder of the same name apart, so neither side is a folder
            // here.
            diff.insert(path, EntryChange { before, after });
        }
    }
}

pub(super) fn path_text(path: &[u8]) -> String {
    String::from_utf8_lossy(path).into_owned()
}

/// Returns whether the paths are equal or one is inside the other.
pub(super) fn paths_overlap(first: &[u8], second: &[u8]) -> bool {
    let (short, long) = if first.len() <= second.len() {
        (first, second)
    } else {
        (second, first)
    };
    long.strip_prefix(short)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(b"/"))
}
