//! Finds and deletes the proposal branches whose changes have all reached the base.

use git2::Oid;

use super::commit_info::Commit;
use super::diff::{diff_trees, path_text};
use super::open::Repository;
use super::push::{Attempt, PushOutcome};
use super::remote::Remote;
use super::three_way::FileMerge;
use super::tree::Tree;

/// The most commits of the base that are compared with a branch, starting where it left the base.
const MAX_COMPARED_COMMITS: usize = 2_000;

impl Repository {
    /// Returns whether `base` has received everything up to `tip`, by a merge, a squash or a rebase.
    pub fn is_fully_merged(&self, tip: &Commit, base: &Commit) -> anyhow::Result<bool> {
        let (tip, base) = (tip.oid()?, base.oid()?);
        let Some(ancestor) = self.merge_base_id(tip, base)? else {
            return Ok(false);
        };
        if ancestor == tip {
            return Ok(true);
        }

        let changes = diff_trees(
            &self.raw,
            Some(self.commit_info(ancestor)?.tree_id),
            Some(self.commit_info(tip)?.tree_id),
        )?;
        if changes.is_empty() || self.repeats_earlier_tree(tip, base)? {
            return Ok(false);
        }

        // A tree has the branch's changes if merging them into it would change nothing.
        let has_changes = |tree: &Tree<'_>| -> anyhow::Result<bool> {
            for (path, change) in &changes {
                let name = path_text(path);
                let found = tree.find_item(&name)?;
                if self.merge_file(&name, change.before, found, change.after)?
                    != FileMerge::Clean(found)
                {
                    return Ok(false);
                }
            }
            Ok(true)
        };

        // Look for any commit of the base that has the branch's changes, oldest first. Checking
        // only the newest commit is not enough, because later stages edit the same files.
        let mut trees = Vec::new();
        for commit in self.walk_commits(base, &[tip])? {
            trees.push(commit?.tree_id());
        }
        for tree in trees.into_iter().rev().take(MAX_COMPARED_COMMITS) {
            if has_changes(&Tree::new(&self.raw, tree))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether `tip` has the same files as an earlier commit of the branch. The commits in
    /// between then cancel each other out, so the files of the base cannot show whether they were
    /// merged.
    fn repeats_earlier_tree(&self, tip: Oid, base: Oid) -> anyhow::Result<bool> {
        let tree = self.commit_info(tip)?.tree_id;
        for commit in self.walk_commits(tip, &[base])? {
            let commit = commit?;
            if commit.id() != tip && commit.tree_id() == tree {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Remote<'_> {
    /// Deletes a branch if it is still at `tip`, and returns whether it did. The local branch goes
    /// too, unless it has other commits or is checked out.
    pub fn delete_branch_at(&self, branch: &str, tip: &Commit) -> anyhow::Result<bool> {
        let expected = tip.oid()?;
        let push = self.push(None, branch, Some(expected), Attempt::Last)?;
        if let Some(failure) = self.deletion_error(&push, branch, Some(expected)) {
            return Err(failure.into());
        }
        if matches!(push, PushOutcome::Moved { .. }) {
            return Ok(false);
        }

        let repository = self.repository;
        repository.delete_tracking_ref(&self.tracking_ref(&self.push_remote_name, branch))?;
        if let Some(local) = repository.tip(&format!("refs/heads/{branch}"))?
            && repository.history_contains(expected, local)?
            && repository.refuse_checked_out(branch).is_ok()
        {
            repository.delete_local_branch(branch, &repository.commit_info(local)?.commit)?;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a commit that has these files, each with its name as its content.
    fn commit(raw: &git2::Repository, parent: Option<Oid>, files: &[&str], message: &str) -> Oid {
        let mut builder = raw.treebuilder(None).unwrap();
        for name in files {
            let blob = raw.blob(name.as_bytes()).unwrap();
            builder
                .insert(name, blob, git2::FileMode::Blob.into())
                .unwrap();
        }

        let tree = raw.find_tree(builder.write().unwrap()).unwrap();
        let parent = parent.map(|id| raw.find_commit(id).unwrap());
        let author = git2::Signature::now("Ann", "ann@example.com").unwrap();
        let parents = Vec::from_iter(&parent);
        raw.commit(None, &author, &author, message, &tree, &parents)
            .unwrap()
    }

    #[test]
    fn a_squashed_branch_is_merged_only_if_the_base_has_all_its_changes() {
        let folder = tempfile::tempdir().unwrap();
        let raw = git2::Repository::init(folder.path()).unwrap();
        let start = commit(&raw, None, &["cluster"], "Start");
        let proposal = commit(&raw, Some(start), &["cluster", "overlay"], "Propose");
        let squash = commit(&raw, Some(start), &["cluster", "overlay"], "Squash");
        let later = commit(
            &raw,
            Some(proposal),
            &["cluster", "overlay", "patch"],
            "Edit",
        );

        let repository = Repository::open(folder.path()).unwrap();
        let find = |id: Oid| repository.commit_by_id(&id.to_string()).unwrap();
        let is_merged = |tip, base| repository.is_fully_merged(&find(tip), &find(base)).unwrap();

        assert!(is_merged(proposal, squash));
        assert!(!is_merged(later, squash));
        assert!(!is_merged(proposal, start));
    }
}
