//! Turns a diagnosis into a report with the next command. Git supplies the settings of the storage,
//! and the names that are still missing.

use jiff::Timestamp;
use leeward_adapters::s3::{S3Location, TlsTrust};
use leeward_core::diagnose::clock::{self, ClockFacts};
use leeward_core::diagnose::{
    Decision, Diagnosis, Evidence, Intent, NextStep, Observed, SettingsEvidence, decide_remedy,
    is_probe,
};
use leeward_core::integrity::RestoreVersions;
use leeward_core::model::cluster::Cluster;
use leeward_core::next_step::diagnose::CLUSTER_PLACEHOLDER;
use leeward_core::report::{ClockReport, DiagnosisReport};
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

use super::defaults::{self, TargetAdvice};
use super::evidence::CollectedEvidence;
use super::{
    DiagnosisOptions, DiagnosisSubject, SharedReads, declared_storages, new_backup, summary,
};
use crate::state::Workspace;

/// What Git may contribute to a report.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GitUse {
    Everything,
    /// Only what a bundle records, so that it gives the same report later.
    Recordable,
    /// Git is not used, because saved evidence may come from another repository.
    Nothing,
}

pub(super) struct Adviser<'a> {
    pub(super) options: &'a DiagnosisOptions,
    pub(super) shared: &'a SharedReads<'a>,
    pub(super) git_use: GitUse,
    pub(super) now: Timestamp,
}

impl Adviser<'_> {
    /// Returns the report, and the flags that choose the action if the next command is a recovery.
    /// Completes `subject` and the settings in `collected`.
    pub(super) fn advise(
        &self,
        diagnosis: &Diagnosis,
        collected: &mut CollectedEvidence,
        subject: &mut DiagnosisSubject,
    ) -> (DiagnosisReport, Option<Arguments>) {
        let Self {
            options,
            shared,
            git_use,
            now,
        } = *self;
        let workspace = shared.workspace;
        let (evidence, settings) = (&collected.evidence, &mut collected.settings);
        let may_be_namesake = collected.identity_note.is_some();

        fill_from_live_cluster(subject, diagnosis);
        if git_use != GitUse::Nothing
            && !options.probe.as_target
            && !may_be_namesake
            && let Some(read) = declared_storages::read(shared, subject, diagnosis, evidence, now)
        {
            *settings = SettingsEvidence {
                expected_regions: std::mem::take(&mut settings.expected_regions),
                ..read
            };
        }
        let intent = Intent {
            has_target: subject.target.is_some(),
            is_target_test: options.probe.as_target
                || is_about_other_server(options, diagnosis, evidence),
        };
        let may_use_git = git_use == GitUse::Everything && !may_be_namesake;
        let versions = if may_use_git && !diagnosis.leading_suspect.matching_bugs().is_empty() {
            declared_versions(git_use, workspace, subject).unwrap_or_default()
        } else {
            RestoreVersions::default()
        };
        let mut decision = decide_remedy(diagnosis, evidence, settings, intent, versions);

        let observed = evidence.observed.as_ref();
        let advice = fill_from_git(git_use, workspace, subject, diagnosis, &decision, observed);
        if advice.needs_buffer {
            decision.fall_back_to_buffer();
        } else if advice.has_no_target {
            decision.offer_new_buffer();
        }
        fit_subject_to_decision(subject, &decision, settings, intent);

        let cluster = find_declared_cluster(git_use, workspace, subject);
        let mut report = DiagnosisReport::new(diagnosis, &decision, evidence, None);
        report.set_subject(&known_clusters(subject), subject.storage.as_ref());
        let context = collected.context.as_deref();
        let invocation = summary::invocation(options, shared.is_on_forge);
        let run = summary::summarize(options, invocation, cluster, collected, subject);
        let cause = diagnosis.leading_suspect.cause;
        let next = match (&decision.next_step, observed) {
            (NextStep::TakeBackup, Some(observed)) => {
                new_backup::suggest(options, workspace, &subject.clusters, observed, context)
            }
            _ => run.command(&decision, cause),
        };
        report.next = next.map(Into::into);
        // The risk clock is the time left until backups or binlogs are lost.
        let declared = cluster.filter(|_| may_use_git);
        report.clock = live_risk_clock(evidence, diagnosis, declared, workspace);
        if report.clock.is_empty() && git_use == GitUse::Everything {
            report.clock = declared_risk_clock(options, workspace, cluster, subject, now);
        }

        report.notes.extend(advice.notes);
        if let Some(region) = collected.target_region.clone() {
            report.set_target_result(region);
        }

        if let Some(observed) = observed {
            // Name the context explicitly in the suggested commands. This run may have taken it
            // from the kubeconfig's current context or from `leeward.yaml`.
            let mut access = options.access_flags.clone();
            if let Some(context) = context {
                access = (Flag::CONTEXT.with(context)).append(&access.without(&[Flag::CONTEXT]));
            }
            report.set_access_flags(&observed.namespace, &access);
        }

        let mut action_flags = run.action_flags(&decision);
        if let Some(message) = advice.already_recovered {
            action_flags.take_if(|_| report.remedy.action().is_some());
            let status = SuggestedCommand::leeward(Subcommand::Status);
            report.mark_already_recovered(message, options.repository.apply_to(status));
        }

        (report, action_flags)
    }
}

