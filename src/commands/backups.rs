//! `leeward backups`: lists the backups of a cluster, or prints a script that copies them.

use std::time::Duration;

use jiff::Timestamp;

use super::CommandOutput;
use crate::cli::{BackupsArgs, Format};
use crate::workflow::RepositoryOptions;
use crate::workflow::backups::{self, BackupsOutcome, BackupsRequest};

/// The time limit for all requests to the API server together.
const KUBERNETES_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) fn run(
    args: &BackupsArgs,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    // `--copy-to` must not rely on the current kubeconfig context.
    crate::workflow::forges::require_configured_context(
        args.flag_without_context.as_deref(),
        &args.repo,
        args.base.as_deref(),
    )?;

    let request = BackupsRequest {
        cluster: args.cluster.clone(),
        storages: args.storage.clone(),
        copy_to: args.copy_to.clone(),
        reads_secrets: args.read_secrets,
        access: args.api_server.to_kube_options(KUBERNETES_TIMEOUT),
        repository: RepositoryOptions {
            path: args.repo.clone(),
            base: args.base.clone(),
        },
    };

    let BackupsOutcome {
        report,
        notes,
        failure,
    } = backups::run(&request, now)?;

    Ok(CommandOutput::from_outcome(&report, format, failure, notes))
}
