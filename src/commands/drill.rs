//! `leeward drill`: proves a backup by restoring it.

use jiff::Timestamp;

use super::CommandOutput;
use crate::cli::{DrillArgs, Format};
use crate::state::RepositoryOptions;
use crate::workflow::drill::{self, DrillRequest};

pub(super) fn run(
    args: &DrillArgs,
    format: Format,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let build = args.builder.to_options();
    let request = DrillRequest {
        repository: RepositoryOptions {
            path: args.repo.clone(),
            base: args.base.clone(),
        },
        build,
        access: args.api_server.to_kube_options(build.timeout),
        cluster: args.cluster.clone(),
        is_dry_run: args.dry_run,
        // Ignore `--wait` in a dry run, which would wait for steps that it never takes.
        waits: args.wait && !args.dry_run,
    };

    let report = drill::run(&request, now, on_progress)?;
    Ok(CommandOutput {
        exit_code: report.state.exit_code(),
        ..CommandOutput::from_report(&report, format)
    })
}
