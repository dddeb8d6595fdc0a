//! Computes the tree and the parents of a commit, so that callers can validate it before it exists.
//!
//! leeward proposes changes on a *proposal branch*, which a pull request merges into the *base*,
//! for example `main`. The branch may be left from an earlier run, and users may have committed to
//! it. Its history is never rewritten, so the next commit depends on its state:
//!
//! | The proposal branch                | The next commit                    |
//! | ---------------------------------- | ---------------------------------- |
//! | is missing or fully merged         | goes on top of the base            |
//! | already has the changes            | is not needed                      |
//! | is outdated and contains the base  | goes on top of the branch          |
//! | is outdated and the base has moved | is a merge of the branch and base  |
//!
//! This module writes blobs and trees, but moves no branch.

use std::collections::{BTreeMap, BTreeSet};

use git2::Oid;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_kustomize::files::Files;

use super::branch::BranchHeads;
use super::commit_info::Commit;
use super::diff::{TreePath, path_text};
use super::hints;
use super::history::BranchHistory;
use super::open::Repository;
use super::published_branch::BranchMerge;
use super::tree::Tree;
use super::user_changes::MergeTrees;
use super::write::TreeChanges;

/// The changes to commit.
#[derive(Debug, Clone, Copy)]
pub struct CommitRequest<'a> {
    /// The commit that the changes were made for.
    pub base: &'a Commit,
    /// The branch, `leeward/<incident>/<stage>`.
    pub branch: &'a str,
    /// The new content of each changed file, or `None` to delete it.
    pub changes: &'a BTreeMap<RepoPath, Option<Vec<u8>>>,
    /// The incident, the value of the trailer `Leeward-Incident`.
    pub incident: &'a str,
}

/// How the commit would update the branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BranchUpdate {
    /// No commit is needed: this branch tip or base commit already has the changes.
    AlreadyProposed(Commit),
    /// One commit on the base.
    New,
    /// One commit on the branch, which contains the base.
    FastForward { tip: Commit },
    /// A merge of the branch and the base.
    Merge { tip: Commit, base: Commit },
}

/// A commit whose content is known, but which has not been created yet.
pub struct PreparedCommit<'repo> {
    /// The files of the commit.
    pub(super) tree: Tree<'repo>,
    pub(super) outcome: BranchUpdate,
    pub(super) parents: Vec<Oid>,
    pub(super) branch: String,
    pub(super) incident: String,
    /// The tip that the local branch must still have when it is moved.
    pub(super) expected_local_tip: Option<Oid>,
    pub(super) base_tree: Oid,
    /// Whether the tree includes changes that users made on the branch.
    pub(super) has_user_changes: bool,
    /// The paths that may differ from the base: the requested ones and those that users changed.
    pub(super) allowed_paths: BTreeSet<TreePath>,
}

impl PreparedCommit<'_> {
    /// Returns the files that the commit would have.
    pub fn files(&self) -> &dyn Files {
        &self.tree
    }

    /// Returns whether the files include changes that users made on the branch.
    pub fn has_user_changes(&self) -> bool {
        self.has_user_changes
    }

    pub fn outcome(&self) -> &BranchUpdate {
        &self.outcome
    }
}

/// The part of a [`PreparedCommit`] that depends on the state of the branch.
struct CommitPlan {
    outcome: BranchUpdate,
    parents: Vec<Oid>,
    tree: Oid,
    /// The changes that users made on the branch, rebased onto the base.
    user_changes: TreeChanges,
}

impl Repository {
    /// Prepares a commit that creates or updates a proposal branch.
    ///
    /// # Errors
    /// Refuses a branch that leeward did not create, is checked out or has diverged. Also refuses
    /// to overwrite the edits of users, and to write through symbolic links or into submodules.
    pub fn prepare(&self, request: &CommitRequest<'_>) -> anyhow::Result<PreparedCommit<'_>> {
        let (base, changes) = self.read_base_and_write_blobs(request)?;
        let BranchHeads {
            local: local_tip,
            unmerged: unmerged_tip,
        } = self.branch_heads(request.branch, base.id())?;
        let plan = match unmerged_tip {
            None => self.plan_on_base(&base, &changes)?,
            Some(tip) => self.plan_on_branch(request, &base, &self.read_commit(tip)?, &changes)?,
        };
        self.finish_preparing(request, &base, changes, plan, local_tip)
    }

    /// Prepares a commit directly on the base, for a push without a pull request. The proposal
    /// branch stays local.
    ///
    /// # Errors
    /// Refuses a local branch with commits of users, because resetting it would lose them.
    pub fn prepare_on_base(
        &self,
        request: &CommitRequest<'_>,
    ) -> anyhow::Result<PreparedCommit<'_>> {
        let (base, changes) = self.read_base_and_write_blobs(request)?;
        let local_tip = self.tip(&format!("refs/heads/{}", request.branch))?;
        if let Some(tip) = local_tip
            && !self.has_only_leeward_commits(tip, &[base.id()], request.incident)?
        {
            let message = format!(
                "branch `{}` has commits that are not from leeward",
                request.branch
            );
            return Err(refused(message)
                .hint(hints::rename_branch(request.branch))
                .into());
        }

        let plan = self.plan_on_base(&base, &changes)?;
        self.finish_preparing(request, &base, changes, plan, local_tip)
    }

