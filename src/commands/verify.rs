//! `leeward verify`: checks that backups succeed after a merge. Also passes the verdict to the pull
//! request and to the CI pipeline.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::forge::Marker;
use leeward_adapters::kubernetes::ReadDetail;
use leeward_core::integrity::Depth;
use leeward_core::model::name::IncidentId;
use leeward_core::report::{Report, VerdictReport};
use leeward_core::suggestion::Arguments;
use leeward_core::suggestion::Subcommand::Verify;
use leeward_core::verify::Outcome;

use super::CommandOutput;
use super::comment::CommentStep;
use super::outputs::{self, StepOutputs, StepResult};
use crate::cli::{Format, VerifyArgs, VerifySecretsArg, repeat_flags};
use crate::console::progress;
use crate::state::incidents::{ProposalQuery, branch_name};
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::shared::comments::{PullSearch, ScopedReport};
use crate::workflow::verify::{
    BackupSelection, BuildOverrides, PollOptions, STEP_TIMEOUT, Verification, VerifyOutcome,
    VerifyRequest, verify_incident,
};

/// The names of the values that later steps of a pipeline can read.
const PIPELINE_OUTPUTS: [&str; 4] = ["verdict", "backup", "pull-request-number", "operation"];

const FORGE_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) fn run(
    args: &VerifyArgs,
    format: Format,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    let mut request = to_request(args);
    let build = BuildOptions {
        choice: args.proposal.builder,
        timeout: STEP_TIMEOUT,
    };
    let workspace = Workspace::new(&request.proposal.repository, build);
    workspace.update_selectors(&mut request.proposal.cluster);
    let verification = verify_incident(&workspace, &request, now, on_progress);
    let result = verification.and_then(|verification| match &verification {
        Verification::OneCluster(outcome) => {
            let report = &outcome.report;
            publish(&workspace, outcome, report.verdict, &[report], args, format)
        }
        Verification::SeveralClusters(outcome) => {
            let reports: Vec<&VerdictReport> = outcome.report.reports().collect();
            publish(
                &workspace,
                outcome,
                outcome.report.verdict,
                &reports,
                args,
                format,
            )
        }
    });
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

        poll: to_poll_options(args),
        timeout: Duration::from_secs(wait.wait_timeout),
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

fn to_poll_options(args: &VerifyArgs) -> PollOptions {
    let VerifyArgs { live, backup, .. } = args;
    PollOptions {
        overrides: BuildOverrides {
            restrictor: args.proposal.load_restrictor.map(Into::into),
            operator_version: live.operator_version.clone(),
        },
        access: live.api_server.to_kube_options(STEP_TIMEOUT),
        secrets: match live.secrets {
            VerifySecretsArg::None => None,
            VerifySecretsArg::Metadata => Some(ReadDetail::MetadataOnly),
            VerifySecretsArg::Values => Some(ReadDetail::Whole),
        },
        reconcile: args.wait.reconcile,
        backup: match &backup.backup {
            Some(name) => BackupSelection::Named(name.clone()),
            None if backup.test_backup => BackupSelection::Test,
            None => BackupSelection::Existing,
        },
        storage: backup.test_storage.clone(),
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
        "--wait-timeout",
        "--reconcile",
        "--pull-request",
    ])
}

/// Renders the report, collects the pipeline outputs, and posts one comment for each of `clusters`
/// if comments were requested.
fn publish(
    workspace: &Workspace,
    outcome: &VerifyOutcome<impl Report>,
    verdict: Outcome,
    clusters: &[&VerdictReport],
    args: &VerifyArgs,
    format: Format,
) -> StepResult {
    let mut output = CommandOutput {
        exit_code: verdict.exit_code(),
        notes: outcome.notes.clone(),
        ..CommandOutput::from_report(&outcome.report, format)
    };
    for error in &outcome.write_errors {
        output.add_failure(error);
    }

    let backups = clusters.iter().filter_map(|report| report.backup.as_ref());
    let backup_names: Vec<&str> = backups.map(|backup| backup.name.as_str()).collect();
    let mut step_outputs = StepOutputs {
        values: vec![
            ("verdict", verdict.as_str().replace(' ', "-")),
            ("backup", backup_names.join(",")),
        ],
        summary: Some(outcome.report.markdown(usize::MAX)),
        exit_1_meaning: Some("failed"),
        ..StepOutputs::default()
    };

    let repository = workspace.repository()?;
    // Clusters at different stages have different pull requests.
    let mut by_branch: BTreeMap<String, Vec<ScopedReport<'_, VerdictReport>>> = BTreeMap::new();
    for &report in clusters {
        let scope = report.cluster.qualified_name();
        let reports = by_branch.entry(branch_name(&report.incident, report.stage));
        reports.or_default().push(ScopedReport { scope, report });
    }

    for (branch, reports) in &by_branch {
        let report = reports[0].report;
        // The pull request is usually merged by now. The marker that `propose` put into its
        // description still identifies it.
        let marker = Marker::new(&IncidentId::parse(&report.incident)?, report.stage);
        let comment_step = CommentStep {
            args: &args.comment,
            timeout: FORGE_TIMEOUT,
            kind: "verify",
            branch,
            search: PullSearch::IncludeClosed {
                base: &report.base,
                marker: &marker,
            },
            only_updates: false,
        };
        comment_step.post_if_requested(repository, reports, &mut output, &mut step_outputs);
    }

    Ok((output, step_outputs))
}
