//! `leeward verify`: checks that backups succeed after a merge. Also passes the verdict to the pull
//! request and to the CI pipeline.

use std::time::Duration;

use jiff::Timestamp;

use super::CommandOutput;
use super::comment::CommentStep;
use super::outputs::{self, StepOutputs, StepResult};
use crate::cli::{Format, VerifyArgs, VerifySecretsArg, repeat_flags};
use crate::console::progress;
use crate::forge::Marker;
use crate::git::Repository;
use crate::integrity::Depth;
use crate::kubernetes::ReadDetail;
use crate::model::name::IncidentId;
use crate::report::Report as _;
use crate::suggestion::Arguments;
use crate::suggestion::Subcommand::Verify;
use crate::workflow::comments::{PullSearch, ScopedReport};
use crate::workflow::incidents::{ProposalQuery, branch_name};
use crate::workflow::verify::{
    BackupSelection, STEP_TIMEOUT, VerifyOutcome, VerifyRequest, verify_proposal,
};
use crate::workflow::{BuildOptions, RepositoryOptions};

/// The names of the values that later steps of a pipeline can read.
const PIPELINE_OUTPUTS: [&str; 4] = ["verdict", "backup", "pull-request-number", "operation"];

const FORGE_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) fn run(
    args: &VerifyArgs,
    format: Format,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let result = verify_proposal(&to_request(args), now, on_progress)
        .and_then(|outcome| publish(outcome, args, format));
    outputs::finish_step(&args.pipeline, &PIPELINE_OUTPUTS, result)
}

fn to_request(args: &VerifyArgs) -> VerifyRequest {
    let VerifyArgs {
        proposal,
        live,
        backup,
        wait,
        ..
    } = args;
    // This leaves `--builder` and `--load-restrictor`, for the commands that the report suggests.
    let build_flags = repeat_flags(Verify, proposal).without(&[
        "--repo",
        "--base",
        "--incident",
        "--stage",
        "--cluster",
        "--fetch",
    ]);

    VerifyRequest {
        proposal: ProposalQuery {
            repository: RepositoryOptions {
                path: proposal.repo.clone(),
                base: proposal.base.clone(),
            },
            incident: proposal.incident.clone(),
            stage: proposal.stage,
            cluster: proposal.cluster.clone(),
            build_flags,
        },
        fetch: proposal.fetch,
        remote: args.comment.remote.clone(),
        build: BuildOptions {
            choice: proposal.builder,
            timeout: STEP_TIMEOUT,
        },
        restrictor: proposal.load_restrictor.map(Into::into),
        operator_version: live.operator_version.clone(),
        access: live.api_server.to_kube_options(STEP_TIMEOUT),
        secrets: match live.secrets {
            VerifySecretsArg::None => None,
            VerifySecretsArg::Metadata => Some(ReadDetail::MetadataOnly),
            VerifySecretsArg::Values => Some(ReadDetail::Whole),
        },
        reconcile: wait.reconcile,
        timeout: Duration::from_secs(wait.timeout),
        backup: match &backup.backup {
            Some(name) => BackupSelection::Named(name.clone()),
            None if backup.test_backup => BackupSelection::Test,
            None => BackupSelection::Existing,
        },
        storage: backup.storage.clone(),
        depth: if backup.deep {
            Depth::Deep
        } else {
            Depth::Quick
        },
        on_download: progress::show_download,
        credentials_file: backup.credentials.clone(),
        ca_file: backup.ca_file.clone(),
        verdict_file: wait.verdict_out.clone(),
        restore_file: backup.restore_manifest.clone(),
        access_flags: live.api_server.to_flags(),
        rerun_flags: rerun_flags(args),
    }
}

/// Returns the flags to repeat when the report suggests running `verify` again. The flags that
/// apply only to this attempt, such as the choice of backup and the timeout, are left out.
fn rerun_flags(args: &VerifyArgs) -> Arguments {
    let mut flags = repeat_flags(Verify, &args.live)
        .append(&repeat_flags(Verify, &args.backup))
        .append(&repeat_flags(Verify, &args.wait));
    if args.comment.comment {
        flags = flags.append(&repeat_flags(Verify, &args.comment));
    }

    flags.without(&[
        "--test-backup",
        "--backup",
        "--timeout",
        "--reconcile",
        "--pull-request",
        "--forge",
    ])
}

/// Renders the report, collects the pipeline outputs, and posts the comment if it was requested.
fn publish(outcome: VerifyOutcome, args: &VerifyArgs, format: Format) -> StepResult {
    let VerifyOutcome {
        report,
        notes,
        write_errors,
    } = outcome;
    let mut output = CommandOutput {
        exit_code: report.verdict.exit_code(),
        notes,
        ..CommandOutput::from_report(&report, format)
    };
    for error in &write_errors {
        output.add_failure(error);
    }

    let backup_name = report
        .backup
        .as_ref()
        .map(|backup| backup.name.clone())
        .unwrap_or_default();
    let mut step_outputs = StepOutputs {
        values: vec![
            ("verdict", report.verdict.as_str().replace(' ', "-")),
            ("backup", backup_name),
        ],
        summary: Some(report.markdown(usize::MAX)),
        exit_1_meaning: Some("failed"),
        ..StepOutputs::default()
    };

    // The pull request is usually merged by now. The marker that `propose` put into its description
    // still identifies it.
    let marker = Marker::new(&IncidentId::parse(&report.incident)?, report.stage);
    let comment_step = CommentStep {
        args: &args.comment,
        timeout: FORGE_TIMEOUT,
        kind: "verify",
        branch: &branch_name(&report.incident, report.stage),
        search: PullSearch::IncludeClosed {
            base: &report.base,
            marker: &marker,
        },
    };

    let repository = Repository::open(&args.proposal.repo)?;
    comment_step.post_if_requested(
        &repository,
        &[ScopedReport {
            scope: report.cluster.qualified_name(),
            report: &report,
        }],
        &mut output,
        &mut step_outputs,
    );

    Ok((output, step_outputs))
}
