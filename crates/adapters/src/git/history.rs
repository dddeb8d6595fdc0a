//! Answers ancestry questions, and separates leeward's commits on a proposal branch from those of
//! users.
//!
//! A commit is leeward's if it has the incident trailer and was not amended. A clean merge counts
//! as changing nothing, so a user can merge the base into the branch without that being an edit of
//! leeward's files.

use std::collections::BTreeSet;

use anyhow::Context as _;
use git2::{ErrorCode, Oid, Sort};
use jiff::Timestamp;

use super::commit_info::Commit;
use super::diff::{TreePath, diff_trees, path_text};
use super::error::git_error;
use super::open::Repository;
use super::three_way::FileMerge;
use super::trailers::{BASE_TRAILER, belongs_to_incident, is_unmodified_leeward_commit};
use super::tree::Tree;

pub(super) struct UserCommit {
    pub(super) commit: Commit,
    pub(super) changed_paths: BTreeSet<TreePath>,
}

/// A summary of the commits that are on a branch but not in its base.
pub(super) struct BranchHistory {
    /// The newest commit with the incident trailer, even if a user amended it.
    pub(super) last_with_trailer: Option<Oid>,
    /// The newest commit of leeward that was not amended.
    pub(super) last_generated: Option<Oid>,
    /// The commits of users, newest first.
    pub(super) user_commits: Vec<UserCommit>,
    /// The paths that leeward touched.
    pub(super) generated_paths: BTreeSet<TreePath>,
    /// Whether a commit has no parent, because it is a root commit or the boundary of a shallow
    /// clone.
    pub(super) has_parentless_commit: bool,
}

impl BranchHistory {
    /// Returns each path that a user changed, with the commit that changed it.
    pub(super) fn user_edits(&self) -> impl Iterator<Item = (&Commit, &TreePath)> {
        self.user_commits.iter().flat_map(|user_commit| {
            let paths = user_commit.changed_paths.iter();
            paths.map(move |path| (&user_commit.commit, path))
        })
    }
}

impl Repository {
    /// Returns whether `ancestor` is `commit` or one that it descends from.
    pub fn is_ancestor(&self, ancestor: &Commit, commit: &Commit) -> anyhow::Result<bool> {
        self.history_contains(commit.oid()?, ancestor.oid()?)
    }

    /// Returns whether `id` is `commit` or one of its ancestors. An invalid or unknown id gives
    /// `false`.
    pub fn has_ancestor_id(&self, commit: &Commit, id: &str) -> anyhow::Result<bool> {
        match Oid::from_str(id) {
            Ok(id) if self.raw.find_commit(id).is_ok() => self.history_contains(commit.oid()?, id),
            _ => Ok(false),
        }
    }

    /// Returns the committer date.
    pub fn commit_time(&self, commit: &Commit) -> anyhow::Result<Timestamp> {
        let seconds = self.commit_info(commit.oid()?)?.time;
        Timestamp::from_second(seconds)
            .with_context(|| format!("failed to read the time of commit `{}`", commit.id))
    }

    /// Returns the first parent, or `None` for a root commit and at the boundary of a shallow clone.
    pub fn previous_commit(&self, commit: &Commit) -> anyhow::Result<Option<Commit>> {
        let parent = self.commit_info(commit.oid()?)?.parent_ids.first().copied();
        parent
            .map(|id| Ok(self.commit_info(id)?.commit.clone()))
            .transpose()
    }

    /// Returns the best common ancestor, or `None` if the histories are unrelated.
    pub fn merge_base(&self, first: &Commit, second: &Commit) -> anyhow::Result<Option<Commit>> {
        let ancestor = self.merge_base_id(first.oid()?, second.oid()?)?;
        ancestor
            .map(|id| Ok(Commit::from_raw(&self.read_commit(id)?)))
            .transpose()
    }

