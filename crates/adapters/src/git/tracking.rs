//! Updates remote-tracking references and the local proposal branch after a push.
//!
//! Unpublished commits of leeward can be discarded in favour of published ones. Unpublished commits
//! of users never are.

use std::collections::BTreeSet;

use anyhow::Context as _;
use git2::{ErrorCode, Oid};

use super::branch_name::incident_from_branch;
use super::error::git_error;
use super::open::Repository;
use super::trailers::is_unmodified_leeward_commit;

impl Repository {
    /// Returns whether all commits in `tip` but not in `excluded` are unmodified commits of leeward
    /// for `incident`.
    pub(super) fn has_only_leeward_commits(
        &self,
        tip: Oid,
        excluded: &[Oid],
        incident: &str,
    ) -> anyhow::Result<bool> {
        for commit in self.walk_commits(tip, excluded)? {
            if !is_unmodified_leeward_commit(&commit?, incident) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Points a tracking reference at `tip`. A concurrent update by another process wins.
    pub(super) fn update_tracking_ref(&self, name: &str, tip: Oid) -> anyhow::Result<()> {
        // libgit2 reads the zero id as "must not exist".
        let before = self
            .reference(name)?
            .and_then(|reference| reference.target())
            .unwrap_or(Oid::ZERO_SHA1);
        if before == tip {
            return Ok(());
        }

        match self
            .raw
            .reference_matching(name, tip, true, before, "leeward: pushed")
        {
            Ok(_) => Ok(()),
            Err(error) if is_race(&error) => Ok(()),
            Err(error) => Err(git_error(error)).with_context(|| format!("failed to note `{name}`")),
        }
    }

    pub(super) fn delete_tracking_ref(&self, name: &str) -> anyhow::Result<()> {
        let Some(mut reference) = self.reference(name)? else {
            return Ok(());
        };
        match reference.delete() {
            Ok(()) => Ok(()),
            Err(error) if is_race(&error) => Ok(()),
            Err(error) => {
                Err(git_error(error)).with_context(|| format!("failed to forget `{name}`"))
            }
        }
    }

    /// Moves the local branch to the published commit, unless it is checked out or a user's work
    /// would be lost.
    pub(super) fn sync_local_branch(&self, branch: &str, published: Oid) -> anyhow::Result<()> {
        let Some(reference) = self.reference(&format!("refs/heads/{branch}"))? else {
            return Ok(());
        };
        let Some(local) = reference.target().filter(|local| *local != published) else {
            return Ok(());
        };

        let loses_no_user_work = self.history_contains(published, local)?
            || self.has_only_leeward_commits(local, &[published], incident_from_branch(branch))?
            || self.has_commits_removed_by_force_push(branch, local, published)?;
        if loses_no_user_work && self.refuse_checked_out(branch).is_ok() {
            // A failure is harmless, because the next run builds on the published commit anyway.
            drop(self.move_branch(branch, Some(local), published, "leeward: as published"));
        }

        Ok(())
    }

    /// Returns whether the local branch is ahead of `published` because a force push removed
    /// commits from the remote. Returns `false` if it also has a user's commit that was never
    /// published.
    pub(super) fn has_commits_removed_by_force_push(
        &self,
        branch: &str,
        local: Oid,
        published: Oid,
    ) -> anyhow::Result<bool> {
        for former_tip in self.former_remote_tips(branch)? {
            // `shared` is the newest local commit that the remote had at that time. If the remote
            // no longer has it, a force push removed it.
            let was_removed = match self.merge_base_id(former_tip, local)? {
                Some(shared) => !self.history_contains(published, shared)?,
                None => false,
            };
            if was_removed
                && self.has_only_leeward_commits(
                    local,
                    &[published, former_tip],
                    incident_from_branch(branch),
                )?
            {
                return Ok(true);
            }
        }

        Ok(false)
    }

    /// Returns the commits in the reflogs of the remote-tracking branches that still exist locally.
    fn former_remote_tips(&self, branch: &str) -> anyhow::Result<BTreeSet<Oid>> {
        let mut tips = BTreeSet::new();
        for remote in self.remotes()? {
            let name = format!("refs/remotes/{remote}/{branch}");
            let context = || format!("failed to read the log of `{name}`");

            // Check first, because libgit2 would create a missing reflog when reading it.
            if !self
                .raw
                .reference_has_log(&name)
                .map_err(git_error)
                .with_context(context)?
            {
                continue;
            }

            let log = self
                .raw
                .reflog(&name)
                .map_err(git_error)
                .with_context(context)?;
            tips.extend(
                log.iter()
                    .flat_map(|entry| [entry.id_old(), entry.id_new()]),
            );
        }

        tips.retain(|id| self.raw.find_commit(*id).is_ok());
        Ok(tips)
    }
}

/// Returns whether another process locked or changed the reference.
fn is_race(error: &git2::Error) -> bool {
    matches!(
        error.code(),
        ErrorCode::Locked | ErrorCode::Modified | ErrorCode::NotFound | ErrorCode::Exists
    )
}
