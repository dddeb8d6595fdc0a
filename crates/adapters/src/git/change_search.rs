//! Finds the commit that merged a change into the base branch, or the one that removed it again.
//!
//! The *change* is what leeward proposed for an incident. An *edit* is any modification of a file.
//!
//! The search follows the content of one file along the first-parent history, so it works the same
//! for merge commits, squashes and rebases. The boundary of a shallow clone is never reported as
//! the origin of a change. If the file's folder was moved, the search continues at the old path.

use std::cell::RefMut;

use anyhow::Context as _;
use git2::Oid;
use jiff::Timestamp;

use super::change_status::{ChangeStatus, DeletedFile};
use super::commit_info::{Commit, CommitInfo};
use super::diff::{self, diff_trees, path_text};
use super::error::git_error;
use super::history_cache::{FirstParentHistory, Transition};
use super::open::Repository;
use super::trailers::belongs_to_incident;
use super::tree_item::{LINK, SUBMODULE};

/// The number of commits to search for a change.
const MAX_SEARCH_DEPTH: usize = 20_000;
/// The number of commits to search for deleted files.
const MAX_DELETION_SEARCH_DEPTH: usize = 2_000;

impl Repository {
    /// Finds out whether and how a change reached `base`.
    ///
    /// `contains_change` tests one version of `file`. `incident` identifies leeward's commit inside
    /// a merge.
    pub fn change_status(
        &self,
        base: &Commit,
        file: &str,
        incident: &str,
        contains_change: &dyn Fn(&[u8]) -> bool,
    ) -> anyhow::Result<ChangeStatus> {
        let history = &mut *self.cached_history(base)?;
        let is_present = self.commit_has_change(history.commits[0], file, contains_change)?;

        // Visit the commits that edited `file`, newest first, until one of them added or removed
        // the change.
        let mut file = file.to_owned();
        let mut start = 0;
        while let Some(position) = self.find_edit(history, &file, start)? {
            start = position + 1;
            file = history.moved_from(position, &file).unwrap_or(file);

            let commit = history.commits[position];
            let parent = history.commits[position + 1];
            let was_present_before = self.commit_has_change(parent, &file, contains_change)?;
            let is_unrelated_edit = was_present_before == is_present;
            if is_unrelated_edit {
                continue;
            }

            // One commit can cover a thousand clusters, so its long message is parsed only once.
            let transition = Transition {
                commit,
                adds_change: is_present,
                incident: incident.to_owned(),
            };
            if let Some(status) = history.statuses.get(&transition) {
                return Ok(status.clone());
            }

            let status = self.describe_transition(&transition, parent)?;
            history.statuses.insert(transition, status.clone());
            return Ok(status);
        }

        self.describe_unchanged(is_present, &history.commits)
    }

    /// Returns `file`, followed by the paths that it had before its folder was moved.
    pub fn paths_of(&self, base: &Commit, file: &str) -> anyhow::Result<Vec<String>> {
        let history = &mut *self.cached_history(base)?;
        let mut paths = vec![file.to_owned()];
        let mut file = file.to_owned();
        let mut start = 0;
        while let Some(position) = self.find_edit(history, &file, start)? {
            start = position + 1;
            if let Some(old_path) = history.moved_from(position, &file) {
                paths.push(old_path.clone());
                file = old_path;
            } else if self
                .tree_of(history.commits[start])?
                .find_item(&file)?
                .is_none()
            {
                break;
            }
        }
        Ok(paths)
    }

    /// Returns whether the last edit of `file` moved it to another path.
    pub fn was_moved_away(&self, base: &Commit, file: &str) -> anyhow::Result<bool> {
        let history = &mut *self.cached_history(base)?;
        let last_edit = self.find_edit(history, file, 0)?;
        let moves = last_edit.and_then(|position| history.moves.get(&position));
        Ok(moves.is_some_and(|moves| moves.values().any(|old_path| old_path == file.as_bytes())))
    }

    /// Returns the index of the newest commit from `start` on that edited `file`. Older history is
    /// loaded only when the cached commits run out.
    fn find_edit(
        &self,
        history: &mut FirstParentHistory,
        file: &str,
        start: usize,
    ) -> anyhow::Result<Option<usize>> {
        loop {
            let edits = history.edits_by_file.get(file.as_bytes());
            let edit = edits
                .and_then(|edits| edits.get(edits.partition_point(|position| *position < start)))
                .copied();
            if edit.is_some() || !self.extend_history(history)? {
                return Ok(edit);
            }
        }
    }

