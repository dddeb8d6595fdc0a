//! Finds out why backups fail, and suggests the next command.
//!
//! This workflow collects evidence from log files, the live cluster and S3 probes, and
//! [`crate::diagnose`] determines the cause. Git supplies the names that the user left out. The
//! evidence can be saved to a folder, called a bundle. A bundle has to give the same report on
//! every machine, so Git contributes only what the bundle records: the storage's settings and their
//! history.
//!
//! The *subject* is what the diagnosis is about: the names of the clusters, of the failing storage
//! and of the recovery target. It starts with the user's flags, and each step fills in more.

mod all;
mod bundle;
mod declared_cluster;
mod declared_storages;
mod defaults;
mod evidence;
mod git_history;
mod input;
mod known_hosts;
mod live;
mod log_sink;
mod new_backup;
mod probe;
mod request;
mod shared_reads;
mod stored_backups;
mod subject_checks;
mod summary;

use jiff::Timestamp;

use crate::diagnose::clock::{self, ClockFacts};
use crate::diagnose::{
    Cause, Decision, Diagnosis, Evidence, Intent, NextStep, Observed, SettingsEvidence,
    decide_with_versions,
};
use crate::failure::{Failure, external};
use crate::integrity::RestoreVersions;
use crate::model::cluster::Cluster;
use crate::next::diagnose::CLUSTER_PLACEHOLDER;
use crate::report::{ClockReport, DiagnosisReport};
use crate::state::Workspace;
use crate::state::sites::ConnectedCluster;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};
use defaults::TargetAdvice;
use evidence::CollectedEvidence;

pub(crate) use all::{AllOutcome, run_all};
pub(crate) use declared_cluster::ClusterDiagnosis;
pub(crate) use request::{DiagnoseRequest, DiagnosisSubject, ProbeOptions, ProbeScope};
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

/// Diagnoses one cluster, or the logs and probes of the request.
pub(crate) fn run(
    workspace: &Workspace,
    request: &DiagnoseRequest,
    now: Timestamp,
) -> anyhow::Result<DiagnoseOutcome> {
    run_for_one(workspace, request, None, now)
}

/// Diagnoses a cluster on its own, and warns about the clusters that its recovery leaves out.
fn run_for_one(
    workspace: &Workspace,
    request: &DiagnoseRequest,
    cluster: Option<&mut ConnectedCluster>,
    now: Timestamp,
) -> anyhow::Result<DiagnoseOutcome> {
    let shared = SharedReads::for_one(workspace, request.live.is_some());
    let mut outcome = diagnose_subject(request, &shared, cluster, now)?;
    if request.live.is_some() && outcome.action_flags.is_some() {
        let note = subject_checks::describe_left_out(shared.workspace, &outcome.report);
        outcome.notes.extend(note);
    }
    Ok(outcome)
}

