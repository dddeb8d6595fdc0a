//! Closes a pull request that is no longer needed, so that later runs can tell it from one that a
//! person has declined.

use anyhow::Context as _;

use super::{Forge, Marker, PullRequest, PullRequestState, body};

const OBSOLETE_MARKER: &str = "<!-- leeward:obsolete -->";

impl PullRequest {
    /// Returns whether [`Forge::close_as_obsolete`] has closed it.
    pub fn is_obsolete(&self) -> bool {
        self.body.starts_with(OBSOLETE_MARKER)
    }
}

impl Forge {
    /// Returns leeward's open pull request from `head`, unless somebody has reviewed it, edited its
    /// text, made it a draft, or reopened it after [`Self::close_as_obsolete`].
    pub fn find_untouched(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> anyhow::Result<Option<PullRequest>> {
        let is_unedited = |pull: &PullRequest| {
            pull.is_ours
                && pull.state == PullRequestState::Open
                && pull.base == base
                && body::is_unedited(&pull.title, &pull.body, marker)
        };
        let Some(pull) = self.find(head, base, marker)?.filter(is_unedited) else {
            return Ok(None);
        };

        let is_reviewed = self
            .api()
            .is_reviewed(&self.client, pull.number)
            .map_err(|error| self.to_failure(error))
            .with_context(|| {
                format!("failed to read the reviews of pull request {}", pull.number)
            })?;
        Ok((!is_reviewed).then_some(pull))
    }

    /// Puts `note` above the description, and closes the pull request.
    pub fn close_as_obsolete(&self, pull: &PullRequest, note: &str) -> anyhow::Result<()> {
        let text = format!("{OBSOLETE_MARKER}\n{note}\n\n{}", pull.body);
        let api = self.api();
        api.edit(&self.client, pull.number, None, Some(&text))
            .and_then(|()| api.close(&self.client, pull.number))
            .map_err(|error| self.to_failure(error))
            .with_context(|| format!("failed to close pull request {}", pull.number))
    }
}
