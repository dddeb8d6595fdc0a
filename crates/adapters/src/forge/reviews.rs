//! Asks for reviews, and keeps an earlier approval from merging a plan that has changed since.

use anyhow::Context as _;
use leeward_core::failure::Failure;

use super::error::{ApiError, ApiErrorKind};
use super::find::missing_names;
use super::{Forge, ForgeKind, PullRequest, PullRequestSpec};

/// The hint for a failed request to a team on GitHub. The token of a CI job cannot read teams.
const TEAM_HINT: &str = "check the name of the team, and use a token with the organization's permission \"Members: read\"";

impl Forge {
    /// Requests the missing reviewers, except for the author. Returns a warning for each failed request.
    pub(super) fn request_reviewers(
        &self,
        pull: &mut PullRequest,
        spec: &PullRequestSpec,
    ) -> Vec<Failure> {
        let mut reviewers = missing_names(&spec.reviewers, &pull.reviewers);
        reviewers.retain(|name| !pull.author.name.eq_ignore_ascii_case(name));

        // Send one request per reviewer, because a forge refuses the whole request if it cannot ask
        // one of the reviewers.
        let mut warnings = Vec::new();
        for reviewer in reviewers {
            let names = std::slice::from_ref(&reviewer);
            match self.api().request_reviewers(&self.client, pull, names) {
                Ok(()) => pull.reviewers.push(reviewer),
                Err(error) => warnings.push(self.explain_failed_request(&reviewer, error)),
            }
        }
        warnings
    }

    fn explain_failed_request(&self, reviewer: &str, mut error: ApiError) -> Failure {
        // Here, 404 means an unknown reviewer, so the hint about token permissions would mislead.
        if error.kind == ApiErrorKind::NotFound {
            error.kind = ApiErrorKind::Rejected;
        }
        let is_team = self.project.kind == ForgeKind::GitHub && reviewer.contains('/');
        if is_team && error.kind == ApiErrorKind::Rejected {
            error = error.hint(TEAM_HINT);
        }

        let failure = self.to_failure(error);
        Failure {
            message: format!(
                "`{reviewer}` was not asked for a review: {}",
                failure.message
            ),
            ..failure
        }
    }

    /// Cancels the automatic merge of a pull request, if somebody has scheduled one. Call this before its
    /// branch gets another plan, because a forge can keep that merge across a push.
    pub fn cancel_auto_merge(&self, number: u64) -> anyhow::Result<()> {
        self.api()
            .cancel_auto_merge(&self.client, number)
            .map_err(|error| {
                let hint = "cancel the automatic merge on the forge, and run the command again";
                let is_refused = matches!(error.kind, ApiErrorKind::Forbidden | ApiErrorKind::Rejected);
                self.to_failure(if is_refused { error.hint(hint) } else { error })
            })
            .with_context(|| {
                format!("pull request {number} keeps its plan, because an automatic merge could not be ruled out")
            })
    }

    /// Requests another review from those who have reviewed a pull request.
    pub fn request_reviews_again(&self, number: u64) -> anyhow::Result<()> {
        self.api()
            .request_reviews_again(&self.client, number)
            .map_err(|error| self.to_failure(error))
            .with_context(|| format!("failed to request a new review of pull request {number}"))
    }
}