    /// Returns the commits in the range `known..tip`.
    pub fn commits_since(&self, known: &Commit, tip: &Commit) -> anyhow::Result<Vec<Commit>> {
        self.walk_commits(tip.oid()?, &[known.oid()?])?
            .map(|commit| Ok(Commit::from_raw(&commit?)))
            .collect()
    }

    /// Returns the paths that differ between the files of two commits, sorted.
    pub fn changed_paths(&self, before: &Commit, after: &Commit) -> anyhow::Result<Vec<String>> {
        let tree =
            |commit: &Commit| Ok::<_, anyhow::Error>(self.read_commit(commit.oid()?)?.tree_id());
        let diff = diff_trees(&self.raw, Some(tree(before)?), Some(tree(after)?))?;
        Ok(diff.keys().map(|path| path_text(path)).collect())
    }

    /// Returns whether the history of `tip` contains `id`.
    pub(super) fn history_contains(&self, tip: Oid, id: Oid) -> anyhow::Result<bool> {
        let is_contained = tip == id
            || self
                .raw
                .graph_descendant_of(tip, id)
                .map_err(git_error)
                .with_context(|| history_error_context(tip))?;
        Ok(is_contained)
    }

    pub(super) fn merge_base_id(&self, first: Oid, second: Oid) -> anyhow::Result<Option<Oid>> {
        match self.raw.merge_base(first, second) {
            Ok(id) => Ok(Some(id)),
            Err(error) if error.code() == ErrorCode::NotFound => Ok(None),
            Err(error) => Err(git_error(error)).with_context(|| history_error_context(first)),
        }
    }

    /// Summarizes the commits in the range `base..tip`.
    pub(super) fn branch_history(
        &self,
        base: Oid,
        tip: Oid,
        incident: &str,
    ) -> anyhow::Result<BranchHistory> {
        let mut history = BranchHistory {
            last_with_trailer: None,
            last_generated: None,
            user_commits: Vec::new(),
            generated_paths: BTreeSet::new(),
            has_parentless_commit: false,
        };

        for commit in self.walk_commits(tip, &[base])? {
            let commit = commit?;
            history.has_parentless_commit |= commit.parent_count() == 0;
            if belongs_to_incident(&commit, incident) {
                history.last_with_trailer.get_or_insert(commit.id());
            }

            if is_unmodified_leeward_commit(&commit, incident) {
                history.last_generated.get_or_insert(commit.id());
                history
                    .generated_paths
                    .extend(self.paths_changed_by(&commit)?);
            } else {
                history.user_commits.push(UserCommit {
                    commit: Commit::from_raw(&commit),
                    changed_paths: self.paths_changed_by(&commit)?,
                });
            }
        }

        Ok(history)
    }

    /// Returns whether `base` contains the commit in the branch's newest [`BASE_TRAILER`], or
    /// `true` if that commit is unknown.
    pub(super) fn contains_recorded_base(
        &self,
        base: Oid,
        history: &BranchHistory,
    ) -> anyhow::Result<bool> {
        let Some(newest) = history.last_with_trailer else {
            return Ok(true);
        };

        match self.recorded_base(newest)? {
            Some(id) => self.history_contains(base, id),
            None => Ok(true),
        }
    }

    /// Returns the branch from which a proposal was planned, if that is not `default_base`.
    pub fn find_other_base(
        &self,
        proposal: &Commit,
        default_base: &Commit,
    ) -> anyhow::Result<Option<String>> {
        let Some(recorded) = self.recorded_base(proposal.oid()?)? else {
            return Ok(None);
        };
        if self.history_contains(default_base.oid()?, recorded)? {
            return Ok(None);
        }

        for prefix in ["refs/remotes/", "refs/heads/"] {
            let mut branches = Vec::new();
            for reference in self.reference_names(&format!("{prefix}*"))? {
                if !reference.contains("/leeward/")
                    && !reference.ends_with("/HEAD")
                    && self
                        .history_contains(self.base(Some(&reference))?.commit.oid()?, recorded)?
                {
                    branches.push(reference[prefix.len()..].to_owned());
                }
            }
            // If several branches contain the recorded commit, any of them could be the base, so
            // return `None`.
            if !branches.is_empty() {
                return Ok(branches.pop().filter(|_| branches.is_empty()));
            }
        }
        Ok(None)
    }

