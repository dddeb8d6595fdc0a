//! `leeward diagnose`: finds out why backups fail.

use std::io::BufRead as _;
use std::os::unix::fs::FileTypeExt as _;
use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::diagnose::Cause;
use leeward_core::next_step::by_hand::UserStep;
use leeward_core::suggestion::{Hint, Subcommand};

use super::CommandOutput;
use super::diagnosed_recovery::complete_recoveries;
use super::session::Session;
use crate::cli::{DiagnoseArgs, Format, ProbeArgs, repeat_flags};
use crate::state::credentials_file::CredentialsFile;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::diagnose::{
    self, AllOutcome, DiagnoseRequest, DiagnosisOptions, DiagnosisSubject, ProbeOptions, ProbeScope,
};

pub(super) fn run(
    args: &DiagnoseArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let mut request = to_request(args);
    let workspace =
        Workspace::for_live_clusters(&request.options.repository, request.options.probe.timeout);
    workspace.update_live_selectors(&mut request.options.subject.clusters);
    if !request.has_evidence() {
        let has_contexts = workspace.has_configured_contexts();
        // CI jobs and `ssh` attach a pipe even if nothing is written to it. So if the pipe is empty
        // and contexts are configured, diagnose the live clusters instead.
        if is_stdin_piped() && !(has_contexts && is_stdin_empty()) {
            // As in `--log -`.
            request.logs = vec!["-".into()];
            request.is_stdin_implied = true;
        } else if has_contexts {
            request.options.live = Some(to_kube_options(args));
        }
    }

    let mut outcome = diagnose::run(&workspace, &request, now)?;
    if format.is_text() {
        complete_recoveries(&mut outcome, &request, &workspace, session);
    }
    Ok(match outcome {
        AllOutcome::One(mut one) => {
            // If the suggested command repeats this run, label it "Later". It can find something
            // new only after the user has removed the cause.
            let is_repetition = |next: &mut Hint| format.is_text() && session.is_repeated_by(next);
            let steps = match one.report.next.take_if(is_repetition) {
                Some(Hint::Command(command)) => vec![UserStep::RunLater(*command)],
                _ => Vec::new(),
            };
            let mut output = CommandOutput {
                is_failure_in_text: format.is_text(),
                ..CommandOutput::from_outcome(&one.report, format, one.failure, one.notes)
            };
            // The question is then whether the storage can be used, and not why it fails.
            let cause = one.report.leading_suspect.cause;
            if args.probe.as_target && !matches!(cause, Cause::Healthy | Cause::CannotTell) {
                output.exit_code = 1;
            }
            output.with_steps(&steps, false)
        }
        AllOutcome::Several {
            report,
            notes,
            failure,
        } => CommandOutput::from_outcome(&report, format, failure, notes),
    })
}

fn to_request(args: &DiagnoseArgs) -> DiagnoseRequest {
    DiagnoseRequest {
        options: to_options(args),
        logs: args.evidence.log.clone(),
        is_stdin_implied: false,
        bundles: args.evidence.evidence.clone(),
        save_to: args.evidence.save.clone(),
    }
}

fn to_options(args: &DiagnoseArgs) -> DiagnosisOptions {
    DiagnosisOptions {
        subject: DiagnosisSubject {
            clusters: args.subject.cluster.clone(),
            storage: args.subject.storage.clone(),
            target: args.subject.to.clone(),
        },
        live: select_api_server(args),
        reads_secrets: args.live.read_secrets,
        probe: to_probe_options(&args.probe),
        repository: RepositoryOptions {
            path: args.probe.repo.clone(),
            base: args.probe.base.clone(),
        },
        // The report suggests follow-up commands, which repeat these flags of the current run.
        access_flags: args.live.api_server.to_flags(),
        probe_flags: repeat_flags(Subcommand::Diagnose, &args.probe)
            .without(&["--probe", "--repo", "--base"])
            .switch_if("--read-secrets", args.live.read_secrets),
    }
}

/// Selects an API server if a flag names one, or if `--cluster` is the only evidence and a default
/// server exists.
fn select_api_server(args: &DiagnoseArgs) -> Option<KubeOptions> {
    let api_server = &args.live.api_server;
    let access = to_kube_options(args);

    let has_other_evidence = !args.evidence.log.is_empty()
        || !args.evidence.evidence.is_empty()
        || args.probe.probe.is_some();
    let has_only_cluster_flag = !has_other_evidence && !args.subject.cluster.is_empty();
    let uses_api_server =
        api_server.is_explicit() || (has_only_cluster_flag && access.is_available());
    uses_api_server.then_some(access)
}

fn to_kube_options(args: &DiagnoseArgs) -> KubeOptions {
    // A request gets 40% of the total time, so that one that hangs leaves time for the others.
    let total_timeout = args.probe.time_limit();
    KubeOptions {
        request_timeout: (total_timeout * 2 / 5).max(Duration::from_secs(1)),
        ..args.live.api_server.to_kube_options(total_timeout)
    }
}

fn to_probe_options(args: &ProbeArgs) -> ProbeOptions {
    let scope = match args.probe.as_deref() {
        _ if args.no_probe => ProbeScope::Off,
        None => ProbeScope::Auto,
        // `--probe` without a URL.
        Some("") => ProbeScope::Storages,
        Some(url) => ProbeScope::Url(url.to_owned()),
    };

    ProbeOptions {
        site: None,
        scope,
        credentials: args
            .credentials
            .iter()
            .map(|value| CredentialsFile::parse(value))
            .collect(),
        region: args.region.clone(),
        ca_file: args.ca_file.clone(),
        skips_tls_verification: args.no_verify_tls,
        writes: args.write_probe,
        as_target: args.as_target,
        timeout: args.time_limit(),
    }
}

fn is_stdin_piped() -> bool {
    std::fs::metadata("/dev/stdin")
        .is_ok_and(|stdin| stdin.file_type().is_fifo() || stdin.is_file())
}

/// Waits for the first input or its end, and consumes nothing.
fn is_stdin_empty() -> bool {
    std::io::stdin()
        .lock()
        .fill_buf()
        .is_ok_and(<[u8]>::is_empty)
}
