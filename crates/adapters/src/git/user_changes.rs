//! Preserves the changes that users committed to a proposal branch when leeward updates that
//! branch.
//!
//! *Planned* changes are those that leeward is about to commit. The *base* is the commit that the
//! branch is to be merged into.
//!
//! Each changed file is merged onto the new base in memory. A conflict is refused and left for the
//! user to resolve.

use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::SuggestedCommand;

use super::commit_info::Commit;
use super::diff::{TreePath, diff_trees, path_text, paths_overlap};
use super::history::BranchHistory;
use super::open::Repository;
use super::three_way::FileMerge;
use super::tree::Tree;
use super::write::{TreeChanges, can_hold_file};

/// The other side of a conflict with a user's change.
#[derive(Debug, Clone, Copy)]
enum ConflictWith {
    Base,
    Leeward,
}

/// The ids of the three trees in a merge of a proposal branch and its base.
#[derive(Debug, Clone, Copy)]
pub(super) struct MergeTrees {
    /// The tree of the common ancestor.
    pub(super) ancestor: git2::Oid,
    /// The new base.
    pub(super) base: git2::Oid,
    /// The tip of the proposal branch.
    pub(super) tip: git2::Oid,
}

impl Repository {
    /// Refuses to overwrite a file that a user edited on the branch.
    ///
    /// A file that leeward wrote is compared with its last commit, and any other file with the
    /// common ancestor. An edit is accepted if merging it with the base gives exactly the planned
    /// file, because nothing is lost then.
    pub(super) fn refuse_edited(
        &self,
        trees: MergeTrees,
        history: &BranchHistory,
        planned: &TreeChanges,
    ) -> anyhow::Result<()> {
        let last_generated_commit = history
            .last_generated
            .map(|id| self.read_commit(id))
            .transpose()?;
        let last_generated = Tree::new(
            &self.raw,
            last_generated_commit.map_or(trees.ancestor, |commit| commit.tree_id()),
        );
        let ancestor = Tree::new(&self.raw, trees.ancestor);
        let base = Tree::new(&self.raw, trees.base);
        let tip = Tree::new(&self.raw, trees.tip);

        for (commit, path) in history.user_edits() {
            let before = if history.generated_paths.contains(path) {
                &last_generated
            } else if planned.contains_key(path) {
                &ancestor
            } else {
                // leeward does not write this file, so the edit is safe.
                continue;
            };

            let name = path_text(path);
            let in_base = base.find_item(&name)?;
            let on_branch = tip.find_item(&name)?;
            let is_edit_reverted = before.find_item(&name)? == on_branch;
            if is_edit_reverted {
                continue;
            }

            // A file that leeward no longer changes goes back to its content in the base.
            let planned_item = planned.get(path).copied().unwrap_or(in_base);
            if self.merge_file(&name, ancestor.find_item(&name)?, in_base, on_branch)?
                != FileMerge::Clean(planned_item)
            {
                return Err(edited_file_error(commit, &name).into());
            }
        }

        Ok(())
    }

    /// Returns the changes of users on the branch, rebased onto the new base. `planned` holds
    /// leeward's changes.
    ///
    /// # Errors
    /// Refuses a change that conflicts with the new base or with a planned path.
    pub(super) fn rebase_user_changes(
        &self,
        trees: MergeTrees,
        history: &BranchHistory,
        planned: &TreeChanges,
    ) -> anyhow::Result<TreeChanges> {
        let base = Tree::new(&self.raw, trees.base);
        let mut user_changes = TreeChanges::new();
        for (path, change) in diff_trees(&self.raw, Some(trees.ancestor), Some(trees.tip))? {
            // `refuse_edited` deals with the files of leeward.
            if planned.contains_key(&path) || history.generated_paths.contains(&path) {
                continue;
            }

            let name = path_text(&path);
            let in_base = base.find_item(&name)?;
            if planned
                .keys()
                .any(|planned_path| paths_overlap(planned_path, &path))
            {
                return Err(conflict_error(history, &path, ConflictWith::Leeward).into());
            }

            match self.merge_file(&name, change.before, in_base, change.after)? {
                FileMerge::Clean(item) if item == in_base => {}
                FileMerge::Clean(item) => {
                    user_changes.insert(path, item);
                }
                FileMerge::Conflict => {
                    return Err(conflict_error(history, &path, ConflictWith::Base).into());
                }
            }
        }

        self.refuse_path_conflicts(trees, history, &user_changes)?;
        Ok(user_changes)
    }

    /// Refuses a user's file that would replace a folder of the base, or whose folder is a file in
    /// the base.
    fn refuse_path_conflicts(
        &self,
        trees: MergeTrees,
        history: &BranchHistory,
        user_changes: &TreeChanges,
    ) -> anyhow::Result<()> {
        // Apply the deletions first, because they may free the paths of the added files.
        let deletions = user_changes
            .iter()
            .filter(|(_, item)| item.is_none())
            .map(|(path, _)| (path.clone(), None))
            .collect();
        let remaining = Tree::new(&self.raw, self.write_tree(trees.base, &deletions)?);

        for path in user_changes
            .iter()
            .filter(|(_, item)| item.is_some())
            .map(|(path, _)| path)
        {
            if !can_hold_file(&remaining, &path_text(path))? {
                return Err(conflict_error(history, path, ConflictWith::Base).into());
            }
        }

        Ok(())
    }
}

fn edited_file_error(commit: &Commit, path: &str) -> Failure {
    let message = format!(
        "commit `{}` on the branch changes `{path}`, and leeward does not overwrite it until you revert it there",
        commit.short_id()
    );
    refused(message).hint(SuggestedCommand::git("show").operand(commit.short_id()))
}

fn conflict_error(history: &BranchHistory, path: &TreePath, other_side: ConflictWith) -> Failure {
    let commit = history
        .user_commits
        .iter()
        .find(|user_commit| user_commit.changed_paths.contains(path))
        .map(|user_commit| &user_commit.commit);
    let subject = commit.map_or_else(
        || "the branch".to_owned(),
        |commit| format!("commit `{}`", commit.short_id()),
    );
    let (other_author, advice) = match other_side {
        ConflictWith::Base => ("the base", "merge it into the branch by hand"),
        ConflictWith::Leeward => ("leeward", "revert it on the branch"),
    };
    let message = format!(
        "{subject} changes `{}`, and so does {other_author}: {advice}",
        path_text(path)
    );

    match commit {
        Some(commit) => {
            refused(message).hint(SuggestedCommand::git("show").operand(commit.short_id()))
        }
        None => refused(message),
    }
}
