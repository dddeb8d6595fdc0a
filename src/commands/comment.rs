//! Handles `--comment` for `preview` and `verify`: posts the report on the pull request and records
//! the result.

use std::time::Duration;

use anyhow::Context as _;
use leeward_adapters::forge::CommentCounts;
use leeward_adapters::git::Repository;
use leeward_core::report::Report;

use super::CommandOutput;
use super::outputs::StepOutputs;
use crate::cli::CommentArgs;
use crate::workflow::shared::comments::{CommentRequest, PullSearch, ScopedReport, post_comments};

/// The settings for posting the reports of a run.
pub(super) struct CommentStep<'a> {
    pub(super) args: &'a CommentArgs,
    pub(super) timeout: Duration,
    /// The kind of report, such as `preview`.
    pub(super) kind: &'static str,
    /// The head branch of the pull request.
    pub(super) branch: &'a str,
    pub(super) search: PullSearch<'a>,
    /// Whether a pull request without an earlier comment gets none.
    pub(super) only_updates: bool,
}

impl CommentStep<'_> {
    /// Posts the comments if `--comment` is set. An error is added to `output`, so that the report
    /// is still printed.
    pub(super) fn post_if_requested(
        &self,
        repository: &Repository,
        reports: &[ScopedReport<'_, impl Report>],
        output: &mut CommandOutput,
        step_outputs: &mut StepOutputs,
    ) {
        // The step output `operation` tells a CI pipeline what happened to the comments.
        let mut operation = "none";
        if self.args.comment {
            match post_comments(repository, &self.to_request(), reports)
                .context("failed to comment on the pull request")
            {
                Ok(posted) => {
                    operation = posted.counts.as_str();
                    step_outputs
                        .values
                        .push(("pull-request-number", posted.pull_request.to_string()));
                    let outcome = if posted.counts == CommentCounts::default() {
                        "unchanged"
                    } else {
                        operation
                    };
                    output.notes.push(format!(
                        "comments of pull request {}: {outcome}",
                        posted.pull_request
                    ));
                }
                Err(error) => output.add_failure(&error),
            }
        }

        step_outputs
            .values
            .push(("operation", operation.to_owned()));
    }

    fn to_request(&self) -> CommentRequest<'_> {
        CommentRequest {
            remote: self.args.remote.as_deref(),
            forge: self.args.forge,
            timeout: self.timeout,
            kind: self.kind,
            pull_request: self.args.pull_request,
            branch: self.branch,
            search: self.search,
            only_updates: self.only_updates,
        }
    }
}