    /// Checks the branch name, and returns the base and the changes of a request as Git objects.
    fn read_base_and_write_blobs(
        &self,
        request: &CommitRequest<'_>,
    ) -> anyhow::Result<(git2::Commit<'_>, TreeChanges)> {
        self.refuse_invalid_branch(request.branch)?;
        let base = self.read_commit(request.base.oid()?)?;
        let changes = self.write_blobs(&Tree::new(&self.raw, base.tree_id()), request.changes)?;
        Ok((base, changes))
    }

    /// Turns a plan into a prepared commit, unless that would move a checked-out branch.
    fn finish_preparing(
        &self,
        request: &CommitRequest<'_>,
        base: &git2::Commit<'_>,
        changes: TreeChanges,
        plan: CommitPlan,
        expected_local_tip: Option<Oid>,
    ) -> anyhow::Result<PreparedCommit<'_>> {
        let moves_branch = !matches!(plan.outcome, BranchUpdate::AlreadyProposed(_));
        if moves_branch {
            self.refuse_checked_out(request.branch)?;
        }

        Ok(PreparedCommit {
            tree: Tree::new(&self.raw, plan.tree),
            outcome: plan.outcome,
            parents: plan.parents,
            branch: request.branch.to_owned(),
            incident: request.incident.to_owned(),
            expected_local_tip,
            base_tree: base.tree_id(),
            has_user_changes: !plan.user_changes.is_empty(),
            allowed_paths: changes
                .into_keys()
                .chain(plan.user_changes.into_keys())
                .collect(),
        })
    }

    /// Plans a commit whose only parent is the base, or none if the base has the changes.
    fn plan_on_base(
        &self,
        base: &git2::Commit<'_>,
        changes: &TreeChanges,
    ) -> anyhow::Result<CommitPlan> {
        let tree = self.write_tree(base.tree_id(), changes)?;
        if tree == base.tree_id() {
            return Ok(already_proposed(base));
        }
        Ok(CommitPlan {
            outcome: BranchUpdate::New,
            parents: vec![base.id()],
            tree,
            user_changes: TreeChanges::new(),
        })
    }

    /// Plans a commit on top of `tip`, the tip of an existing proposal branch.
    fn plan_on_branch(
        &self,
        request: &CommitRequest<'_>,
        base: &git2::Commit<'_>,
        tip: &git2::Commit<'_>,
        changes: &TreeChanges,
    ) -> anyhow::Result<CommitPlan> {
        let history = self.branch_history(base.id(), tip.id(), request.incident)?;
        let has_leeward_commit = history.last_with_trailer.is_some();
        if !has_leeward_commit {
            return Err(foreign_branch_error(request).into());
        }

        // Each commit of leeward records the base commit that it was made for. The current base has
        // to contain that commit, or the branch was meant for another base.
        if !self.contains_recorded_base(base.id(), &history)? {
            // A shallow clone may just lack the history that connects the two.
            return Err(if self.raw.is_shallow() {
                self.unrelated_history_error(request)
            } else {
                other_base_error(request).into()
            });
        }

        let is_up_to_date = self.has_changes(tip, changes)?;
        let Some(ancestor) = self.reliable_merge_base(base.id(), tip.id(), &history)? else {
            // Without a common ancestor nothing can be merged, so the branch cannot be updated.
            return if is_up_to_date {
                Ok(already_proposed(tip))
            } else {
                Err(self.unrelated_history_error(request))
            };
        };

        let trees = MergeTrees {
            ancestor: self.read_commit(ancestor)?.tree_id(),
            base: base.tree_id(),
            tip: tip.tree_id(),
        };
        // A branch can have the planned files and still conflict, as when it deletes a file that the
        // base has edited.
        if is_up_to_date
            && !self.has_stale_files(trees, &history, changes)?
            && matches!(self.merge_trees(trees)?, BranchMerge::Clean(_))
        {
            return self.plan_without_commit(tip, trees, &history, changes);
        }

        self.refuse_edited(trees, &history, changes)?;
        self.plan_update(base, tip, trees, &history, changes)
    }

    /// Returns the commit where the branch left the base, or `None` if this clone cannot tell.
    fn reliable_merge_base(
        &self,
        base: Oid,
        tip: Oid,
        history: &BranchHistory,
    ) -> anyhow::Result<Option<Oid>> {
        let merge_base = self.merge_base_id(base, tip)?;

        // If the branch reaches the boundary of a shallow clone, the true merge base may be among
        // the commits that were not fetched.
        let is_history_cut_off = history.has_parentless_commit && self.raw.is_shallow();
        Ok(if is_history_cut_off { None } else { merge_base })
    }

    /// Returns the plan for a branch that is up to date.
    ///
    /// No commit is needed, but callers still validate the tree. So if users changed other files on
    /// the branch, the tree is what merging the branch into the base would give.
    fn plan_without_commit(
        &self,
        tip: &git2::Commit<'_>,
        trees: MergeTrees,
        history: &BranchHistory,
        changes: &TreeChanges,
    ) -> anyhow::Result<CommitPlan> {
        let user_changes = self.rebase_user_changes(trees, history, changes)?;
        if user_changes.is_empty() {
            return Ok(already_proposed(tip));
        }

        let all_changes = combine(changes, &user_changes);
        Ok(CommitPlan {
            tree: self.write_tree(trees.base, &all_changes)?,
            user_changes,
            ..already_proposed(tip)
        })
    }

    /// Plans a commit with the new changes and those of users. It is a merge if the base has moved.
    fn plan_update(
        &self,
        base: &git2::Commit<'_>,
        tip: &git2::Commit<'_>,
        trees: MergeTrees,
        history: &BranchHistory,
        changes: &TreeChanges,
    ) -> anyhow::Result<CommitPlan> {
        let user_changes = self.rebase_user_changes(trees, history, changes)?;
        let all_changes = combine(changes, &user_changes);
        let tree = self.write_tree(trees.base, &all_changes)?;

        let base_has_moved = !self.history_contains(tip.id(), base.id())?;
        if base_has_moved {
            let outcome = BranchUpdate::Merge {
                tip: Commit::from_raw(tip),
                base: Commit::from_raw(base),
            };
            return Ok(CommitPlan {
                outcome,
                parents: vec![tip.id(), base.id()],
                tree,
                user_changes,
            });
        }

        if tree == tip.tree_id() {
            return Ok(CommitPlan {
                user_changes,
                ..already_proposed(tip)
            });
        }

        Ok(CommitPlan {
            outcome: BranchUpdate::FastForward {
                tip: Commit::from_raw(tip),
            },
            parents: vec![tip.id()],
            tree,
            user_changes,
        })
    }

    /// Returns whether a commit already has all the changes. File permissions are ignored.
    fn has_changes(
        &self,
        commit: &git2::Commit<'_>,
        changes: &TreeChanges,
    ) -> anyhow::Result<bool> {
        let tree = Tree::new(&self.raw, commit.tree_id());
        for (path, item) in changes {
            let found = tree.find_item(&path_text(path))?;
            let is_same = match (found, item) {
                (None, None) => true,
                (Some(found), Some(item)) => {
                    found.id == item.id && found.file_type() == item.file_type()
                }
                _ => false,
            };

            if !is_same {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Returns whether the branch still has a change by leeward to a file that is no longer among
    /// `changes`.
    fn has_stale_files(
        &self,
        trees: MergeTrees,
        history: &BranchHistory,
        changes: &TreeChanges,
    ) -> anyhow::Result<bool> {
        let ancestor = Tree::new(&self.raw, trees.ancestor);
        let tip = Tree::new(&self.raw, trees.tip);
        for path in history
            .generated_paths
            .iter()
            .filter(|path| !changes.contains_key(*path))
        {
            let path = path_text(path);
            if ancestor.find_item(&path)? != tip.find_item(&path)? {
                return Ok(true);
            }
        }

        Ok(false)
    }

    fn unrelated_history_error(&self, request: &CommitRequest<'_>) -> anyhow::Error {
        if self.raw.is_shallow() {
            let message = format!(
                "this shallow clone does not have the commit where branch `{}` left the base",
                request.branch
            );
            return refused(message).hint(hints::fetch_full_history()).into();
        }

        refused(format!(
            "branch `{}` and the base have no commit in common",
            request.branch
        ))
        .hint(hints::choose_base())
        .into()
    }
}

/// Returns the changes of leeward together with those of users. The two share no path.
fn combine(changes: &TreeChanges, user_changes: &TreeChanges) -> TreeChanges {
    let mut combined = changes.clone();
    combined.extend(user_changes.clone());
    combined
}

fn foreign_branch_error(request: &CommitRequest<'_>) -> Failure {
    let message = format!(
        "branch `{}` exists, but has no commit from leeward",
        request.branch
    );
    refused(message).hint(hints::rename_branch(request.branch))
}

/// Returns the error for a branch that was proposed for another base. Updating it would mix the two
/// bases.
fn other_base_error(request: &CommitRequest<'_>) -> Failure {
    refused(format!(
        "branch `{}` starts from a commit that the base does not have",
        request.branch
    ))
    .hint(Hint::flag(Flag::INCIDENT, placeholder("ID")))
}

/// Returns a plan that creates no commit, because `commit` already has the changes.
fn already_proposed(commit: &git2::Commit<'_>) -> CommitPlan {
    let outcome = BranchUpdate::AlreadyProposed(Commit::from_raw(commit));
    CommitPlan {
        outcome,
        parents: Vec::new(),
        tree: commit.tree_id(),
        user_changes: TreeChanges::new(),
    }
}
