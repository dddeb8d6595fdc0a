//! Tests the branch rules of a remote: pushes an empty commit in the same way as a proposal, and
//! then deletes the test branch.

use std::thread::sleep;

use anyhow::ensure;
use jiff::Timestamp;

use super::branch_name::{PROBE_BRANCH, incident_from_branch};
use super::identity::configured_identity;
use super::publish::push_attempts;
use super::push::{Attempt, join_messages};
use super::trailers::INCIDENT_TRAILER;
use super::{PUSH_ATTEMPTS, PushOutcome, PushRejection, Remote, Signing};

/// The result of a test push. Each text is the redacted output of Git.
pub enum PushProbe {
    Accepted {
        is_branch_left: bool,
    },
    /// Git has no author, so nothing was sent.
    NoIdentity,
    /// The commit could not be written or signed.
    NoCommit(anyhow::Error),
    Rejected(PushRejection, String),
    AuthFailed(String),
    Inconclusive(String),
}

impl Remote<'_> {
    /// Pushes on top of `base`, or of the branch that an earlier probe has left. `base` has to be
    /// from [`Self::fetch_current_base`], so that no other commit is published.
    ///
    /// # Errors
    /// Fails if the branch cannot be read, or has commits that no probe has made.
    pub fn probe_push(&self, base: &str, now: Timestamp) -> anyhow::Result<PushProbe> {
        let repository = self.repository;
        if configured_identity(&repository.config()?, "committer", now).is_err() {
            return Ok(PushProbe::NoIdentity);
        }
        let base_id = repository.base(Some(base))?.commit.oid()?;
        let id = incident_from_branch(PROBE_BRANCH);
        let message = format!("Test the branch rules [skip ci]\n\n{INCIDENT_TRAILER}: {id}\n");

        // Retry after a lost race. The jobs of all sites start at the same time, and they all push
        // to this branch.
        for (_, pause) in push_attempts(PUSH_ATTEMPTS) {
            sleep(pause);
            let tip = self.fetch_branch(PROBE_BRANCH, None)??.tip;
            let parent = tip.unwrap_or(base_id);
            let tree = repository.read_commit(parent)?.tree_id();
            ensure!(
                repository.has_only_leeward_commits(parent, &[base_id], id)?,
                "branch `{PROBE_BRANCH}` has commits that are neither tests nor in `{base}`"
            );
            let signing = Signing::AsConfigured;
            let commit = match repository.write_commit(tree, &[parent], &message, now, signing) {
                Ok(commit) => Some(commit),
                Err(error) => return Ok(PushProbe::NoCommit(error)),
            };

            let outcome = self.push(commit, PROBE_BRANCH, tip, Attempt::WillRetry)?;
            return Ok(match outcome {
                PushOutcome::Moved { .. } => continue,
                PushOutcome::Pushed | PushOutcome::AlreadyThere => {
                    let deletion = self.push(None, PROBE_BRANCH, commit, Attempt::Last)?;
                    // If the branch has moved, another probe is using it and will try to delete it.
                    let is_taken_over = matches!(deletion, PushOutcome::Moved { .. });
                    PushProbe::Accepted {
                        is_branch_left: !deletion.is_success() && !is_taken_over,
                    }
                }
                PushOutcome::Refused { reason, messages } => {
                    PushProbe::Rejected(reason, join_messages(&messages))
                }
                PushOutcome::AuthFailed { messages } => {
                    PushProbe::AuthFailed(join_messages(&messages))
                }
                PushOutcome::Unreachable { messages } | PushOutcome::Unconfirmed { messages } => {
                    PushProbe::Inconclusive(join_messages(&messages))
                }
            });
        }
        Ok(PushProbe::Inconclusive("the branch kept changing".into()))
    }
}
