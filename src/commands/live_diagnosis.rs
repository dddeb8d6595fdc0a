//! `--diagnosis live`: diagnoses the clusters of a recovery, so that no file has to be passed on.

use std::time::Duration;

use jiff::Timestamp;
use leeward_core::diagnose::Cause;
use leeward_core::failure::refused;
use leeward_core::report::{DiagnosisFilter, DiagnosisReport};
use leeward_core::suggestion::Arguments;

use crate::cli::RecoveryArgs;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::diagnose::{
    self, AllOutcome, DiagnoseRequest, DiagnosisOptions, DiagnosisSubject, ProbeOptions,
};
use crate::workflow::recovery::SavedDiagnosis;

/// The value of `--diagnosis` that stands for a new diagnosis, unless a file has this name.
pub(super) const LIVE_DIAGNOSIS: &str = "live";

/// Diagnoses the live clusters that `args` select, and keeps the results that show a cause.
///
/// # Errors
/// Fails if no cluster can be read, or none has a failure with a known cause.
pub(super) fn diagnose_for_recovery(
    args: &RecoveryArgs,
    filter: DiagnosisFilter<'_>,
    now: Timestamp,
) -> anyhow::Result<SavedDiagnosis> {
    let timeout = Duration::from_secs(args.repository.builder.timeout);
    let api_server = args.incident.api_server.clone().unwrap_or_default();
    let repository = RepositoryOptions {
        path: args.repository.repo.clone(),
        base: args.repository.base.clone(),
    };
    let workspace = Workspace::for_live_clusters(&repository, timeout);

    // With several clusters, all are diagnosed and `filter` selects among them.
    let clusters = match args.selection.cluster.as_slice() {
        [only] => vec![only.clone()],
        _ => Vec::new(),
    };
    let request = DiagnoseRequest {
        options: DiagnosisOptions {
            subject: DiagnosisSubject {
                clusters,
                storage: args.selection.storage.clone(),
                target: args.target.to.clone(),
            },
            live: Some(api_server.to_kube_options(timeout)),
            reads_secrets: args.keys.read_secrets,
            probe: ProbeOptions {
                timeout,
                ..ProbeOptions::default()
            },
            repository,
            access_flags: api_server.to_flags(),
            probe_flags: Arguments::new(),
        },
        logs: Vec::new(),
        is_stdin_implied: false,
        bundles: Vec::new(),
        save_to: None,
    };

    let mut reports: Vec<DiagnosisReport> = match diagnose::run(&workspace, &request, now)? {
        AllOutcome::One(outcome) => vec![outcome.report],
        AllOutcome::Several { report, .. } => {
            let rows = report.clusters.into_iter();
            rows.filter_map(|row| row.diagnosis).collect()
        }
    };
    reports.retain(|report| {
        !matches!(
            report.leading_suspect.cause,
            Cause::Healthy | Cause::CannotTell
        )
    });
    if reports.is_empty() {
        return Err(refused("no cluster shows the cause of a failure now").into());
    }
    Ok(SavedDiagnosis::from_reports(&reports, filter)?)
}
