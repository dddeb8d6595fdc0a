//! Computes the tree and the parents of a proposal commit, so that callers can validate it before it is created.
//!
//! A published branch only moves forward, and the commits of users on it are kept. This step writes only
//! unreachable objects.

use std::collections::{BTreeMap, BTreeSet};

use git2::Oid;

use super::branch::BranchHeads;
use super::diff::{TreePath, path_text};
use super::hints;
use super::history::BranchHistory;
use super::open::Repository;
use super::revision::Commit;
use super::tree::Tree;
use super::user_changes::MergeTrees;
use super::write::TreeChanges;
use crate::failure::{Failure, refused};
use crate::kustomize::files::Files;
use crate::model::path::RepoPath;
use crate::suggestion::{Hint, placeholder};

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
    pub(super) expected: Option<Oid>,
    pub(super) base_tree: Oid,
    /// Whether the tree includes changes that users made on the branch.
    pub(super) has_user_changes: bool,
    /// The paths that may differ from the base: the planned ones and those that users changed.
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

struct CommitPlan {
    outcome: BranchUpdate,
    parents: Vec<Oid>,
    tree: Oid,
    user_changes: TreeChanges,
}

impl Repository {
    /// Prepares a commit that creates or updates a proposal branch.
    ///
    /// # Errors
    /// Refuses a branch that leeward did not create, is checked out or has diverged. Also refuses to overwrite the
    /// edits of users, and to write through symbolic links or into submodules.
    pub fn prepare(&self, draft: &CommitRequest<'_>) -> anyhow::Result<PreparedCommit<'_>> {
        self.prepare_with(draft, |base, changes| {
            let BranchHeads { local, unmerged } = self.branch_heads(draft.branch, base.id())?;
            let plan = match unmerged {
                None => self.plan_on_base(base, changes)?,
                Some(tip) => self.plan_on_branch(draft, base, &self.read_commit(tip)?, changes)?,
            };
            Ok((plan, local))
        })
    }

    /// Prepares a commit directly on the base, for a push without a pull request. The proposal branch stays local.
    ///
    /// # Errors
    /// Refuses a local branch with commits of users, because resetting it would lose them.
    pub fn prepare_on_base(&self, draft: &CommitRequest<'_>) -> anyhow::Result<PreparedCommit<'_>> {
        self.prepare_with(draft, |base, changes| {
            let local = self.tip(&format!("refs/heads/{}", draft.branch))?;
            if let Some(tip) = local
                && !self.has_only_leeward_commits(tip, &[base.id()], draft.incident)?
            {
                let message = format!(
                    "branch `{}` has commits that are not from leeward",
                    draft.branch
                );
                return Err(refused(message)
                    .hint(hints::rename_branch(draft.branch))
                    .into());
            }

            Ok((self.plan_on_base(base, changes)?, local))
        })
    }

    /// Runs the steps that both kinds of commit share. `plan` also returns the current tip of the local branch.
    fn prepare_with(
        &self,
        draft: &CommitRequest<'_>,
        plan: impl FnOnce(&git2::Commit<'_>, &TreeChanges) -> anyhow::Result<(CommitPlan, Option<Oid>)>,
    ) -> anyhow::Result<PreparedCommit<'_>> {
        self.refuse_invalid_branch(draft.branch)?;
        let base = self.read_commit(draft.base.oid()?)?;
        let changes = self.write_blobs(&Tree::new(&self.raw, base.tree_id()), draft.changes)?;
        let (plan, expected) = plan(&base, &changes)?;
        if !matches!(plan.outcome, BranchUpdate::AlreadyProposed(_)) {
            self.refuse_checked_out(draft.branch)?;
        }

        Ok(PreparedCommit {
            tree: Tree::new(&self.raw, plan.tree),
            outcome: plan.outcome,
            parents: plan.parents,
            branch: draft.branch.to_owned(),
            incident: draft.incident.to_owned(),
            expected,
            base_tree: base.tree_id(),
            has_user_changes: !plan.user_changes.is_empty(),
            allowed_paths: changes
                .into_keys()
                .chain(plan.user_changes.into_keys())
                .collect(),
        })
    }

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
        draft: &CommitRequest<'_>,
        base: &git2::Commit<'_>,
        tip: &git2::Commit<'_>,
        changes: &TreeChanges,
    ) -> anyhow::Result<CommitPlan> {
        let history = self.branch_history(base.id(), tip.id(), draft.incident)?;
        if history.last_with_trailer.is_none() {
            return Err(foreign_branch_error(draft).into());
        }

        if !self.was_planned_on(base.id(), &history)? {
            // In a shallow clone, the planned commit may be an ancestor beyond the boundary.
            return Err(if self.raw.is_shallow() {
                self.unrelated_history_error(draft)
            } else {
                other_base_error(draft).into()
            });
        }

        let is_up_to_date = self.has_changes(tip, changes)?;
        let ancestor = self
            .merge_base_id(base.id(), tip.id())?
            .filter(|_| !history.has_parentless_commit || !self.raw.is_shallow());
        let Some(ancestor) = ancestor else {
            return if is_up_to_date {
                Ok(already_proposed(tip))
            } else {
                Err(self.unrelated_history_error(draft))
            };
        };

        let trees = MergeTrees {
            ancestor: self.read_commit(ancestor)?.tree_id(),
            base: base.tree_id(),
            tip: tip.tree_id(),
        };
        if is_up_to_date && !self.has_stale_files(trees, &history, changes)? {
            return self.plan_unchanged(tip, trees, &history, changes);
        }

        self.refuse_edited(trees, &history, changes)?;
        self.plan_update(base, tip, trees, &history, changes)
    }

    /// Plans no commit. If users changed other files, the tree is the result of merging the branch into the base.
    fn plan_unchanged(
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

        let all_changes = changes
            .iter()
            .chain(&user_changes)
            .map(|(path, item)| (path.clone(), *item))
            .collect();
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
        let all_changes = changes
            .iter()
            .chain(&user_changes)
            .map(|(path, item)| (path.clone(), *item))
            .collect();
        let tree = self.write_tree(trees.base, &all_changes)?;

        if !self.history_contains(tip.id(), base.id())? {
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

    /// Returns whether the branch still has a change by leeward to a file that is no longer in the plan.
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

    fn unrelated_history_error(&self, draft: &CommitRequest<'_>) -> anyhow::Error {
        if self.raw.is_shallow() {
            let message = format!(
                "this shallow clone does not have the commit where branch `{}` left the base",
                draft.branch
            );
            return refused(message).hint(hints::fetch_full_history()).into();
        }

        refused(format!(
            "branch `{}` and the base have no commit in common",
            draft.branch
        ))
        .hint(hints::choose_base())
        .into()
    }
}

fn foreign_branch_error(draft: &CommitRequest<'_>) -> Failure {
    let message = format!(
        "branch `{}` exists, but has no commit from leeward",
        draft.branch
    );
    refused(message).hint(hints::rename_branch(draft.branch))
}

/// Returns the error for a branch that was proposed for another base. Updating it would mix the two bases.
fn other_base_error(draft: &CommitRequest<'_>) -> Failure {
    refused(format!(
        "branch `{}` starts from a commit that the base does not have",
        draft.branch
    ))
    .hint(Hint::flag("--incident", placeholder("ID")))
}

fn already_proposed(commit: &git2::Commit<'_>) -> CommitPlan {
    let outcome = BranchUpdate::AlreadyProposed(Commit::from_raw(commit));
    CommitPlan {
        outcome,
        parents: Vec::new(),
        tree: commit.tree_id(),
        user_changes: TreeChanges::new(),
    }
}
