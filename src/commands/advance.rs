//! `leeward advance`: takes the next safe step of every incident.

use std::time::Duration;

use jiff::Timestamp;

use super::CommandOutput;
use super::monitoring::{Job, Monitoring};
use crate::cli::{AdvanceArgs, Format};
use crate::git::Signing;
use crate::pushgateway::Metrics;
use crate::report::AdvanceReport;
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

    let (outcome, failure) = result?;
    Ok(CommandOutput {
        exit_code: outcome.report.state.exit_code(),
        failure,
        is_failure_in_text: format != Format::Json,
        ..CommandOutput::from_report(&outcome, format)
    })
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
