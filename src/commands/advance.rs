//! `leeward advance`: takes the next safe step of every incident.

use std::time::Duration;

use jiff::Timestamp;

use super::monitoring::{Job, Monitoring};
use super::{CommandOutput, adapt_hint_to};
use crate::cli::{AdvanceArgs, Format};
use crate::errors::{error_messages, to_failure};
use crate::failure::{hint_of, kind_of};
use crate::git::Signing;
use crate::pushgateway::Metrics;
use crate::report::{AdvanceOutcome, AdvanceReport, failure_json_with_report};
use crate::state::RepositoryOptions;
use crate::workflow::advance::{self, AdvanceRequest};

pub(super) fn run(
    args: &AdvanceArgs,
    format: Format,
    now: Timestamp,
    monitoring: Option<Monitoring<'_>>,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let request = to_request(args);
    let result = advance::run(&request, now, on_progress);

    // A dry run rescues nothing, so it must not count as a sign of life.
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

    let (outcome, error) = result?;
    let output = match &error {
        Some(error) if format == Format::Json => {
            CommandOutput::success(to_failure_json(args, error, &outcome))
        }
        _ => CommandOutput::from_report(&outcome, format),
    };
    Ok(CommandOutput {
        exit_code: outcome.report.state.exit_code(),
        failure: error.as_ref().map(to_failure),
        is_failure_in_text: format != Format::Json,
        ..output
    })
}

fn to_failure_json(args: &AdvanceArgs, error: &anyhow::Error, outcome: &AdvanceOutcome) -> String {
    let messages = error_messages(error);
    let (message, causes) = messages.split_first().expect("an error has a message");
    let hint = hint_of(error)
        .and_then(|hint| adapt_hint_to("advance", (&args.repo, args.base.as_deref()), hint))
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
