//! `leeward backups`: lists backups, verifies them, or prints a script that copies or deletes them.

use std::time::Duration;

use jiff::Timestamp;
use leeward_core::integrity::Depth;
use leeward_core::suggestion::Subcommand;

use super::CommandOutput;
use super::context::require_configured_context;
use crate::cli::{BackupsArgs, Format, repeat_flags};
use crate::console::progress;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::backups::verify::{
    self, LiveSource, RestoreRequest, UrlSource, VerificationOutcome, VerificationRequest,
    VerificationSource,
};
use crate::workflow::backups::{self, AllOutcome, BackupsRequest};
use crate::workflow::shared::integrity::CheckOptions;

pub(super) fn run(
    args: &BackupsArgs,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let timeout = args
        .timeout
        .map_or(BuildOptions::default().timeout, Duration::from_secs);
    if args.verification.verify {
        let workspace = Workspace::with_timeout(&repository_options(args), timeout);
        return run_verification(&workspace, args, timeout, format, now);
    }
    let workspace = Workspace::for_live_clusters(&repository_options(args), timeout);

    // `--copy-to` must not rely on the current kubeconfig context.
    require_configured_context(args.flag_without_context.as_deref(), &workspace)?;

    let mut request = BackupsRequest {
        cluster: args.cluster.clone(),
        storages: args.storage.clone(),
        copy_to: args.copy_to.clone(),
        delete_script: args.delete_script.clone(),
        accepted_risks: args.accept_risk.clone(),
        endpoints: args.copy_endpoint.clone(),
        // Only a verified backup gets a Restore, and the copy script reads the same Secrets itself.
        reads_secrets: args.read_secrets || (args.copy_to.is_some() && !args.has_declined_secrets),
        access: args.api_server.to_kube_options(timeout),
        repository: repository_options(args),
    };
    workspace.update_live_selectors(&mut request.cluster);

    let prints_script = request.copy_to.is_some() || request.delete_script.is_some();
    let outcome = if request.cluster.is_none() && !prints_script {
        backups::run_all(&workspace, &request, now)?
    } else {
        AllOutcome::One(Box::new(backups::run(&workspace, &request, now)?))
    };
    Ok(match outcome {
        AllOutcome::One(one) => {
            CommandOutput::from_outcome(&one.report, format, one.failure, one.notes)
        }
        AllOutcome::Several {
            report,
            notes,
            failure,
        } => CommandOutput::from_outcome(&report, format, failure, notes),
    })
}

fn run_verification(
    workspace: &Workspace,
    args: &BackupsArgs,
    timeout: Duration,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let flags = &args.verification;
    let access = args.api_server.to_kube_options(timeout);
    let source = match &flags.url {
        Some(url) => VerificationSource::Url(UrlSource {
            url: url.clone(),
            binlogs_url: flags.binlogs_url.clone(),
            binlogs_credentials_file: flags.binlogs_credentials.clone(),
            region: flags.region.clone(),
            verifies_tls: !flags.no_verify_tls,
            restore: flags.restore_manifest.clone().map(|file| RestoreRequest {
                file,
                credentials_secret: flags.credentials_secret.clone(),
            }),
            site: access.is_explicit().then(|| access.site()),
        }),
        None => VerificationSource::Live(LiveSource {
            storages: args.storage.clone(),
            reads_secrets: args.read_secrets,
            access,
        }),
    };
    // Environment variables can set the flags that belong to `--url` even if `--url` is not used. A
    // suggested command must not repeat them in that case.
    let unused_flags: &[&str] = match source {
        VerificationSource::Url(_) => &[],
        VerificationSource::Live(_) => &[
            "--binlogs-url",
            "--binlogs-credentials",
            "--region",
            "--no-verify-tls",
            "--restore-manifest",
            "--credentials-secret",
        ],
    };

    let mut request = VerificationRequest {
        source,
        cluster: args.cluster.clone(),
        credentials_file: flags.credentials.clone(),
        ca_file: flags.ca_file.clone(),
        options: CheckOptions {
            depth: if flags.deep {
                Depth::Deep
            } else {
                Depth::Quick
            },
            now,
            on_progress: progress::show_download,
        },
        timeout,
        rerun_flags: repeat_flags(Subcommand::Backups, args).without(unused_flags),
    };
    workspace.update_live_selectors(&mut request.cluster);

    let VerificationOutcome { report, notes } = verify::run(workspace, &request)?;
    Ok(CommandOutput {
        exit_code: report.verdict.exit_code(),
        notes,
        ..CommandOutput::from_report(&report, format)
    })
}

fn repository_options(args: &BackupsArgs) -> RepositoryOptions {
    RepositoryOptions {
        path: args.repo.clone(),
        base: args.base.clone(),
    }
}