    /// Returns the cached history, after resetting it if it belongs to another base.
    fn cached_history(&self, base: &Commit) -> anyhow::Result<RefMut<'_, FirstParentHistory>> {
        let mut history = self.history_cache.borrow_mut();
        let base = base.oid()?;
        if history.commits.first() != Some(&base) {
            *history = FirstParentHistory {
                commits: vec![base],
                ..FirstParentHistory::default()
            };
        }
        Ok(history)
    }

    /// Adds the next older commit. Returns `false` at the end of the history or at the search
    /// limit.
    fn extend_history(&self, history: &mut FirstParentHistory) -> anyhow::Result<bool> {
        let position = history.commits.len() - 1;
        let oldest = history.commits[position];
        let Some(parent) = self.first_parent(oldest)? else {
            return Ok(false);
        };
        if position >= MAX_SEARCH_DEPTH {
            return Ok(false);
        }

        let before = self.commit_info(parent)?.tree_id;
        let after = self.commit_info(oldest)?.tree_id;
        let changes = diff_trees(&self.raw, Some(before), Some(after))?;
        history.moves.insert(position, diff::find_moves(&changes));
        for path in changes.into_keys() {
            history
                .edits_by_file
                .entry(path)
                .or_default()
                .push(position);
        }

        history.commits.push(parent);
        Ok(true)
    }

    /// Returns whether a commit has leeward's trailer for `incident`.
    pub fn is_incident_commit(&self, commit: &Commit, incident: &str) -> anyhow::Result<bool> {
        Ok(self
            .commit_info(commit.oid()?)?
            .belongs_to_incident(incident))
    }

    /// Returns whether a cleanup or a failback of leeward deleted `file`. `removal` is the commit
    /// of the base that deleted it, which may be a merge.
    pub fn is_deleted_by_final_stage(&self, removal: &Commit, file: &str) -> anyhow::Result<bool> {
        let removal = self.commit_info(removal.oid()?)?;
        let Some(mut commit) = self.available_parent(&removal, 1) else {
            return Ok(removal.is_final_stage);
        };

        // The merged branch can have other commits, so find the one that deleted the file.
        for _ in 0..MAX_DELETION_SEARCH_DEPTH {
            let Some(parent) = self.first_parent(commit)? else {
                break;
            };
            if self.tree_of(parent)?.find_item(file)?.is_some() {
                return Ok(self.commit_info(commit)?.is_final_stage);
            }
            commit = parent;
        }

        Ok(false)
    }

    /// Returns whether a file differs between a commit and its first parent.
    pub fn is_changed_by(&self, commit: &Commit, file: &str) -> anyhow::Result<bool> {
        let entry_at = |id: Oid| anyhow::Ok(self.tree_of(id)?.find_item(file)?);
        let before = match self.first_parent(commit.oid()?)? {
            Some(parent) => entry_at(parent)?,
            None => None,
        };
        Ok(before != entry_at(commit.oid()?)?)
    }

    /// Returns the result for a change that is in all of the searched commits, or in none.
    fn describe_unchanged(
        &self,
        is_present: bool,
        history: &[Oid],
    ) -> anyhow::Result<ChangeStatus> {
        if !is_present {
            return Ok(ChangeStatus::NeverMerged);
        }

        // The oldest commit made the change only if it really is the start of the history.
        let is_complete = !self.is_shallow() && history.len() <= MAX_SEARCH_DEPTH;
        let commit = match history.last() {
            Some(root) if is_complete => Some(self.commit_info(*root)?.commit.clone()),
            _ => None,
        };
        Ok(ChangeStatus::Merged {
            commit,
            merge: None,
        })
    }

    /// Returns the status that results from a transition. `parent` is its commit's first parent.
    fn describe_transition(
        &self,
        transition: &Transition,
        parent: Oid,
    ) -> anyhow::Result<ChangeStatus> {
        let commit = self.read_commit(transition.commit)?;
        if !transition.adds_change {
            return Ok(ChangeStatus::Reverted(Commit::from_raw(&commit)));
        }

        if commit.parent_count() < 2 {
            return Ok(ChangeStatus::Merged {
                commit: Some(Commit::from_raw(&commit)),
                merge: None,
            });
        }

        let merge = Some(Commit::from_raw(&commit));
        for candidate in self.walk_commits(transition.commit, &[parent])? {
            let candidate = candidate?;
            if belongs_to_incident(&candidate, &transition.incident) {
                return Ok(ChangeStatus::Merged {
                    commit: Some(Commit::from_raw(&candidate)),
                    merge,
                });
            }
        }

        Ok(ChangeStatus::Merged {
            commit: None,
            merge,
        })
    }

    /// Returns the files called `name` that were deleted from subfolders of the base since `since`,
    /// newest first.
    pub fn deleted_files(
        &self,
        base: &Commit,
        name: &str,
        since: Timestamp,
    ) -> anyhow::Result<Vec<DeletedFile>> {
        let mut deleted_files = Vec::new();
        let mut current = base.oid()?;
        for _ in 0..MAX_DELETION_SEARCH_DEPTH {
            let commit = self.read_commit(current)?;
            let Some(parent) = self.first_parent(current)? else {
                break;
            };
            if commit.time().seconds() < since.as_second() {
                break;
            }

            let before = self.read_commit(parent)?.tree_id();
            for (path, change) in diff_trees(&self.raw, Some(before), Some(commit.tree_id()))? {
                let path = path_text(&path);
                let (Some(deleted), None) = (change.before, change.after) else {
                    continue;
                };

                if !path.ends_with(&format!("/{name}")) || [LINK, SUBMODULE].contains(&deleted.mode)
                {
                    continue;
                }

                let blob = self.raw.find_blob(deleted.id).map_err(git_error);
                let bytes = blob
                    .with_context(|| format!("failed to read `{path}` of commit `{parent}`"))?
                    .content()
                    .to_vec();
                deleted_files.push(DeletedFile {
                    commit: Commit::from_raw(&commit),
                    path,
                    bytes,
                });
            }

            current = parent;
        }

        Ok(deleted_files)
    }

    fn commit_has_change(
        &self,
        id: Oid,
        file: &str,
        contains_change: &dyn Fn(&[u8]) -> bool,
    ) -> anyhow::Result<bool> {
        let context = || format!("failed to read `{file}` of commit `{id}`");
        let tree = self.tree_of(id)?;
        let Some(item) = tree.find_own_item(file).with_context(context)? else {
            return Ok(false);
        };

        let blob = tree.read_blob(item.id, file).with_context(context)?;
        Ok(contains_change(&blob))
    }

    /// Returns the first parent of a commit, or `None` at the start of the available history.
    fn first_parent(&self, id: Oid) -> anyhow::Result<Option<Oid>> {
        Ok(self.available_parent(&*self.commit_info(id)?, 0))
    }

    /// Returns a parent of a commit. The oldest commit of a shallow clone names parents that were
    /// not fetched, which do not count.
    fn available_parent(&self, commit: &CommitInfo, index: usize) -> Option<Oid> {
        let parent = commit.parent_ids.get(index).copied();
        parent.filter(|parent| self.commit_info(*parent).is_ok())
    }

    /// Returns the newest commit of leeward for an incident in the history of a base.
    pub fn latest_incident_commit(
        &self,
        base: &Commit,
        incident: &str,
    ) -> anyhow::Result<Option<Commit>> {
        let mut history = self.cached_history(base)?;
        if let Some(latest) = history.latest_commits.get(incident) {
            return Ok(latest.clone());
        }

        let mut latest = None;
        for commit in self.walk_commits(base.oid()?, &[])?.take(MAX_SEARCH_DEPTH) {
            let commit = commit?;
            if belongs_to_incident(&commit, incident) {
                latest = Some(Commit::from_raw(&commit));
                break;
            }
        }

        history
            .latest_commits
            .insert(incident.to_owned(), latest.clone());
        Ok(latest)
    }

    /// Returns the commit with this id, or `None` if the id is invalid or unknown.
    pub fn commit_by_id(&self, id: &str) -> Option<Commit> {
        let commit = self.raw.find_commit(Oid::from_str(id).ok()?).ok()?;
        Some(Commit::from_raw(&commit))
    }
}
