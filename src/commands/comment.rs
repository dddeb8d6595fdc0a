//! Handles `--comment` for `preview` and `verify`: posts the report on the pull request and records the result.

use std::time::Duration;

use anyhow::Context as _;

use super::Answer;
use super::outputs::StepOutputs;
use crate::cli::CommentArgs;
use crate::forge::Marker;
use crate::git::Repository;
use crate::workflow::comments::{CommentRequest, post_comments};

// RENAME: CommentStep
pub(super) struct Comments<'a> {
    // RENAME: args
    pub(super) asked: &'a CommentArgs,
    // RENAME: timeout_seconds
    pub(super) timeout: u64,
    /// See [`CommentRequest::kind`].
    pub(super) kind: &'static str,
    /// The head branch of the pull request.
    pub(super) branch: &'a str,
    /// See [`CommentRequest::closed_pull`].
    // RENAME: closed_pull
    pub(super) past: Option<(&'a str, Marker)>,
}

impl Comments<'_> {
    /// Posts the comments if `--comment` is set. An error is added to `output`, so that the report is still printed.
    // RENAME: post_if_requested
    pub(super) fn keep(
        &self,
        repository: &Repository,
        render: impl FnOnce(usize) -> Vec<String>,
        output: &mut Answer,
        step: &mut StepOutputs,
    ) {
        let mut operation = "none";
        if self.asked.comment {
            match post_comments(repository, &self.to_request(), render).context("failed to comment on the pull request")
            {
                Ok(posted) => {
                    operation = posted.operation.as_str();
                    step.values.push(("pull-request-number", posted.pull_request.to_string()));
                    output.notes.push(format!("comments of pull request {}: {operation}", posted.pull_request));
                }
                Err(error) => output.missed(&error),
            }
        }
        step.values.push(("operation", operation.to_owned()));
    }

    fn to_request(&self) -> CommentRequest<'_> {
        CommentRequest {
            remote: self.asked.remote.as_deref(),
            forge: self.asked.forge,
            timeout: Duration::from_secs(self.timeout),
            kind: self.kind,
            pull_request: self.asked.pull_request,
            branch: self.branch,
            closed_pull: self.past.as_ref().map(|(base, marker)| (*base, marker)),
        }
    }
}
