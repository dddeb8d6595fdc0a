//! Finds out why backups fail, and suggests the next command.
//!
//! This workflow collects evidence from log files, the live cluster and S3 probes, and
//! [`leeward_core::diagnose`] determines the cause. Git supplies the names that the user left out. The
//! evidence can be saved to a folder, called a bundle. A bundle has to give the same report on
//! every machine, so Git contributes only what the bundle records: the storage's settings and their
//! history.
//!
//! The *subject* is what the diagnosis is about: the names of the clusters, of the failing storage
//! and of the recovery target. It starts with the user's flags, and each step fills in more.
//!
//! The command opens the files and checks the names that the user gave. `evidence` and `adviser` do
//! the rest without knowing the request, also for `advance` (`declared_cluster`).

mod adviser;
mod all;
mod bundle;
mod declared_cluster;
mod declared_storages;
mod defaults;
mod evidence;
mod files;
mod git_history;
mod input;
mod known_hosts;
mod live;
mod log_sink;
mod new_backup;
mod options;
mod probe;
mod request;
mod shared_reads;
mod stored_backups;
mod subject_checks;
mod summary;

use std::time::Instant;

use jiff::Timestamp;
use leeward_core::diagnose::Cause;
use leeward_core::failure::{Failure, external, usage};
use leeward_core::next_step::diagnose::{URL_PLACEHOLDER, diagnose_log_file};
use leeward_core::report::DiagnosisReport;
use leeward_core::suggestion::{Arguments, Flag, Hint, placeholder};

use crate::state::Workspace;
use crate::state::sites::ConnectedCluster;
use adviser::{Adviser, GitUse};
pub(crate) use all::AllOutcome;
pub(crate) use declared_cluster::ClusterDiagnosis;
pub(crate) use options::{DiagnosisOptions, DiagnosisSubject, ProbeOptions, ProbeScope};
pub(crate) use request::DiagnoseRequest;
pub(crate) use shared_reads::SharedReads;

pub(crate) struct DiagnoseOutcome {
    pub(crate) report: DiagnosisReport,
    /// Remarks about the request, such as a mistyped name.
    pub(crate) notes: Vec<String>,
    /// Set if no cause was found. That does not mean that backups work.
    pub(crate) failure: Option<Failure>,
    /// The flags that choose the action of the next command, if that is a recovery.
    pub(crate) action_flags: Option<Arguments>,
}

impl DiagnoseOutcome {
    fn new(report: DiagnosisReport, notes: Vec<String>, action_flags: Option<Arguments>) -> Self {
        let is_inconclusive = report.leading_suspect.cause == Cause::CannotTell;
        let failure = is_inconclusive.then(|| Failure {
            hint: report.next.clone(),
            ..external(Cause::CannotTell.description())
        });
        Self {
            report,
            notes,
            failure,
            action_flags,
        }
    }
}

/// Diagnoses every live cluster, or else the cluster, the logs and the probes that the request names.
pub(crate) fn run(
    workspace: &Workspace,
    request: &DiagnoseRequest,
    now: Timestamp,
) -> anyhow::Result<AllOutcome> {
    match &request.options.live {
        Some(access) if request.selects_all_clusters() => {
            all::run_all(workspace, request, access, now)
        }
        _ => Ok(AllOutcome::One(Box::new(run_for_one(
            workspace, request, None, now,
        )?))),
    }
}

/// Diagnoses a cluster on its own, and warns about the clusters that its recovery leaves out.
fn run_for_one(
    workspace: &Workspace,
    request: &DiagnoseRequest,
    cluster: Option<&mut ConnectedCluster>,
    now: Timestamp,
) -> anyhow::Result<DiagnoseOutcome> {
    let shared = SharedReads::for_one(workspace, request.options.live.is_some());
    let mut outcome = diagnose_subject(request, &shared, cluster, now)?;
    if request.options.live.is_some() && outcome.action_flags.is_some() {
        let note = subject_checks::describe_left_out(shared.workspace, &outcome.report);
        outcome.notes.extend(note);
    }
    let unread = subject_checks::describe_unread_clusters(workspace);
    outcome.notes.extend(unread);
    Ok(outcome)
}

fn diagnose_subject(
    request: &DiagnoseRequest,
    shared: &SharedReads<'_>,
    cluster: Option<&mut ConnectedCluster>,
    now: Timestamp,
) -> anyhow::Result<DiagnoseOutcome> {
    let started = Instant::now();
    check_request(request)?;

    let (workspace, options) = (shared.workspace, &request.options);
    let mut subject = options.subject.clone();
    let files = files::open(request, &mut subject)?;
    let mut collected =
        evidence::collect(options, shared, cluster, files, &mut subject, started, now)?;
    let evidence = &collected.evidence;
    if request.is_stdin_implied && evidence.logs.iter().all(|log| log.byte_count == 0) {
        return Err(usage("stdin is empty").hint(diagnose_log_file()).into());
    }

    let mut notes = if request.options.live.is_some() {
        Vec::from_iter(subject_checks::describe_probe_fallback(
            request, workspace, evidence, &subject,
        ))
    } else {
        subject_checks::check_names_against_git(request, workspace, &mut subject)
    };
    notes.extend(collected.identity_note.clone());

    let diagnosis = known_hosts::diagnose_with_git(request, workspace, &subject, evidence);
    notes.extend(subject_checks::drop_mismatched_storage(
        request,
        workspace,
        &diagnosis,
        &mut subject,
    ));

    // A known storage is an input of the diagnosis. The next steps may derive one from the result,
    // so remember the actual input: the bundle has to reproduce this diagnosis.
    let diagnosed_storage = subject.storage.clone();
    let adviser = Adviser {
        options,
        shared,
        git_use: select_git_use(request),
        now,
    };
    let (report, action_flags) = adviser.advise(&diagnosis, &mut collected, &mut subject);

    if let Some(bundle) = collected.bundle {
        let mut diagnosed = subject.clone();
        diagnosed.storage = diagnosed_storage;
        bundle.finish(diagnosed, collected.snapshot.as_ref(), &collected.settings)?;
    }

    notes.extend(subject_checks::describe_refused_key_file(
        request, &diagnosis, &subject,
    ));
    Ok(DiagnoseOutcome::new(report, notes, action_flags))
}

fn check_request(request: &DiagnoseRequest) -> Result<(), Failure> {
    if request.options.probe.as_target && request.options.probe.url().is_none() {
        let hint = Hint::flag(Flag::PROBE, placeholder(URL_PLACEHOLDER));
        return Err(usage("`--as-target` needs the URL of a storage").hint(hint));
    }
    if !request.has_evidence() {
        let message = "there is no evidence: name a site with `--context`, or a log with `--log`";
        return Err(usage(message).hint(Hint::flag(Flag::CONTEXT, placeholder("NAME"))));
    }
    Ok(())
}

fn select_git_use(request: &DiagnoseRequest) -> GitUse {
    if !request.bundles.is_empty() {
        GitUse::Nothing
    } else if request.save_to.is_some() {
        GitUse::Recordable
    } else {
        GitUse::Everything
    }
}
