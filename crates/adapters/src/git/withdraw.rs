//! Deletes a proposal branch locally and on the remote.
//!
//! A branch with a user's commit is never deleted, even if that commit is pushed concurrently.

use std::thread::sleep;

use anyhow::Context as _;
use git2::{BranchType, Oid};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::suggestion::{Hint, SuggestedCommand};

use super::branch_name::incident_from_branch;
use super::commit_info::Commit;
use super::error::git_error;
use super::hints;
use super::open::Repository;
use super::publish::{PUSH_ATTEMPTS, push_attempts};
use super::push::{Attempt, PushOutcome, join_messages};
use super::remote::Remote;
use super::trailers::is_unmodified_leeward_commit;

/// The result of deleting a proposal branch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BranchDeletion {
    /// The former tip of the local branch, if it was deleted.
    pub local_tip: Option<Commit>,
    /// The former tip of the remote branch, if it was deleted.
    pub remote_tip: Option<Commit>,
    /// The reason why the remote may still have the branch.
    pub failure: Option<Failure>,
}

/// The result of deleting the branch on the remote.
enum RemoteDeletion {
    /// The branch was deleted, and had this tip.
    Deleted(Commit),
    /// The branch does not exist, or is kept because it is merged.
    NotNeeded,
    /// The branch may still exist. `tip` is its last known commit.
    Failed { push: PushOutcome, tip: Option<Oid> },
}

impl Repository {
    /// Deletes a proposal branch locally and on `remote`. A branch that is merged into `base` is
    /// kept.
    ///
    /// # Errors
    /// Refuses a branch that is checked out or has a user's commit. Nothing is changed in that
    /// case.
    pub fn withdraw(
        &self,
        branch: &str,
        base: &str,
        remote: Option<&Remote<'_>>,
    ) -> anyhow::Result<BranchDeletion> {
        self.refuse_checked_out(branch)?;
        self.refuse_locked(branch)?;

        // Check the local branch first and delete it last, so that a refusal changes nothing.
        let local_tip = match self.tip(&format!("refs/heads/{branch}"))? {
            Some(tip) => self.deletable_tip(branch, tip, base, hints::rename_branch(branch))?,
            None => None,
        };
        let (remote_tip, failure) = match remote {
            Some(remote) => match remote.delete_branch(branch, base)? {
                RemoteDeletion::Deleted(tip) => (Some(tip), None),
                RemoteDeletion::NotNeeded => (None, None),
                RemoteDeletion::Failed { push, tip } => {
                    (None, remote.deletion_error(&push, branch, tip))
                }
            },
            None => (None, None),
        };
        if let Some(tip) = &local_tip {
            self.delete_local_branch(branch, tip)
                .with_context(|| format!("failed to remove branch `{branch}`"))?;
        }

        Ok(BranchDeletion {
            local_tip,
            remote_tip,
            failure,
        })
    }

