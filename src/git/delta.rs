//! Two trees → the paths where they differ, with what each holds there. Nothing but ids and modes is compared: no rename is
//! guessed, no attribute and no setting is read. Paths are bytes, as git has them.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use anyhow::Context as _;
use git2::Oid;

use super::fault::fault;
use super::open::Repository;
use super::revision::Commit;
use super::tree::Leaf;

/// A path as git has it.
pub(super) type Path = Vec<u8>;

/// What two trees hold at one path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Sides {
    /// What the first tree holds.
    pub(super) before: Option<Leaf>,
    /// What the second tree holds.
    pub(super) after: Option<Leaf>,
}

/// The paths where two trees differ; folders appear through the files below them.
pub(super) type Delta = BTreeMap<Path, Sides>;

impl Repository {
    /// Returns the paths that differ between the files of two commits, sorted.
    pub fn changed_paths(&self, before: &Commit, after: &Commit) -> anyhow::Result<Vec<String>> {
        let tree = |commit: &Commit| Ok::<_, anyhow::Error>(self.commit_of(commit.oid()?)?.tree_id());
        let delta = differing(&self.raw, Some(tree(before)?), Some(tree(after)?))?;
        Ok(delta.keys().map(|path| shown(path)).collect())
    }
}

/// Returns where two trees differ; `None` is the empty tree.
pub(super) fn differing(raw: &git2::Repository, before: Option<Oid>, after: Option<Oid>) -> anyhow::Result<Delta> {
    let mut delta = Delta::new();
    compare(raw, b"", (before, after), &mut delta).map_err(fault).context("failed to compare two trees")?;
    Ok(delta)
}

/// Adds where two versions of a folder differ; `prefix` leads into it. Opens no folder that both have: libgit2 lists the files
/// of all.
fn compare(
    raw: &git2::Repository,
    prefix: &[u8],
    (before, after): (Option<Oid>, Option<Oid>),
    delta: &mut Delta,
) -> Result<(), git2::Error> {
    let tree = |id: Option<Oid>| id.map(|id| raw.find_tree(id)).transpose();
    let before = tree(before)?;
    let after = tree(after)?;
    let mut old = before.iter().flat_map(git2::Tree::iter).peekable();
    let mut new = after.iter().flat_map(git2::Tree::iter).peekable();
    loop {
        let order = match (old.peek(), new.peek()) {
            (None, None) => return Ok(()),
            (Some(old), Some(new)) => old.cmp(new),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
        };
        let was = old.next_if(|_| order.is_le());
        let is = new.next_if(|_| order.is_ge());
        let before = was.as_ref().map(Leaf::of);
        let after = is.as_ref().map(Leaf::of);
        let Some(entry) = was.or(is).filter(|_| before != after) else { continue };
        let path = [prefix, entry.name_bytes()].concat();
        if Leaf::of(&entry).is_folder() {
            compare(raw, &[&path, &b"/"[..]].concat(), (before.map(|leaf| leaf.id), after.map(|leaf| leaf.id)), delta)?;
        } else {
            // A file that becomes a folder is two entries of one name, of which the folder is none here.
            delta.insert(path, Sides { before, after });
        }
    }
}

pub(super) fn shown(path: &[u8]) -> String {
    String::from_utf8_lossy(path).into_owned()
}

/// Returns whether one of two paths is the other, or a folder above it.
pub(super) fn overlap(one: &[u8], other: &[u8]) -> bool {
    let (short, long) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    long.strip_prefix(short).is_some_and(|rest| rest.is_empty() || rest.starts_with(b"/"))
}
