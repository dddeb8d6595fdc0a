//! An answer as comments on its pull request, one a part. What was written by people there is left alone.

use std::time::Duration;

use anyhow::Context as _;

use super::Answer;
use super::outputs::StepOutputs;
use crate::cli::CommentArgs;
use crate::failure::outside;
use crate::forge::{Environment, Forge, Marker};
use crate::git::{Remote, Repository};
use crate::workflow::forges::{bare, connect, project};

/// What is kept, and where.
pub(super) struct Comments<'a> {
    /// The flags.
    pub(super) asked: &'a CommentArgs,
    /// How long one answer of the forge may take, in seconds.
    pub(super) timeout: u64,
    /// The kind of the comments, which their marks say.
    pub(super) kind: &'static str,
    /// The branch of the pull request.
    pub(super) branch: &'a str,
    /// What marks a pull request that may be over; `None` where it has to be open.
    pub(super) past: Option<(&'a str, Marker)>,
}

impl Comments<'_> {
    /// Keeps the comments, made for the room of the forge, where that is asked for; says beside the answer what was done.
    pub(super) fn keep(
        &self,
        repository: &Repository,
        parts: impl FnOnce(usize) -> Vec<String>,
        (answer, told): (&mut Answer, &mut StepOutputs),
    ) {
        let kept = self.asked.comment.then(|| self.kept(repository, parts));
        match kept.transpose().context("failed to comment on the pull request") {
            Ok(Some((number, done))) => {
                told.values.extend([("pull-request-number", number.to_string()), ("operation", done.to_owned())]);
                answer.notes.push(format!("comments of pull request {number}: {done}"));
            }
            Ok(None) => {}
            Err(error) => answer.missed(&error),
        }
        // The first value of a name counts.
        told.values.push(("operation", "none".to_owned()));
    }

    /// Keeps the comments; returns the number of the pull request and what was done.
    fn kept(
        &self,
        repository: &Repository,
        parts: impl FnOnce(usize) -> Vec<String>,
    ) -> anyhow::Result<(u64, &'static str)> {
        let remote = repository.remote_for(self.asked.remote.as_deref(), Duration::from_secs(self.timeout))?;
        let forge = connect(project(&remote, self.asked.forge)?, self.timeout)?;
        let named = self.asked.pull_request.or_else(|| Environment::read().pull_request(&forge.project));
        let number = match named {
            Some(number) => number,
            None => self.of_branch(&forge, &remote)?,
        };
        let parts = parts(forge.project.kind.limit());
        Ok((number, forge.comment(number, self.kind, &parts)?.word()))
    }

    /// Returns the pull request of the branch: the open one, or the one that is over.
    fn of_branch(&self, forge: &Forge, remote: &Remote<'_>) -> anyhow::Result<u64> {
        let branch = bare(remote, self.branch);
        if let Some(open) = forge.open_pull(branch)? {
            return Ok(open.number);
        }
        let (found, state) = match &self.past {
            Some((base, marker)) => (forge.find(branch, bare(remote, base), marker)?, "known"),
            None => (None, "open"),
        };
        let absent =
            || outside(format!("there is no {state} pull request of `{branch}`")).hint("--pull-request NUMBER");
        Ok(found.ok_or_else(absent)?.number)
    }
}
