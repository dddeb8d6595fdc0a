//! Publishes a proposal: fetches, creates the commit, pushes, and starts again if another push came
//! first.
//!
//! Each attempt recomputes the commit instead of rebasing it. Publishing stops if the inputs of
//! that computation differ between attempts, because the result would no longer be the change that
//! the user requested.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand};

use super::branch::BranchContention;
use super::branch_name::is_proposal_branch;
use super::commit_info::Commit;
use super::hints;
use super::push::{Attempt, PushOutcome};
use super::remote::{Remote, RemoteError};

/// The default number of attempts for a push that loses a race.
pub const PUSH_ATTEMPTS: u32 = 5;

/// The pauses after lost races. Jitter keeps competing processes from colliding again.
const PUSH_BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(200))
    .with_max_delay(Duration::from_secs(10))
    .without_max_times()
    .with_jitter();

/// Returns the number of each attempt to push, with the pause before it.
pub(super) fn push_attempts(count: u32) -> impl Iterator<Item = (u32, Duration)> {
    let pauses = std::iter::once(Duration::ZERO).chain(PUSH_BACKOFF.build());
    (0..count).zip(pauses)
}

#[derive(Debug, Clone, Copy)]
pub struct PushDestination<'a> {
    /// The remote branch to update: a proposal branch, or the target of a push without a pull
    /// request.
    pub branch: &'a str,
    /// The branch of the remote that the proposal starts from; `None` for the remote's default.
    pub base: Option<&'a str>,
    /// The maximum number of attempts.
    pub max_attempts: u32,
}

/// The commit that one attempt tries to push.
#[derive(Debug, Clone)]
pub struct PushCandidate {
    pub commit: Commit,
    /// The named inputs of the commit, such as the text of `leeward.yaml`. They must be the same
    /// in every attempt.
    pub inputs: BTreeMap<String, String>,
}

/// The result of publishing a proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Publication {
    /// The commit, which exists locally even if the push failed.
    pub commit: Commit,
    pub push: PushOutcome,
    pub attempts: u32,
    /// The error to report, or `None` if the remote has the commit.
    pub failure: Option<Failure>,
}

