//! `leeward advance`: takes the next safe step of every incident.

use std::time::Duration;

use jiff::Timestamp;

use super::CommandOutput;
use crate::cli::{AdvanceArgs, Format};
use crate::git::Signing;
use crate::state::RepositoryOptions;
use crate::workflow::advance::{self, AdvanceRequest};

pub(super) fn run(
    args: &AdvanceArgs,
    format: Format,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let report = advance::run(&to_request(args), now, on_progress)?;
    Ok(CommandOutput {
        exit_code: report.state.exit_code(),
        ..CommandOutput::from_report(&report, format)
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
        wait: Duration::from_secs(if waits { args.mode.wait_timeout } else { 0 }),
    }
}