    /// Returns whether leeward has written every commit of `branch` that `base` lacks.
    pub fn has_only_own_commits(
        &self,
        branch: &str,
        tip: &Commit,
        base: &Commit,
    ) -> anyhow::Result<bool> {
        for commit in self.walk_commits(tip.oid()?, &[base.oid()?])? {
            if !is_unmodified_leeward_commit(&commit?, incident_from_branch(branch)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the tip of a branch that can be deleted, or `None` if the branch is merged.
    ///
    /// # Errors
    /// Refuses a branch with a user's commit, and suggests `rename_hint` to keep it.
    fn deletable_tip(
        &self,
        branch: &str,
        tip: Oid,
        base: &str,
        rename_hint: Hint,
    ) -> anyhow::Result<Option<Commit>> {
        let base = self.base(Some(base))?.commit.oid()?;
        if self.history_contains(base, tip)? {
            return Ok(None);
        }

        for commit in self.walk_commits(tip, &[base])? {
            let commit = commit?;
            if is_unmodified_leeward_commit(&commit, incident_from_branch(branch)) {
                continue;
            }

            // Without the merge base, an old commit of the base looks like a user's commit.
            if self.is_shallow() && self.merge_base_id(base, tip)?.is_none() {
                let message = format!(
                    "this shallow clone does not have the commit where `{branch}` left the base"
                );
                return Err(refused(message).hint(hints::fetch_full_history()).into());
            }

            let commit = Commit::from_raw(&commit);
            let message = format!(
                "somebody else made commit {} `{}` on `{branch}`",
                commit.short_id(),
                commit.summary
            );

            return Err(refused(message).hint(rename_hint).into());
        }

        Ok(Some(Commit::from_raw(&self.read_commit(tip)?)))
    }

    /// Deletes a local branch and its configuration if it still points to `expected`.
    pub(super) fn delete_local_branch(
        &self,
        branch: &str,
        expected: &Commit,
    ) -> anyhow::Result<()> {
        let mut local_branch = self
            .raw
            .find_branch(branch, BranchType::Local)
            .map_err(git_error)?;
        if local_branch.get().target() != Some(expected.oid()?) {
            let message = "somebody moved it in the meantime; nothing was removed here";
            return Err(external(message).hint("run the command again").into());
        }
        // libgit2 fails if the branch moved after it was read.
        Ok(local_branch.delete().map_err(git_error)?)
    }
}

impl Remote<'_> {
    /// Checks and deletes the remote branch, and starts again if it moves in between.
    fn delete_branch(&self, branch: &str, base: &str) -> anyhow::Result<RemoteDeletion> {
        for (attempt, pause) in push_attempts(PUSH_ATTEMPTS) {
            sleep(pause);
            let tip = match self.fetch_branch(branch, Some(self.short_branch_name(base)))? {
                Ok(fetched) => fetched.tip,
                Err(error) => {
                    let push = PushOutcome::from_error(error);
                    return Ok(RemoteDeletion::Failed { push, tip: None });
                }
            };

            let Some(id) = tip else {
                return Ok(RemoteDeletion::NotNeeded);
            };

            let Some(commit) =
                self.repository
                    .deletable_tip(branch, id, base, self.rename_hint(branch, id))?
            else {
                return Ok(RemoteDeletion::NotNeeded);
            };

            let attempt_kind = if attempt + 1 < PUSH_ATTEMPTS {
                Attempt::WillRetry
            } else {
                Attempt::Last
            };
            // Pushing no commit deletes the branch, provided that it is still at `tip`.
            match self.push(None, branch, tip, attempt_kind)? {
                PushOutcome::Moved { .. } => {}
                push if push.is_success() => {
                    self.repository
                        .delete_tracking_ref(&self.tracking_ref(&self.push_remote_name, branch))?;
                    return Ok(RemoteDeletion::Deleted(commit));
                }
                push => return Ok(RemoteDeletion::Failed { push, tip }),
            }
        }

        let message = format!(
            "gave up: `{branch}` on `{}` kept changing; nothing was removed",
            self.name
        );
        Err(external(message).hint("run the command again").into())
    }

    /// Suggests an atomic push that renames the remote branch and so keeps its commits.
    fn rename_hint(&self, branch: &str, tip: Oid) -> Hint {
        SuggestedCommand::git("push")
            .switch("--atomic")
            .switch(&format!("--force-with-lease={branch}:{tip}"))
            .operand(&self.name)
            .operand(format!(
                "{tip}:refs/heads/{}",
                hints::kept_branch_name(branch)
            ))
            .operand(format!(":refs/heads/{branch}"))
            .into()
    }

    pub(super) fn deletion_error(
        &self,
        push: &PushOutcome,
        branch: &str,
        tip: Option<Oid>,
    ) -> Option<Failure> {
        let (messages, hint) = match push {
            PushOutcome::Refused { messages, .. } | PushOutcome::AuthFailed { messages } => {
                let hint = match tip {
                    // The lease protects commits that are pushed before the user runs this command.
                    Some(tip) => SuggestedCommand::git("push")
                        .switch(&format!("--force-with-lease={branch}:{tip}"))
                        .operand(&self.name)
                        .operand(format!(":refs/heads/{branch}"))
                        .into(),
                    // The branch could not be fetched, so it may have a user's commits.
                    None => Hint::from("give Git access to the remote, then run the command again"),
                };
                (messages, hint)
            }
            PushOutcome::Unreachable { messages } | PushOutcome::Unconfirmed { messages } => {
                (messages, Hint::from("run the command again"))
            }
            PushOutcome::Pushed | PushOutcome::AlreadyThere | PushOutcome::Moved { .. } => {
                return None;
            }
        };

        let message = format!(
            "`{branch}` may still be on `{}`: {}",
            self.name,
            join_messages(messages)
        );
        Some(external(message).hint(hint))
    }
}
