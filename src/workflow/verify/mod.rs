//! Follows *proposals*, leeward's changes to the backup settings of clusters, from their merge until
//! a backup has succeeded on the new storage.
//!
//! The workflow polls each site on its own thread. A poll reads one cluster and passes the results
//! to the checks in `leeward_core::verify`. Polling ends when every verdict is final or the time is
//! up.
//!
//! `verifier` polls without knowing the request. The command adds the selection, the fetches, the
//! wait and the files (`run`, `site_watch`), and `advance` polls once (`merged_stage`).
//!
//! Nothing is written unless the request asks for it: a test Backup, an annotation that triggers a
//! sync, output files.

mod backup;
mod collector;
mod controller;
mod desired;
mod git_snapshot;
mod lock;
mod merged_stage;
mod operator;
mod options;
mod poll;
mod proposals;
mod reader;
mod report;
mod request;
mod restores;
mod run;
mod shared_reads;
mod site;
mod site_watch;
mod stored_backup;
mod summary;
mod verifier;
mod wait;

use jiff::Timestamp;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::incident::IncidentCluster;
use leeward_core::report::{Report, VerdictListReport, VerdictReport, abbreviate_list};
use leeward_core::suggestion::{Flag, Hint};

use crate::state::Workspace;
use crate::workflow::shared::output_files::{self, OutputKind};
pub(crate) use merged_stage::MergedStageCheck;
pub(crate) use options::{BackupSelection, BuildOverrides, PollOptions};
pub(crate) use request::VerifyRequest;
use run::FinishedRun;
pub(crate) use wait::STEP_TIMEOUT;

pub(crate) struct VerifyOutcome<R = VerdictReport> {
    pub(crate) report: R,
    pub(crate) notes: Vec<String>,
    /// Errors from writing the output files. They do not change the verdict.
    pub(crate) write_errors: Vec<anyhow::Error>,
}

pub(crate) enum Verification {
    OneCluster(Box<VerifyOutcome>),
    SeveralClusters(Box<VerifyOutcome<VerdictListReport>>),
}

/// Verifies every cluster of an incident that the request selects. Between polls, `on_progress`
/// receives a description of a check that is still waiting.
///
/// # Errors
/// The error of one among several clusters becomes its row in the report. The call fails only if
/// that happens to all of them.
pub(crate) fn verify_incident(
    workspace: &Workspace,
    request: &VerifyRequest,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<Verification> {
    let check_selection = |clusters: &[IncidentCluster]| {
        if request.poll.backup.name().is_some() {
            ensure_one_cluster(clusters, "`--backup` applies to only one")
        } else if request.restore_file.is_some() {
            ensure_one_cluster(clusters, "`--restore-manifest` applies to only one")
        } else {
            Ok(())
        }
    };

    let run = run::run(workspace, request, now, check_selection, on_progress)?;
    if run.clusters.len() == 1 {
        return Ok(Verification::OneCluster(Box::new(single_outcome(
            request, run,
        )?)));
    }

    let notes = run.notes.clone();
    let report = report::list_report(request, run)?;
    Ok(Verification::SeveralClusters(Box::new(save(
        request, report, notes,
    ))))
}

fn ensure_one_cluster(clusters: &[IncidentCluster], reason: &str) -> Result<(), Failure> {
    let [first, _, ..] = clusters else {
        return Ok(());
    };

    let names: Vec<String> = clusters
        .iter()
        .map(|cluster| format!("`{}`", cluster.to_selector()))
        .collect();
    let message = format!(
        "the incident has several clusters, but {reason}: {}",
        abbreviate_list(&names)
    );
    Err(refused(message).hint(Hint::flag(Flag::CLUSTER, first.to_selector())))
}

fn single_outcome(request: &VerifyRequest, mut run: FinishedRun) -> anyhow::Result<VerifyOutcome> {
    let polled = run.clusters.remove(0).result?;
    let report = report::single_report(request, &run, &polled);

    let mut outcome = save(request, report, run.notes);
    outcome.write_errors.extend(polled.restore_error);
    Ok(outcome)
}

/// Writes the verdict file, if it is requested.
fn save<R: Report>(request: &VerifyRequest, report: R, notes: Vec<String>) -> VerifyOutcome<R> {
    let write = |file| output_files::write(file, OutputKind::Verdict, &report.json()).err();
    VerifyOutcome {
        write_errors: Vec::from_iter(request.verdict_file.as_deref().and_then(write)),
        report,
        notes,
    }
}