fn diagnose_subject(
    request: &DiagnoseRequest,
    shared: &SharedReads<'_>,
    cluster: Option<&mut ConnectedCluster>,
    now: Timestamp,
) -> anyhow::Result<DiagnoseOutcome> {
    let workspace = shared.workspace;
    let mut subject = request.subject.clone();
    let CollectedEvidence {
        evidence,
        mut settings,
        snapshot,
        bundle,
        target_region,
        identity_note,
        context,
    } = evidence::collect(request, shared, cluster, &mut subject, now)?;

    let mut notes = if request.live.is_some() {
        Vec::from_iter(subject_checks::describe_probe_fallback(
            request, workspace, &evidence, &subject,
        ))
    } else {
        subject_checks::check_names_against_git(request, workspace, &mut subject)
    };
    let may_be_namesake = identity_note.is_some();
    notes.extend(identity_note);

    let diagnosis = known_hosts::diagnose_with_git(request, workspace, &subject, &evidence);
    notes.extend(subject_checks::drop_mismatched_storage(
        request,
        workspace,
        &diagnosis,
        &mut subject,
    ));

    // A known storage is an input of the diagnosis. The next steps may derive one from the result,
    // so remember the actual input: the bundle has to reproduce this diagnosis.
    let diagnosed_storage = subject.storage.clone();
    fill_from_live_cluster(&mut subject, &diagnosis);
    if request.bundles.is_empty() && !request.probe.as_target && !may_be_namesake {
        declared_storages::read(shared, &subject, &diagnosis, &evidence, now, &mut settings);
    }
    let intent = Intent {
        has_target: subject.target.is_some(),
        is_target_test: request.probe.as_target,
    };
    // A bundle does not record Git, so a run that saves one does not fall back to it.
    let may_use_git = request.save_to.is_none() && !may_be_namesake;
    let versions = if may_use_git && !diagnosis.leading_suspect.matching_bugs().is_empty() {
        declared_versions(request, workspace, &subject).unwrap_or_default()
    } else {
        RestoreVersions::default()
    };
    let mut decision = decide_with_versions(&diagnosis, &evidence, &settings, intent, versions);

    let observed = evidence.observed.as_ref();
    let advice = fill_from_git(
        request,
        workspace,
        &mut subject,
        &diagnosis,
        &decision,
        observed,
    );
    if advice.needs_buffer {
        decision.fall_back_to_buffer();
    } else if advice.has_no_target {
        decision.offer_new_buffer();
    }
    fit_subject_to_decision(&mut subject, &decision, &settings, intent);

    if let Some(bundle) = bundle {
        let mut diagnosed = subject.clone();
        diagnosed.storage = diagnosed_storage;
        bundle.finish(diagnosed, snapshot.as_ref(), &settings)?;
    }

    notes.extend(subject_checks::describe_refused_key_file(
        request, &diagnosis, &subject,
    ));

    let cluster = find_declared_cluster(request, workspace, &subject);
    let mut report = DiagnosisReport::new(&diagnosis, &decision, &evidence, None);
    report.set_subject(&known_clusters(&subject), subject.storage.as_ref());
    let context = context.as_deref();
    let invocation = summary::invocation(request, shared.is_on_forge);
    let run = summary::summarize(request, invocation, cluster, observed, context, &subject);
    let cause = diagnosis.leading_suspect.cause;
    let next = match (&decision.next_step, observed) {
        (NextStep::TakeBackup, Some(observed)) => {
            new_backup::suggest(request, workspace, &subject.clusters, observed, context)
        }
        _ => run.command(&decision, cause),
    };
    report.next = next.map(Into::into);
    // The risk clock is the time left until backups or binlogs are lost.
    let declared = cluster.filter(|_| may_use_git);
    report.clock = live_risk_clock(&evidence, &diagnosis, declared, workspace);
    if report.clock.is_empty() && request.save_to.is_none() {
        report.clock = declared_risk_clock(request, workspace, cluster, &subject, now);
    }

    report.notes.extend(advice.notes);
    if let Some(region) = target_region {
        report.set_target_result(region);
    }

    if let Some(observed) = observed.filter(|_| request.access_flags.has_flag(Flag::CONTEXT)) {
        report.set_access_flags(&observed.namespace, &request.access_flags);
    }

    let mut action_flags = run.action_flags(&decision);
    if let Some(message) = advice.already_recovered {
        action_flags.take_if(|_| report.remedy.action().is_some());
        let status = SuggestedCommand::leeward(Subcommand::Status);
        report.mark_already_recovered(message, request.repository.apply_to(status));
    }

    Ok(DiagnoseOutcome::new(report, notes, action_flags))
}

fn known_clusters(subject: &DiagnosisSubject) -> Vec<String> {
    let mut names = subject.clusters.clone();
    names.retain(|name| name != CLUSTER_PLACEHOLDER);
    names
}

fn fill_from_live_cluster(subject: &mut DiagnosisSubject, diagnosis: &Diagnosis) {
    let Some(live) = &diagnosis.context else {
        return;
    };
    if subject.clusters.is_empty() {
        subject.clusters.push(live.cluster.clone());
    }
    if subject.storage.is_none() {
        subject.storage = live.storages.first().cloned();
    }
}

/// Narrows the subject to the storage and cluster of a repair. Drops a target from Git if the next
/// step is no recovery, because a bundle would pass it on as the user's choice.
fn fit_subject_to_decision(
    subject: &mut DiagnosisSubject,
    decision: &Decision,
    settings: &SettingsEvidence,
    intent: Intent,
) {
    if !intent.has_target && !matches!(decision.next_step, NextStep::Recover(_)) {
        subject.target = None;
    }
    if decision.repair.is_none() {
        return;
    }
    subject.storage = decision.storage.clone().or(subject.storage.take());
    if subject.clusters.is_empty() {
        subject.clusters = match settings.declared.as_slice() {
            // The evidence fits storages on several servers, and only one of them has failed.
            [first, others @ ..]
                if others
                    .iter()
                    .any(|other| !other.settings.has_same_address(&first.settings)) =>
            {
                vec![CLUSTER_PLACEHOLDER.to_owned()]
            }
            storages => storages
                .iter()
                .map(|storage| storage.cluster.clone())
                .collect(),
        };
    }
}

