//! Asks the reviewers of a pull request to look at it again.

use anyhow::Context as _;

use super::Forge;

impl Forge {
    /// Requests another review from those who have reviewed a pull request.
    #[doc(hidden)]
    pub fn request_reviews_again(&self, number: u64) -> anyhow::Result<()> {
        self.api()
            .request_reviews_again(&self.client, number)
            .map_err(|error| self.to_failure(error))
            .with_context(|| format!("failed to request a new review of pull request {number}"))
    }
}
