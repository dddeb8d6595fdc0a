//! `leeward advance`: takes the next safe step of every incident.

use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::errors::{error_messages, to_failure};
use leeward_adapters::git::Signing;
use leeward_adapters::net::pushgateway::Metrics;
use leeward_core::advance::AdvanceState;
use leeward_core::failure::{hint_of, kind_of};
use leeward_core::next_step::by_hand;
use leeward_core::report::{AdvanceOutcome, AdvanceReport, failure_json_with_report};
use leeward_core::suggestion::{Hint, Subcommand};

use super::CommandOutput;
use super::error_advice::fit_hint;
use super::monitoring::{Job, Monitoring};
use super::session::Session;
use crate::cli::{AdvanceArgs, Format};
use crate::state::RepositoryOptions;
use crate::workflow::advance::{self, AdvanceRequest};

pub(super) fn run(
    args: &AdvanceArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
    monitoring: Option<Monitoring<'_>>,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let request = to_request(args);
    let result = advance::run(&request, now, on_progress);

    // Push no metrics for a dry run. It protects no backups, so monitoring must not count it as a
    // run of the job.
    if let Some(monitoring) = monitoring.filter(|_| !request.is_dry_run) {
        let interval = monitoring.interval();
        let metrics = match &result {
            Ok((outcome, None)) => Metrics::Complete(outcome.metrics(now, interval)),
            Ok((_, Some(_))) | Err(_) => {
                Metrics::Partial(AdvanceReport::metrics_of_failed_run(now, interval))
            }
        };
        let job = Job {
            name: "leeward-advance",
            repository: &request.repository,
            remote: request.remote.as_deref(),
            context: request.access.context.as_deref(),
            clusters: &[],
        };
        monitoring.push(&job, &metrics);
    }

    let (mut outcome, error) = result?;
    if format.is_text() {
        complete_key_hints(&mut outcome.report, session);
    }
    let output = match &error {
        Some(error) if format == Format::Json => {
            CommandOutput::success(to_failure_json(&request.repository, error, &outcome))
        }
        // Suggest the next run only with `--wait`. Without it, a scheduler starts that run. A
        // dry run has started nothing to wait for.
        None if args.mode.wait && !request.is_dry_run => add_next_run(
            CommandOutput::from_report(&outcome, format),
            &outcome.report,
            session,
        ),
        _ => CommandOutput::from_report(&outcome, format),
    };
    Ok(CommandOutput {
        exit_code: outcome.report.state.exit_code(),
        failure: error.as_ref().map(to_failure),
        is_failure_in_text: format != Format::Json,
        ..output
    })
}

/// Adds the flags of this run, such as `--context`, to each suggested `leeward key` command that
/// disables an old key.
fn complete_key_hints(report: &mut AdvanceReport, session: &Session<'_>) {
    let clusters = report.clusters.iter_mut();
    for hint in clusters.flat_map(|cluster| &mut cluster.progress.hints) {
        if matches!(hint, Hint::Command(command) if command.is_leeward(Subcommand::Key)) {
            session.complete_hint(hint);
        }
    }
}

/// Ends the text with the command that continues after whatever this run waits for.
fn add_next_run(
    output: CommandOutput,
    report: &AdvanceReport,
    session: &Session<'_>,
) -> CommandOutput {
    let results = report.clusters.iter().map(|cluster| &cluster.progress);
    let steps = session.complete_steps(Vec::from_iter(by_hand::step_after_advance(results)));
    // In a state more urgent than `Waiting`, the report already names a first step, so the command
    // is labelled "Then" instead of "Next".
    output.with_steps(&steps, report.state > AdvanceState::Waiting)
}

fn to_failure_json(
    repository: &RepositoryOptions,
    error: &anyhow::Error,
    outcome: &AdvanceOutcome,
) -> String {
    let messages = error_messages(error);
    let (message, causes) = messages.split_first().expect("an error has a message");
    let hint = hint_of(error)
        .and_then(|hint| fit_hint("advance", repository, hint))
        .map(|hint| hint.to_string());
    failure_json_with_report(
        kind_of(error),
        message,
        causes,
        hint.as_deref(),
        Some(outcome),
    )
}

fn to_request(args: &AdvanceArgs) -> AdvanceRequest {
    let build = args.builder.to_options();
    // A dry run changes nothing, so repeating it would wait for its own steps.
    let waits = args.mode.wait && !args.mode.dry_run;

    AdvanceRequest {
        repository: RepositoryOptions {
            path: args.repo.clone(),
            base: args.base.clone(),
        },
        build,
        access: args.api_server.to_kube_options(build.timeout),
        reads_secrets: (args.read_secrets || args.has_secrets_flag).then_some(args.read_secrets),
        remote: args.pull.remote.clone(),
        forge: args.pull.forge,
        reviewers: args.pull.reviewer.clone(),
        signing: if args.pull.no_sign {
            Signing::Never
        } else {
            Signing::AsConfigured
        },
        is_dry_run: args.mode.dry_run,
        uses_forge: true,
        wait: Duration::from_secs(if waits { args.mode.wait_timeout } else { 0 }),
    }
}
