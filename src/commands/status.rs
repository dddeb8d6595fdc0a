//! `leeward status`, which lists the open incidents, and the overview that `leeward` prints without
//! a subcommand.

use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use leeward_core::diagnose::clock::BucketRules;
use leeward_core::failure::Failure;
use leeward_core::model::binlog::BinlogExpiry;
use leeward_core::next_step::by_hand::{self, UserStep};
use leeward_core::report::{self, StatusReport};
use leeward_core::suggestion::Hint;

use super::CommandOutput;
use super::session::Session;
use crate::cli::{Format, StatusArgs};
use crate::state::credentials_file::CredentialsFile;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::status::{
    KeyOptions, OverviewOutcome, PullRequestLookup, StatusOutcome, StatusRequest, read_overview,
    read_status,
};

pub(super) fn run(
    args: &StatusArgs,
    session: &Session<'_>,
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
    Ok(to_output(report, session, format, failure, notes))
}

fn to_output(
    mut report: StatusReport,
    session: &Session<'_>,
    format: Format,
    failure: Option<Failure>,
    notes: Vec<String>,
) -> CommandOutput {
    let mut steps = Vec::new();
    if format.is_text() {
        steps = session.complete_steps(choose_steps(&report, session));
        if !steps.is_empty() {
            // The steps replace the single commands. Keep only the commands that repair an overlay
            // or a build, which `advance` does not do.
            let entries = report.incidents.iter();
            let broken = entries.filter(|entry| !entry.is_on_track());
            let repairs: Vec<&Hint> = broken.filter_map(|entry| entry.next.as_ref()).collect();
            report
                .next_commands
                .retain(|command| repairs.contains(&command));
        }
        for command in &mut report.next_commands {
            session.complete_hint(command);
        }
    }

    let output = CommandOutput::from_outcome(&report, format, failure, notes);
    output.with_steps(&steps, !report.next_commands.is_empty())
}

/// Returns the steps that replace the single commands of the incidents that are on track.
fn choose_steps(report: &StatusReport, session: &Session<'_>) -> Vec<UserStep> {
    if !session.can_advance() {
        return Vec::new();
    }

    let mut steps = Vec::new();
    for entry in report.incidents.iter().filter(|entry| entry.is_on_track()) {
        let own_steps = match entry.proposed.as_ref().filter(|open| !open.is_abandoned) {
            Some(open) => {
                session.steps_for_untested_branch(&open.branch, open.pull_request.as_ref())
            }
            None => vec![UserStep::Run(by_hand::advance())],
        };
        // A step that several incidents share comes after the other steps of all of them.
        steps.retain(|step| !own_steps.contains(step));
        steps.extend(own_steps);
    }
    steps
}

pub(super) fn run_overview(
    args: &StatusArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    // The overview exists only as text, so other formats get the report of `status`.
    if matches!(format, Format::Json | Format::Markdown) {
        return run(args, session, format, now);
    }

    let request = to_request(args);
    let workspace = Workspace::new(&request.repository, args.builder.to_options());
    Ok(match read_overview(&workspace, request, now) {
        OverviewOutcome::Incidents { report, notes } => {
            to_output(report, session, format, None, notes)
        }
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
            is_enabled: args.forge.show_pr,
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

    // Ignore a file from an environment variable if it names no storage. It is meant for
    // `diagnose`, where it has the keys of the failed storage, not those of the destination.
    let is_for_status = |file: &CredentialsFile| {
        is_wanted(&file.path) && (file.storage.is_some() || !keys.are_files_from_variables)
    };

    KeyOptions {
        reads_secrets: keys.read_secrets,
        credentials: files.filter(is_for_status).collect(),
        ca_file: keys.ca_file.clone().filter(|path| is_wanted(path)),
    }
}
