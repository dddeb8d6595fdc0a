//! `leeward propose`: commits a recovery, and optionally pushes it and opens a pull request.

use jiff::Timestamp;
use leeward_adapters::git::Signing;
use leeward_core::plan::Delivery;
use leeward_core::report::{PlanReport, Report as _};

use super::CommandOutput;
use super::outputs::{self, StepOutputs};
use super::recovery::{check_typed_flags, open_workspace, to_recovery_request, update_selection};
use super::recovery_output::to_output;
use super::session::Session;
use crate::cli::{Format, ProposeArgs};
use crate::workflow::propose::{self, ProposeRequest, PullRequestOptions, PushOptions};
use crate::workflow::recovery::RecoveryRequest;

/// The names of the values that later steps of a CI pipeline can read.
const PIPELINE_OUTPUTS: [&str; 5] = [
    "branch",
    "commit",
    "pull-request-url",
    "pull-request-number",
    "operation",
];
/// GitHub accepts a step summary of up to 1 MiB.
const MAX_SUMMARY_BYTES: usize = 1_000_000;

pub(super) fn run(
    args: &ProposeArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    outputs::finish_step(
        &args.pipeline,
        &PIPELINE_OUTPUTS,
        run_workflow(args, session, format, now),
    )
}

fn run_workflow(
    args: &ProposeArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<(CommandOutput, StepOutputs)> {
    let workspace = open_workspace(&args.recovery)?;
    let mut notes = Vec::new();
    let delivery = match args.push.push_to {
        Some(_) => Delivery::Immediate,
        None => Delivery::Reviewed,
    };
    let recovery = to_recovery_request(&args.recovery, delivery, now, &mut notes)?;
    let mut request = to_request(args, recovery);
    check_typed_flags(&workspace, session, request.recovery.incident.stage)?;
    update_selection(&workspace, &mut request.recovery.selection);
    let mut outcome = propose::execute(&workspace, request, now)?;
    outcome.notes.extend(notes);

    let pipeline_outputs = step_outputs(&outcome.report);
    Ok((to_output(outcome, session, format), pipeline_outputs))
}

fn to_request(args: &ProposeArgs, recovery: RecoveryRequest) -> ProposeRequest {
    let signing = if args.sign {
        Signing::Always
    } else if args.no_sign {
        Signing::Never
    } else {
        Signing::AsConfigured
    };

    let pull_request = args.pull.pr.then(|| PullRequestOptions {
        forge: args.pull.forge,
        labels: args.pull.label.clone(),
        reviewers: args.pull.reviewer.clone(),
        is_draft: args.pull.draft,
        reopen: args.pull.reopen,
    });
    let push = args.push.push.then(|| PushOptions {
        remote: args.push.remote.clone(),
        direct_branch: args.push.push_to.clone(),
        timeout: recovery.build.timeout,
        pull_request,
        live_files: args.pull.live.clone(),
    });

    ProposeRequest {
        recovery,
        signing,
        push,
    }
}

fn step_outputs(report: &PlanReport) -> StepOutputs {
    let proposal = report.proposal.as_ref();
    let pull = proposal.and_then(|proposal| proposal.pull_request.as_ref());
    // An output that is left out here is written as empty.
    let mut values = Vec::new();
    if let Some(proposal) = proposal {
        values.push(("branch", proposal.branch.clone()));
        values.push(("commit", proposal.commit.clone()));
    }
    if let Some(pull) = pull {
        values.push(("pull-request-url", pull.url.clone()));
        values.push(("pull-request-number", pull.number.to_string()));
    }
    let operation = pull.map_or("none", |pull| pull.operation.as_str());
    values.push(("operation", operation.to_owned()));

    // Without a pull request, link to the page that compares the branches.
    let url = pull
        .map(|pull| &pull.url)
        .or(proposal.and_then(|proposal| proposal.compare_url.as_ref()));
    let link = url.map_or_default(|url| format!("\n<{url}>\n"));
    let cluster_findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);

    StepOutputs {
        values,
        summary: Some(format!("{}{link}\n", report.markdown(MAX_SUMMARY_BYTES))),
        findings: report
            .findings
            .iter()
            .chain(cluster_findings)
            .cloned()
            .collect(),
        exit_1_meaning: None,
    }
}