impl Remote<'_> {
    /// Pushes the commit that `create_commit` returns. Returns `None` if there is nothing to push.
    ///
    /// `create_commit` runs after each fetch and receives the attempt number, starting at 0. It
    /// runs once even if the remote is unreachable, so that the commit exists locally.
    ///
    /// # Errors
    /// Passes on errors of `create_commit`. Refuses inputs that changed between attempts, a commit
    /// that is not a fast-forward, and a proposal branch on an empty remote, where it would become
    /// the default branch.
    pub fn publish(
        &self,
        destination: &PushDestination<'_>,
        mut create_commit: impl FnMut(u32) -> anyhow::Result<Option<PushCandidate>>,
    ) -> anyhow::Result<Option<Publication>> {
        for branch in [Some(destination.branch), destination.base]
            .into_iter()
            .flatten()
        {
            check_branch_name(branch)?;
        }

        let mut first_inputs: Option<BTreeMap<String, String>> = None;
        let mut last_attempt = None;
        let max_attempts = destination.max_attempts.max(1);
        for (attempt, pause) in push_attempts(max_attempts) {
            // The span lasts until the end of this attempt.
            let _retry_span =
                (attempt > 0).then(|| tracing::info_span!("wait before the next push"));
            sleep(pause);

            // `fetched` is an `Err` if the remote is unreachable. That is handled further down,
            // after the commit has been created locally.
            let fetched = self.fetch_branch(destination.branch, destination.base)?;
            let candidate = match create_commit(attempt) {
                // Another process in this repository updated the same branch.
                Err(error) if error.is::<BranchContention>() && attempt + 1 < max_attempts => {
                    continue;
                }
                candidate => candidate?,
            };

            let Some(candidate) = candidate else {
                return Ok(None);
            };

            if let Some(first_inputs) = &first_inputs
                && let Some(name) = changed_input(first_inputs, &candidate.inputs)
            {
                let message = format!(
                    "`{name}` changed at `{}` while leeward was running; nothing was pushed",
                    self.name
                );
                return Err(refused(message).hint("run the command again").into());
            }

            first_inputs.get_or_insert(candidate.inputs);

            let push = match fetched {
                Err(error) => PushOutcome::from_error(error),
                Ok(fetched)
                    if fetched.is_remote_empty && is_proposal_branch(destination.branch) =>
                {
                    return Err(self.empty_remote_error().into());
                }
                Ok(fetched) => self.push_if_fast_forward(
                    &candidate.commit,
                    destination.branch,
                    fetched.tip,
                    attempt,
                    max_attempts,
                )?,
            };

            let lost_race = matches!(push, PushOutcome::Moved { .. });
            last_attempt = Some((candidate.commit, push, attempt + 1));
            if !lost_race {
                break;
            }
        }

        let Some((commit, push, attempts)) = last_attempt else {
            return Ok(None);
        };

        self.finish_publication(destination.branch, commit, push, attempts)
            .map(Some)
    }

    /// Pushes `commit` if it contains `tip`, the fetched tip of the remote branch, or there is
    /// none.
    fn push_if_fast_forward(
        &self,
        commit: &Commit,
        branch: &str,
        tip: Option<git2::Oid>,
        attempt: u32,
        max_attempts: u32,
    ) -> anyhow::Result<PushOutcome> {
        let id = commit.oid()?;
        let attempt_kind = if attempt + 1 < max_attempts {
            Attempt::WillRetry
        } else {
            Attempt::Last
        };

        match tip {
            Some(tip) if !self.repository.history_contains(id, tip)? => {
                if attempt == 0 {
                    // The branch may have moved between reading it and making the commit. Report a
                    // lost race once, so that the caller tries again.
                    return Ok(PushOutcome::Moved { to: None });
                }

                let message = format!(
                    "branch `{branch}` on `{}` has commits that the proposal does not include",
                    self.name
                );
                Err(refused(message)
                    .hint(Hint::flag(Flag::BASE, format!("{}/{branch}", self.name)))
                    .into())
            }
            tip => self.push(Some(id), branch, tip, attempt_kind),
        }
    }

    /// Updates the local references after a successful push, and builds the result.
    fn finish_publication(
        &self,
        branch: &str,
        commit: Commit,
        mut push: PushOutcome,
        attempts: u32,
    ) -> anyhow::Result<Publication> {
        if push.is_success() {
            self.repository.update_tracking_ref(
                &self.tracking_ref(&self.push_remote_name, branch),
                commit.oid()?,
            )?;
            if is_proposal_branch(branch) {
                self.repository.sync_local_branch(branch, commit.oid()?)?;
            }
        }

        // After a lost race, look up where the branch is now, for the error message.
        if let PushOutcome::Moved { to } = &mut push {
            *to = RemoteError::catch(self.tip(branch))?
                .ok()
                .flatten()
                .map(|id| id.to_string());
        }

        let failure = self.push_failure(&push, branch, &commit);
        Ok(Publication {
            commit,
            push,
            attempts,
            failure,
        })
    }

    fn empty_remote_error(&self) -> Failure {
        let message = format!(
            "remote `{}` is empty: the first branch that is pushed would become its default",
            self.name
        );
        refused(message).hint(
            SuggestedCommand::git("push")
                .operand(&self.name)
                .operand("HEAD"),
        )
    }
}

/// Refuses an invalid branch name, which Git could interpret as an option or a refspec.
fn check_branch_name(text: &str) -> Result<(), Failure> {
    if git2::Reference::is_valid_name(&format!("refs/heads/{text}"))
        && !text.starts_with(['-', '+'])
    {
        return Ok(());
    }
    Err(refused(format!(
        "`{}` is not a valid branch name",
        text.escape_debug()
    ))
    .hint(hints::choose_target_branch()))
}

/// Returns the name of an input that was changed, removed or added.
fn changed_input<'a>(
    before: &'a BTreeMap<String, String>,
    now: &'a BTreeMap<String, String>,
) -> Option<&'a String> {
    let changed_or_removed = before
        .iter()
        .filter(|(name, value)| now.get(*name) != Some(value))
        .map(|(name, _)| name);
    changed_or_removed
        .chain(now.keys().filter(|name| !before.contains_key(*name)))
        .next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_input_that_changed() {
        let inputs = |pairs: &[(&str, &str)]| -> BTreeMap<String, String> {
            pairs
                .iter()
                .map(|(name, id)| ((*name).to_owned(), (*id).to_owned()))
                .collect()
        };
        let before = inputs(&[("a", "1"), ("b", "2")]);

        assert_eq!(
            changed_input(&before, &inputs(&[("a", "1"), ("b", "2")])),
            None
        );
        assert_eq!(
            changed_input(&before, &inputs(&[("a", "1"), ("b", "3")])).unwrap(),
            "b"
        );
        assert_eq!(changed_input(&before, &inputs(&[("a", "1")])).unwrap(), "b");
        assert_eq!(
            changed_input(&before, &inputs(&[("a", "1"), ("b", "2"), ("c", "3")])).unwrap(),
            "c"
        );
    }
}
