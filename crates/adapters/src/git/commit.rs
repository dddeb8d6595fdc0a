//! Writes a prepared commit and then moves the proposal branch to it.
//!
//! The changed paths are first compared with the planned ones, so that a bug causes an error
//! instead of a bad commit.

use anyhow::{Context as _, anyhow, ensure};
use git2::Oid;

use super::commit_info::Commit;
use super::diff::{diff_trees, path_text};
use super::error::git_error;
use super::identity::configured_identity;
use super::open::Repository;
use super::prepare::{BranchUpdate, PreparedCommit};
use super::sign::Signing;
use super::trailers::{INCIDENT_TRAILER, has_incident_trailer};

impl Repository {
    /// Creates the commit and moves the branch to it. If the change is already proposed, returns
    /// the existing commit.
    ///
    /// `message` needs the `Leeward-Incident` trailer, by which later runs recognize the commit.
    /// Unsigned commits are reproducible: the same tree, parents, message, identity and `now` give
    /// the same id.
    ///
    /// # Errors
    /// Fails without moving the branch if it is locked, checked out or was moved concurrently, if
    /// no author is configured, if signing fails, or if an object cannot be written.
    pub fn commit(
        &self,
        prepared: PreparedCommit<'_>,
        message: &str,
        now: jiff::Timestamp,
        signing: Signing,
    ) -> anyhow::Result<Commit> {
        let PreparedCommit {
            branch,
            expected_local_tip,
            ..
        } = &prepared;
        if let BranchUpdate::AlreadyProposed(commit) = prepared.outcome {
            return Ok(commit);
        }

        self.refuse_checked_out(branch)?;
        self.refuse_locked(branch)?;
        self.check_changed_paths(&prepared)?;
        ensure!(
            has_incident_trailer(message, &prepared.incident),
            "internal error: the message has no trailer `{INCIDENT_TRAILER}`"
        );
        let tree = prepared.tree.root_tree_id;
        let id = self
            .write_commit(tree, &prepared.parents, message, now, signing)
            .with_context(|| format!("failed to commit on `{branch}`"))?;
        let commit = Commit::from_raw(&self.read_commit(id)?);
        self.move_branch(
            branch,
            *expected_local_tip,
            id,
            &format!("leeward: {}", commit.summary),
        )?;

        Ok(commit)
    }

    /// Fails if the commit differs from the base outside the allowed paths.
    fn check_changed_paths(&self, prepared: &PreparedCommit<'_>) -> anyhow::Result<()> {
        let diff = diff_trees(
            &self.raw,
            Some(prepared.base_tree),
            Some(prepared.tree.root_tree_id),
        )?;
        match diff
            .keys()
            .find(|path| !prepared.allowed_paths.contains(*path))
        {
            Some(path) => Err(anyhow!(
                "internal error: the commit would change `{}`",
                path_text(path)
            )),
            None => Ok(()),
        }
    }

    pub(super) fn write_commit(
        &self,
        tree: Oid,
        parents: &[Oid],
        message: &str,
        now: jiff::Timestamp,
        signing: Signing,
    ) -> anyhow::Result<Oid> {
        let config = self.config()?;
        let author = configured_identity(&config, "author", now)?;
        let committer = configured_identity(&config, "committer", now)?;
        if signing.is_enabled(&config)? {
            return self.write_signed_commit(tree, parents, message, &author, &committer);
        }

        let tree = self.raw.find_tree(tree).map_err(git_error)?;
        let parents = parents
            .iter()
            .map(|id| self.read_commit(*id))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let parents: Vec<&git2::Commit<'_>> = parents.iter().collect();
        let written = self
            .raw
            .commit(None, &author, &committer, message, &tree, &parents);

        written
            .map_err(git_error)
            .context("failed to write the commit object")
    }
}
