//! Closes the pull requests of a branch that `leeward withdraw` deletes. This includes those of
//! other users, which cannot be merged without the branch either.

use anyhow::Context as _;

use super::Forge;
use super::error::ApiError;
use super::types::{Marker, PullRequest, PullRequestAction, PullRequestOutcome, PullRequestState};

impl Forge {
    /// Closes all open pull requests from `head`, and returns the first of them.
    ///
    /// If none is open, returns the newest closed or merged one with `marker`. `base` only narrows
    /// that search.
    pub fn close(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> anyhow::Result<Option<PullRequestOutcome>> {
        let closed = self
            .try_close(head, base, marker)
            .map_err(|error| self.to_failure(error));
        closed.with_context(|| format!("failed to close the pull request of `{head}`"))
    }

    fn try_close(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> Result<Option<PullRequestOutcome>, ApiError> {
        let mut first_closed = None;
        for pull in self
            .list_pulls(head, base, marker)?
            .into_iter()
            .filter(|pull| pull.state.is_open())
        {
            self.api().close(&self.client, pull.number)?;
            first_closed = first_closed.or(Some(PullRequest {
                state: PullRequestState::Closed,
                ..pull
            }));
        }

        let (pull, action) = match first_closed {
            Some(pull) => (Some(pull), PullRequestAction::Closed),
            None => (
                self.find_current(head, base, marker)?,
                PullRequestAction::Nothing,
            ),
        };

        Ok(pull.map(|pull| PullRequestOutcome {
            pull,
            action,
            warnings: Vec::new(),
        }))
    }
}
