//! `leeward status`, which lists the open incidents, and the overview that `leeward` prints without
//! a subcommand.

use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;

use super::CommandOutput;
use crate::cli::{Format, StatusArgs};
use crate::diagnose::clock::BucketRules;
use crate::model::binlog::BinlogExpiry;
use crate::report;
use crate::state::credentials_file::CredentialsFile;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::status::{
    KeyOptions, OverviewOutcome, PullRequestLookup, StatusOutcome, StatusRequest, read_overview,
    read_status,
};

pub(super) fn run(
    args: &StatusArgs,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let mut request = to_request(args);
    let workspace = Workspace::new(&request.repository, args.builder.to_options());
    workspace.update_selectors(&mut request.clusters);
    let StatusOutcome {
        report,
        failure,
        mut notes,
    } = read_status(&workspace, &request, now)?;
    if request.keys.has_keys() && request.access.is_none() {
        notes.push("no backup was checked: that also needs `--context NAME`".to_owned());
    }
    Ok(CommandOutput::from_outcome(&report, format, failure, notes))
}

pub(super) fn run_overview(
    args: &StatusArgs,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    // The overview exists only as text, so other formats get the report of `status`.
    if matches!(format, Format::Json | Format::Markdown) {
        return run(args, format, now);
    }

    let request = to_request(args);
    let workspace = Workspace::new(&request.repository, args.builder.to_options());
    Ok(match read_overview(&workspace, request, now) {
        OverviewOutcome::Incidents { report, notes } => CommandOutput {
            notes,
            ..CommandOutput::from_report(&report, format)
        },
        OverviewOutcome::Summary(summary) => {
            CommandOutput::success(report::render_overview(&summary))
        }
    })
}

fn to_request(args: &StatusArgs) -> StatusRequest {
    let timeout = Duration::from_secs(args.builder.timeout);

    StatusRequest {
        repository: RepositoryOptions {
            path: args.filter.repo.clone(),
            base: args.filter.base.clone(),
        },
        incident: args.filter.incident.clone(),
        clusters: args.filter.cluster.clone(),

        restrictor: args.filter.load_restrictor.map(Into::into),
        access: args
            .api_server
            .is_explicit()
            .then(|| args.api_server.to_kube_options(timeout)),
        keys: to_key_options(args),
        pull_requests: PullRequestLookup {
            is_enabled: args.forge.pr,
            remote: args.forge.remote.clone(),
            forge: args.forge.forge,
            timeout,
        },
        bucket_rules: BucketRules {
            lifecycle_days: args.clock.lifecycle_days,
            lock_days: args.clock.lock_days,
        },
        binlog_expiry: args
            .clock
            .binlog_expire_seconds
            .map(BinlogExpiry::from_user),
    }
}

fn to_key_options(args: &StatusArgs) -> KeyOptions {
    let keys = &args.keys;
    let is_wanted = |path: &Path| !keys.are_files_from_variables || path.exists();
    let files = keys
        .credentials
        .iter()
        .map(|value| CredentialsFile::parse(value));

    // For `diagnose`, a file in the variable that names no storage has the keys of the failed one.
    let is_for_status = |file: &CredentialsFile| {
        is_wanted(&file.path) && (file.storage.is_some() || !keys.are_files_from_variables)
    };

    KeyOptions {
        reads_secrets: keys.read_secrets,
        credentials: files.filter(is_for_status).collect(),
        ca_file: keys.ca_file.clone().filter(|path| is_wanted(path)),
    }
}
