//! `leeward preview`: shows how merging a change affects the live cluster, and can post that on the
//! pull request.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use leeward_core::report::Report as _;

use super::CommandOutput;
use super::comment::CommentStep;
use super::outputs::{self, StepOutputs, StepResult};
use super::session::Session;
use crate::cli::{Format, PreviewArgs, SecretsArg};
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::preview::{self, LiveOptions, PreviewRequest, SecretAccess};
use crate::workflow::shared::comments::{PullSearch, ScopedReport};

/// The names of the values that later steps of a CI pipeline can read.
const PIPELINE_OUTPUTS: [&str; 2] = ["pull-request-number", "operation"];
/// The exit code of a preview in which something changes.
const CHANGES_FOUND: u8 = 1;
/// GitHub limits the summary of a step to 1 MiB.
const MAX_SUMMARY_BYTES: usize = 1_000_000;

pub(super) fn run(
    args: &PreviewArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    outputs::finish_step(
        &args.pipeline,
        &PIPELINE_OUTPUTS,
        preview_and_comment(args, session, format, now),
    )
}

fn preview_and_comment(
    args: &PreviewArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> StepResult {
    let mut request = to_request(args);
    let workspace = Workspace::open(&request.repository, request.build)?;
    workspace.enable_helm_charts()?;
    workspace.update_selectors(&mut request.clusters);
    let mut outcome = preview::execute(&workspace, &request, Some(now))?;
    if args.fail_on_risk {
        outcome.fail_on_risk();
    }

    let exit_code = outcome.exit_code();
    let report = outcome.report;
    let mut output = CommandOutput {
        exit_code,
        failure: outcome.failure,
        notes: outcome.notes,
        ..CommandOutput::from_report(&report, format)
    };
    if output.failure.is_none() && exit_code == CHANGES_FOUND && !args.comment.comment {
        // Remove a remote such as `origin/` from the start of the branch name.
        let name = &report.head.name;
        let branch = &name[name.rfind("leeward/").unwrap_or_default()..];
        let steps = session.complete_steps(session.steps_for_untested_branch(branch, None));
        output = output.with_steps(&steps, false);
    }

    // A long report is split into several comments. The job summary has room for only the first.
    let summary = report
        .comments("preview", MAX_SUMMARY_BYTES)
        .into_iter()
        .next();
    let mut step_outputs = StepOutputs {
        summary,
        findings: report.findings.clone(),
        ..StepOutputs::default()
    };

    let comment_step = CommentStep {
        args: &args.comment,
        timeout: Duration::from_secs(args.builder.timeout),
        kind: "preview",
        branch: &report.head.name,
        search: PullSearch::OpenOnly,
        // If nothing changes, post no new comment. Still update an earlier one, so that it does not
        // keep outdated warnings.
        only_updates: exit_code == 0,
    };
    comment_step.post_if_requested(
        workspace.repository()?,
        &[ScopedReport {
            scope: comment_scope(args),
            report: &report,
        }],
        &mut output,
        &mut step_outputs,
    );

    Ok((output, step_outputs))
}

/// Returns the key that identifies this job's comment. Jobs that differ in `--context`, `--cluster`
/// or `--git-only` keep separate comments.
fn comment_scope(args: &PreviewArgs) -> String {
    let context = args.live.api_server.context.as_deref().unwrap_or_default();
    let clusters: BTreeSet<&str> = args.change.cluster.iter().map(String::as_str).collect();
    let mode = if args.live.git_only { "\ngit-only" } else { "" };
    format!("{context}\n{}{mode}", Vec::from_iter(clusters).join(","))
}

fn to_request(args: &PreviewArgs) -> PreviewRequest {
    let PreviewArgs { change, live, .. } = args;
    let build = args.builder.to_options();

    PreviewRequest {
        repository: RepositoryOptions {
            path: change.repo.clone(),
            base: change.base.clone(),
        },
        head: change.head.clone(),
        clusters: change.cluster.clone(),
        restrictor: change.load_restrictor.map(Into::into),
        build,
        live: LiveOptions {
            is_git_only: live.git_only,
            files: live.live.clone(),
            access: live.api_server.to_kube_options(build.timeout),
            controller: live.controller,
            server_dry_run: live.server_dry_run,
            secrets: match live.secrets {
                SecretsArg::None => SecretAccess::None,
                SecretsArg::Metadata => SecretAccess::Metadata,
                SecretsArg::KeyedDigest => SecretAccess::KeyedDigest,
            },
            operator_version: live.operator_version.clone(),
        },
    }
}