/// Completes the subject from Git, if the cause calls for a recovery.
fn fill_from_git(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    subject: &mut DiagnosisSubject,
    diagnosis: &Diagnosis,
    decision: &Decision,
    observed: Option<&Observed>,
) -> TargetAdvice {
    let needs_recovery = diagnosis.leading_suspect.advice.remedy.action().is_some();
    if !needs_recovery || !request.bundles.is_empty() {
        return TargetAdvice::default();
    }
    let Ok(declared) = workspace.complete_clusters() else {
        return TargetAdvice::default();
    };

    let mut completed = subject.clone();
    let advice = defaults::complete_subject(
        &mut completed,
        diagnosis,
        decision.remedy,
        observed,
        declared,
    );
    if request.save_to.is_none() {
        *subject = completed;
        return advice;
    }

    // This run saves a bundle, and has to give the same report as a later run that reads it. A
    // bundle records no advice and no derived storage. So drop the advice, and take the completed
    // names only if they do not depend on a derived storage.
    if completed.storage == subject.storage {
        *subject = completed;
    }
    TargetAdvice::default()
}

/// Returns the cluster in Git, if the subject names exactly one.
fn find_declared_cluster<'a>(
    request: &DiagnoseRequest,
    workspace: &'a Workspace,
    subject: &DiagnosisSubject,
) -> Option<&'a Cluster> {
    if subject.clusters.is_empty() || !request.bundles.is_empty() {
        return None;
    }
    workspace
        .complete_clusters()
        .ok()?
        .select_one(&subject.clusters)
        .ok()
}

/// Returns the versions in Git. Without them, known bugs are named with a caveat.
fn declared_versions(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    subject: &DiagnosisSubject,
) -> Option<RestoreVersions> {
    let cluster = find_declared_cluster(request, workspace, subject)?;
    let base = workspace.base().ok()?;
    Some(RestoreVersions {
        operator: base.operator_version(&cluster.id),
        ..RestoreVersions::parse(None, cluster.cr_version.as_deref().unwrap_or_default())
    })
}

/// Computes the time until backups or binlogs are lost, from the live cluster.
fn live_risk_clock(
    evidence: &Evidence,
    diagnosis: &Diagnosis,
    declared: Option<&Cluster>,
    workspace: &Workspace,
) -> Vec<ClockReport> {
    let (Some(observed), Some(live)) = (&evidence.observed, &diagnosis.context) else {
        return Vec::new();
    };

    let are_backups_failing = live.failure_period.is_some();
    let failed_storages = if are_backups_failing {
        live.storages.as_slice()
    } else {
        &[]
    };
    let spec = observed.backup_spec.clone().map(|spec| match declared {
        Some(cluster) => spec.with_paused_binlog_storage(&cluster.backup),
        None => spec,
    });
    let operator = declared.and_then(|cluster| {
        workspace
            .complete_clusters()
            .ok()?
            .operator_version(cluster)
    });
    spec.and_then(|spec| observed.risk_clock_with_operator(&spec, failed_storages, operator))
        .iter()
        .map(|clock| ClockReport::new(clock, &live.cluster))
        .collect()
}

/// Estimates the time until backups or binlogs are lost, from the settings in Git.
fn declared_risk_clock(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    cluster: Option<&Cluster>,
    subject: &DiagnosisSubject,
    now: Timestamp,
) -> Vec<ClockReport> {
    let Some(cluster) = cluster else {
        return Vec::new();
    };
    let Ok(declared) = workspace.complete_clusters() else {
        return Vec::new();
    };

    let facts = ClockFacts {
        failed_storages: subject.storage.as_slice(),
        is_paused: cluster.is_paused,
        // A live run gets here only if it could not read enough from the cluster.
        read_failed: request.live.is_some(),
        ..ClockFacts::from_git(now, &cluster.backup, cluster.binlog_expiry)
    };
    vec![ClockReport::new(
        &clock::compute(&facts),
        &declared.display_name(&cluster.id),
    )]
}
