//! `preview`: Git before, Git after and the live objects → what merging will do. Writes nothing but, on request, the comments
//! of a pull request.

use super::Answer;
use super::comment::Comments;
use super::merge_preview::{Seen, look};
use super::outputs::{self, Ended, StepOutputs};
use crate::cli::{Format, PreviewArgs};
use crate::git::Repository;
use crate::report::Report as _;

/// What the next steps of a pipeline are told, beside what the exit code means.
const OUTPUTS: [&str; 2] = ["pull-request-number", "operation"];
/// How many bytes the summary of a step may have; GitHub takes 1 MiB.
const SUMMARY: usize = 1_000_000;

/// Runs the verb.
pub(super) fn run(args: &PreviewArgs, format: Format) -> anyhow::Result<Answer> {
    outputs::written(&args.pipeline, &OUTPUTS, shown(args, format))
}

/// Looks, and keeps the comments where that is asked for.
fn shown(args: &PreviewArgs, format: Format) -> Ended {
    let repository = Repository::open(&args.change.repo)?;
    let Seen { report, failure, code, notes } = look(&repository, &args.change, &args.live, &args.builder)?;
    let mut answer = Answer { code, failure, notes, ..Answer::of(&report, format) };
    let summary = report.comments("preview", SUMMARY).into_iter().next();
    let mut told = StepOutputs { summary, findings: report.findings.clone(), ..StepOutputs::default() };
    let branch = report.head.name.as_str();
    let timeout = args.builder.timeout;
    let comments = Comments { asked: &args.comment, timeout, kind: "preview", branch, past: None };
    let parts = |limit| report.comments("preview", limit);
    comments.keep(&repository, parts, (&mut answer, &mut told));
    Ok((answer, told))
}