/// Returns whether the cause comes only from the probe of a server that the live cluster does not use.
/// A loopback address may be a port forward to one that it uses.
fn is_about_other_server(
    options: &DiagnosisOptions,
    diagnosis: &Diagnosis,
    evidence: &Evidence,
) -> bool {
    let (Some(url), Some(observed)) = (options.probe.url(), &evidence.observed) else {
        return false;
    };
    let (Ok(location), Some(spec)) = (
        S3Location::parse(url, &options.probe.region, TlsTrust::System),
        &observed.backup_spec,
    ) else {
        return false;
    };

    let mut storages = spec.storages.values();
    let authority = location.endpoint.authority();
    let is_own_server = location.is_loopback()
        || storages.any(|storage| storage.is_on_server_at(authority, Some(&observed.namespace)));
    let citations = &diagnosis.leading_suspect.citations;
    !is_own_server
        && !citations.is_empty()
        && citations.iter().all(|citation| is_probe(&citation.source))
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
            // The evidence fits storages on several servers, but only one of them has failed. So
            // use a placeholder, and let the user name the cluster.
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
    git_use: GitUse,
    workspace: &Workspace,
    subject: &mut DiagnosisSubject,
    diagnosis: &Diagnosis,
    decision: &Decision,
    observed: Option<&Observed>,
) -> TargetAdvice {
    let needs_recovery = diagnosis.leading_suspect.advice.remedy.action().is_some();
    if !needs_recovery || git_use == GitUse::Nothing {
        return TargetAdvice::default();
    }
    let Ok(declared) = workspace.load_clusters(&subject.clusters) else {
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
    if git_use == GitUse::Everything {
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
    git_use: GitUse,
    workspace: &'a Workspace,
    subject: &DiagnosisSubject,
) -> Option<&'a Cluster> {
    if subject.clusters.is_empty() || git_use == GitUse::Nothing {
        return None;
    }
    workspace
        .load_clusters(&subject.clusters)
        .ok()?
        .select_one(&subject.clusters)
        .ok()
}

/// Returns the versions in Git. Without them, known bugs are named with a caveat.
fn declared_versions(
    git_use: GitUse,
    workspace: &Workspace,
    subject: &DiagnosisSubject,
) -> Option<RestoreVersions> {
    let cluster = find_declared_cluster(git_use, workspace, subject)?;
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

    let period = live.failure_period.as_ref();
    let failed_storages = if period
        .is_some_and(|period| period.may_concern_storage(diagnosis.leading_suspect.cause))
    {
        live.storages.as_slice()
    } else {
        &[]
    };
    let spec = observed.backup_spec.clone().map(|spec| match declared {
        Some(cluster) => spec.with_paused_binlog_storage(&cluster.backup),
        None => spec,
    });
    let operator =
        declared.and_then(|cluster| Some(workspace.operator_version(&cluster.id)?.to_string()));
    spec.and_then(|spec| observed.risk_clock_for(&spec, failed_storages, operator.as_deref()))
        .iter()
        .map(|clock| ClockReport::new(clock, &live.cluster))
        .collect()
}

/// Estimates the time until backups or binlogs are lost, from the settings in Git.
fn declared_risk_clock(
    options: &DiagnosisOptions,
    workspace: &Workspace,
    cluster: Option<&Cluster>,
    subject: &DiagnosisSubject,
    now: Timestamp,
) -> Vec<ClockReport> {
    let Some(cluster) = cluster else {
        return Vec::new();
    };
    let Ok(declared) = workspace.load_clusters(&subject.clusters) else {
        return Vec::new();
    };

    let facts = ClockFacts {
        failed_storages: subject.storage.as_slice(),
        is_paused: cluster.is_paused,
        // A live run gets here only if it could not read enough from the cluster.
        read_failed: options.live.is_some(),
        ..ClockFacts::from_git(now, &cluster.backup, cluster.binlog_expiry)
    };
    vec![ClockReport::new(
        &clock::compute(&facts),
        &declared.display_name(&cluster.id),
    )]
}
