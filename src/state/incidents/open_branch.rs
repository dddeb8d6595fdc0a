//! The facts about an unmerged branch that the records of all its clusters share. Each is read
//! from Git at most once.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use leeward_adapters::git::{Commit, Repository};
use leeward_core::model::path::RepoPath;

pub(super) struct OpenBranch<'a> {
    repository: &'a Repository,
    base: &'a Commit,
    name: &'a str,
    pub(super) tip: &'a Commit,
    revision: OnceCell<String>,
    merge_base: OnceCell<Option<Commit>>,
    /// The paths that differ between the base and the tip, sorted.
    changed_paths: OnceCell<Vec<String>>,
    /// Whether the branch contains a commit, by the id of that commit.
    ancestors: RefCell<BTreeMap<String, bool>>,
}

impl<'a> OpenBranch<'a> {
    pub(super) fn new(
        repository: &'a Repository,
        base: &'a Commit,
        name: &'a str,
        tip: &'a Commit,
    ) -> Self {
        Self {
            repository,
            base,
            name,
            tip,
            revision: OnceCell::new(),
            merge_base: OnceCell::new(),
            changed_paths: OnceCell::new(),
            ancestors: RefCell::default(),
        }
    }

    /// Returns the name to pass to Git. It starts with the remote if there is no local branch.
    pub(super) fn revision(&self) -> anyhow::Result<&String> {
        get_or_try_init(&self.revision, || {
            self.repository.branch_name_at(self.name, self.tip)
        })
    }

    pub(super) fn merge_base(&self) -> anyhow::Result<Option<&Commit>> {
        let merge_base = get_or_try_init(&self.merge_base, || {
            self.repository.merge_base(self.tip, self.base)
        })?;
        Ok(merge_base.as_ref())
    }

    /// Returns whether a file in `folder` differs from the base.
    pub(super) fn changes_folder(&self, folder: &RepoPath) -> anyhow::Result<bool> {
        let paths = get_or_try_init(&self.changed_paths, || {
            self.repository.changed_paths(self.base, self.tip)
        })?;
        let prefix = match folder.as_str() {
            "" => String::new(),
            folder => format!("{folder}/"),
        };

        let first = paths.get(paths.partition_point(|path| *path < prefix));
        Ok(first.is_some_and(|path| path.starts_with(&prefix)))
    }

    pub(super) fn contains(&self, commit: &Commit) -> anyhow::Result<bool> {
        let mut ancestors = self.ancestors.borrow_mut();
        if let Some(is_ancestor) = ancestors.get(&commit.id) {
            return Ok(*is_ancestor);
        }

        let is_ancestor = self.repository.is_ancestor(commit, self.tip)?;
        ancestors.insert(commit.id.clone(), is_ancestor);
        Ok(is_ancestor)
    }
}

/// Stands in for `OnceCell::get_or_try_init`, which is unstable.
fn get_or_try_init<T>(
    cell: &OnceCell<T>,
    init: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<&T> {
    if let Some(value) = cell.get() {
        return Ok(value);
    }
    let value = init()?;
    Ok(cell.get_or_init(|| value))
}