    /// Returns the commit in the [`BASE_TRAILER`] of a commit, if this clone has it.
    fn recorded_base(&self, commit: Oid) -> anyhow::Result<Option<Oid>> {
        let message =
            String::from_utf8_lossy(self.read_commit(commit)?.message_bytes()).into_owned();
        let trailers = git2::message_trailers_strs(&message).map_err(git_error)?;
        let recorded = trailers
            .iter()
            .find(|(key, _)| *key == BASE_TRAILER)
            .and_then(|(_, value)| Oid::from_str(value.trim()).ok());
        Ok(recorded.filter(|id| self.raw.find_commit(*id).is_ok()))
    }

    /// Returns the commits that are reachable from `tip` but not from any of `excluded`, newest
    /// first.
    pub(super) fn walk_commits(
        &self,
        tip: Oid,
        excluded: &[Oid],
    ) -> anyhow::Result<impl Iterator<Item = anyhow::Result<git2::Commit<'_>>>> {
        let walk = || -> Result<git2::Revwalk<'_>, git2::Error> {
            let mut walk = self.raw.revwalk()?;

            // With nothing excluded, a topological sort would read the whole history before it
            // yields the first commit.
            walk.set_sorting(if excluded.is_empty() {
                Sort::NONE
            } else {
                Sort::TOPOLOGICAL
            })?;
            walk.push(tip)?;
            excluded.iter().try_for_each(|id| walk.hide(*id))?;
            Ok(walk)
        };

        let walk = walk()
            .map_err(git_error)
            .with_context(|| history_error_context(tip))?;
        Ok(walk.map(move |id| {
            self.read_commit(
                id.map_err(git_error)
                    .with_context(|| history_error_context(tip))?,
            )
        }))
    }

    /// Returns the paths that a commit changed. For a merge, these are the paths that differ from
    /// an automatic merge.
    fn paths_changed_by(&self, commit: &git2::Commit<'_>) -> anyhow::Result<BTreeSet<TreePath>> {
        let mut parents = Vec::new();
        for id in commit.parent_ids() {
            parents.push(self.read_commit(id)?);
        }

        // Keep the paths that differ from every parent. The others were taken from one side.
        let first_tree = parents.first().map(git2::Commit::tree_id);
        let mut diff = diff_trees(&self.raw, first_tree, Some(commit.tree_id()))?;
        for parent in parents.iter().skip(1) {
            let parent_diff =
                diff_trees(&self.raw, Some(parent.tree_id()), Some(commit.tree_id()))?;
            diff.retain(|path, _| parent_diff.contains_key(path));
        }

        // A file that both sides edited also differs from both parents. Repeat the merge to see
        // whether the author changed anything beyond that.
        if let [first, second] = parents.as_slice()
            && let Some(ancestor) = self.merge_base_id(first.id(), second.id())?
        {
            let ancestor_tree = Tree::new(&self.raw, self.read_commit(ancestor)?.tree_id());
            let second_tree = Tree::new(&self.raw, second.tree_id());
            let mut edited_paths = BTreeSet::new();
            for (path, change) in diff {
                let name = path_text(&path);
                let automatic_merge = self.merge_file(
                    &name,
                    ancestor_tree.find_item(&name)?,
                    change.before,
                    second_tree.find_item(&name)?,
                )?;
                if automatic_merge != FileMerge::Clean(change.after) {
                    edited_paths.insert(path);
                }
            }

            return Ok(edited_paths);
        }

        Ok(diff.into_keys().collect())
    }
}

fn history_error_context(tip: Oid) -> String {
    format!("failed to follow the history of commit `{tip}`")
}
