//! Reads a proposal branch as the remote has it, predicts its merge, and adds a commit to it.

use leeward_core::failure::{external, refused};

use super::branch_name::incident_from_branch;
use super::commit_info::Commit;
use super::diff::{diff_trees, path_text};
use super::error::git_error;
use super::hints;
use super::open::Repository;
use super::push::{Attempt, PushOutcome, join_messages};
use super::remote::Remote;
use super::three_way::FileMerge;
use super::trailers::belongs_to_incident;
use super::tree::Tree;
use super::user_changes::MergeTrees;
use super::write::{TreeChanges, can_hold_file};

/// A trailer of leeward's commits on a proposal branch.
#[derive(Clone, Copy)]
pub enum ProposalTrailer {
    /// The clusters of the proposal, separated by spaces.
    Clusters,
    /// The digest of the MinIO user that has created the key of the branch.
    KeyCreator,
    /// The id of the warning with which the branch was proposed although its backups would fail.
    Obstacle,
}

impl ProposalTrailer {
    fn name(self) -> &'static str {
        match self {
            Self::Clusters => "Leeward-Clusters",
            Self::KeyCreator => "Leeward-Key-Creator",
            Self::Obstacle => "Leeward-Obstacle",
        }
    }
}

/// The result of merging a branch into the base.
pub enum BranchMerge<'repo> {
    Clean(Tree<'repo>),
    /// The first path that both sides have changed in different ways.
    Conflict(String),
}

impl Repository {
    /// Merges `tip` into `base` in memory. `ancestor` is their merge base.
    pub fn predict_merge(
        &self,
        ancestor: &Commit,
        base: &Commit,
        tip: &Commit,
    ) -> anyhow::Result<BranchMerge<'_>> {
        self.merge_trees(MergeTrees {
            ancestor: self.commit_info(ancestor.oid()?)?.tree_id,
            base: self.commit_info(base.oid()?)?.tree_id,
            tip: self.commit_info(tip.oid()?)?.tree_id,
        })
    }

    /// Returns a commit with the `merged` files of `base` and `tip`, for a preview. No branch is
    /// moved to that commit.
    pub fn write_merge_result(
        &self,
        merged: &Tree<'_>,
        base: &Commit,
        tip: &Commit,
    ) -> anyhow::Result<Commit> {
        if self.is_ancestor(base, tip)? {
            return Ok(tip.clone());
        }
        let (base, tip) = (
            self.read_commit(base.oid()?)?,
            self.read_commit(tip.oid()?)?,
        );
        let tree = self.raw.find_tree(merged.root_tree_id).map_err(git_error)?;
        // Reuse the committer and date of `tip`, so that every run writes the same commit.
        let author = tip.committer();
        let id = self
            .raw
            .commit(
                None,
                &author,
                &author,
                "Preview the merge",
                &tree,
                &[&base, &tip],
            )
            .map_err(git_error)?;
        Ok(Commit::from_raw(&self.read_commit(id)?))
    }

    pub(super) fn merge_trees(&self, trees: MergeTrees) -> anyhow::Result<BranchMerge<'_>> {
        if trees.base == trees.ancestor {
            return Ok(BranchMerge::Clean(Tree::new(&self.raw, trees.tip)));
        }

        let base = Tree::new(&self.raw, trees.base);
        let mut changes = TreeChanges::new();
        for (path, change) in diff_trees(&self.raw, Some(trees.ancestor), Some(trees.tip))? {
            let name = path_text(&path);
            let in_base = base.find_item(&name)?;
            match self.merge_file(&name, change.before, in_base, change.after)? {
                FileMerge::Clean(item) if item == in_base => {}
                FileMerge::Clean(item) if in_base.is_some() || can_hold_file(&base, &name)? => {
                    changes.insert(path, item);
                }
                _ => return Ok(BranchMerge::Conflict(name)),
            }
        }
        let merged = self.write_tree(trees.base, &changes)?;
        Ok(BranchMerge::Clean(Tree::new(&self.raw, merged)))
    }

    /// Returns the newest value of a trailer in the incident's commits in `base..tip`.
    pub fn find_trailer(
        &self,
        tip: &Commit,
        base: &Commit,
        incident: &str,
        trailer: ProposalTrailer,
    ) -> anyhow::Result<Option<String>> {
        for commit in self.walk_commits(tip.oid()?, &[base.oid()?])? {
            let commit = commit?;
            if belongs_to_incident(&commit, incident) {
                let message = String::from_utf8_lossy(commit.message_bytes());
                let trailers = git2::message_trailers_strs(&message).map_err(git_error)?;
                if let Some((_, value)) = trailers.iter().find(|(key, _)| *key == trailer.name()) {
                    return Ok(Some(value.trim().to_owned()));
                }
            }
        }
        Ok(None)
    }

    /// Refuses a local branch with commits of users that neither `published` nor `base` has.
    pub fn refuse_unpublished_work(
        &self,
        branch: &str,
        published: &Commit,
        base: &Commit,
    ) -> anyhow::Result<()> {
        let known = [published.oid()?, base.oid()?];
        if let Some(local) = self.tip(&format!("refs/heads/{branch}"))?
            && !self.has_only_leeward_commits(local, &known, incident_from_branch(branch))?
        {
            let message = format!("the local branch `{branch}` has commits that are not pushed");
            return Err(refused(message).hint(hints::rename_branch(branch)).into());
        }
        Ok(())
    }
}

impl Remote<'_> {
    /// Returns the tip of a branch on this remote, as of the last fetch or push.
    pub fn published_tip(&self, branch: &str) -> anyhow::Result<Option<Commit>> {
        let name = self.tracking_ref(&self.push_remote_name, branch);
        let Some(tip) = self.repository.tip(&name)? else {
            return Ok(None);
        };
        Ok(Some(self.repository.commit_info(tip)?.commit.clone()))
    }

    /// Moves a branch forward from `tip` to `commit`. Returns `false` if the branch has moved or was
    /// deleted. Unlike [`Self::publish`], this never creates a branch.
    pub fn extend_branch(
        &self,
        branch: &str,
        tip: &Commit,
        commit: &Commit,
    ) -> anyhow::Result<bool> {
        let id = commit.oid()?;
        match self.push(Some(id), branch, Some(tip.oid()?), Attempt::Last)? {
            PushOutcome::Moved { .. } => Ok(false),
            PushOutcome::Pushed | PushOutcome::AlreadyThere => {
                let name = self.tracking_ref(&self.push_remote_name, branch);
                self.repository.update_tracking_ref(&name, id)?;
                Ok(true)
            }
            PushOutcome::Refused { messages, .. }
            | PushOutcome::AuthFailed { messages }
            | PushOutcome::Unreachable { messages }
            | PushOutcome::Unconfirmed { messages } => {
                let message = format!("failed to push `{branch}`: {}", join_messages(&messages));
                let hint = "check that this job may push to the branch, then run the command again";
                Err(external(message).hint(hint).into())
            }
        }
    }
}
