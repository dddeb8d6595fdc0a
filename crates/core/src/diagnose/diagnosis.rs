//! Turns the evidence about failing backups into a diagnosis.
//!
//! A cluster can back up to several locations (endpoints). Each location is judged separately, so
//! that the errors of one storage are not blamed on another. Without Kubernetes objects, only the
//! logs and probes are used. A probe is a series of test requests from this machine. Its result is
//! stored as a log too.

use std::cmp::Reverse;

use super::context::failure_context::FailureContext;
use super::evidence::{DatedLog, Evidence, Log, LogOrigin};
use super::objects::history::{
    LastSuccesses, LocationHistory, all_locations, find_lone_collector_failure,
    is_collector_failing,
};
use super::objects::observed::Observed;
use super::probe::comparison::{Contradiction, ProbeSummary, find_contradiction, summarize_probes};
use super::probe::results::{
    PROBE_LOG_NAME, is_failed_storage_ambiguous, is_probe_of_other_storage, is_storage_probe,
    probe_notes, scan_probe,
};
use super::scan::line_subject::StorageHosts;
use super::weigh::health::review_health;
use super::weigh::judge::{Judgement, judge_logs};
use super::weigh::suspect::Suspect;
use super::weigh::unused_storages::{
    is_failed_unused_probe, retired_locations, unused_storage_notes, without_unused_endpoints,
};
use crate::model::cause::{Cause, Confidence};
use crate::model::probe::ProbeLog;

/// The result of [`diagnose`].
#[derive(Debug, Clone, PartialEq)]
pub struct Diagnosis {
    /// The most likely cause.
    pub leading_suspect: Suspect,
    /// Other possible causes, most likely first.
    pub other_suspects: Vec<Suspect>,
    /// Earlier problems that the evidence shows to be resolved.
    pub resolved_suspects: Vec<Suspect>,
    /// A disagreement between the logs and the probe.
    pub contradiction: Option<Contradiction>,
    /// The result of each probe.
    pub probes: Vec<ProbeSummary>,
    /// Caveats to show with the diagnosis.
    pub notes: Vec<String>,
    /// Context from the Kubernetes objects, if they were read.
    pub context: Option<FailureContext>,
    /// Failures at other locations, highest confidence first.
    pub other_failures: Vec<OtherFailure>,
}

/// A failure at a location other than the one being diagnosed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherFailure {
    /// The names of the storages at that location.
    pub(crate) storages: Vec<String>,
    /// The most likely cause.
    pub(crate) suspect: Suspect,
}

/// Finds the most likely cause of the backup failures in `evidence`.
pub fn diagnose(evidence: &Evidence) -> Diagnosis {
    match &evidence.observed {
        Some(observed) => diagnose_cluster(evidence, observed),
        None => diagnose_logs(evidence),
    }
}

/// Returns the most likely cause that one probe shows by itself.
pub fn diagnose_probe(log: &ProbeLog) -> Suspect {
    let evidence = Evidence {
        logs: vec![scan_probe(PROBE_LOG_NAME, log)],
        ..Evidence::default()
    };
    diagnose(&evidence).leading_suspect
}

/// Diagnoses from logs and probes alone.
fn diagnose_logs(evidence: &Evidence) -> Diagnosis {
    let failed_storage = evidence.storage.as_deref();
    let is_ambiguous = is_failed_storage_ambiguous(&evidence.logs, failed_storage);
    // If it is unclear which storage the errors are about, no storage's probe can be used.
    let is_unrelated = |log: &Log| {
        is_probe_of_other_storage(log, failed_storage)
            || (is_ambiguous && is_storage_probe(log))
            || (failed_storage.is_none() && is_failed_unused_probe(log))
    };

    let logs: Vec<_> = evidence
        .logs
        .iter()
        .filter(|log| !is_unrelated(log))
        .map(DatedLog::current)
        .collect();
    build_diagnosis(evidence, &logs, None, Vec::new())
}

/// Diagnoses one location of a cluster in full, and finds the most likely cause for each other
/// failing location.
fn diagnose_cluster(evidence: &Evidence, observed: &Observed) -> Diagnosis {
    let object_logs = observed.object_logs();
    let successes = LastSuccesses::new(observed);
    let hosts = StorageHosts::new(&evidence.endpoints, Some(observed));
    let location = location_to_diagnose(observed, evidence.storage.as_deref());
    let relevant_logs: Vec<_> = (evidence.logs.iter())
        .map(|log| without_unused_endpoints(log, observed, location.as_deref()))
        .collect();
    let logs_for = |location: Option<&str>| -> Vec<DatedLog<'_>> {
        relevant_logs
            .iter()
            .map(AsRef::as_ref)
            .chain(&object_logs)
            .filter(|log| may_concern_location(observed, log, location))
            .map(|log| successes.date_log(log))
            .collect()
    };

    let mut other_failures = Vec::new();
    for other_location in failing_locations(observed) {
        if Some(&other_location) == location.as_ref() {
            continue;
        }

        // Only use logs from the cluster that are known to belong to that location.
        let mut logs = logs_for(Some(&other_location));
        logs.retain(|dated| {
            dated.log.context.source != LogOrigin::Supplied && dated.log.context.storage.is_some()
        });
        other_failures.push(OtherFailure {
            storages: storages_at(observed, &other_location),
            suspect: judge_logs(&logs, &hosts).leading_suspect,
        });
    }

    let mut logs = logs_for(location.as_deref());
    // If every read failed there is no location. Continue anyway, to report the failed reads.
    let location = location.unwrap_or_default();
    let mut storages = storages_at(observed, &location);
    // An exceeded quota or a missing bucket affects one bucket, not the whole server. So if only
    // the collector fails with such a cause, put its storage first, which marks it as the failed
    // one.
    if let Some(binlogs) = find_lone_collector_failure(observed, &location)
        && matches!(
            judge_logs(&logs, &hosts).leading_suspect.cause,
            Cause::QuotaExceeded | Cause::BucketMissing
        )
    {
        storages.sort_by_key(|name| name != binlogs);
    }
    let failed_storage = evidence
        .storage
        .as_deref()
        .or(storages.first().map(String::as_str));
    logs.retain(|dated| !is_probe_of_other_storage(dated.log, failed_storage));

    // The context uses the cause as the logs show it, before `build_diagnosis` weakens it.
    let leading = judge_logs(&logs, &hosts).leading_suspect;
    let context = FailureContext::new(observed, &location, storages, &leading);
    build_diagnosis(evidence, &logs, Some(context), other_failures)
}

/// Ranks the causes in `logs` and lowers the confidence if a probe or the cluster's state casts
/// doubt on the result.
fn build_diagnosis(
    evidence: &Evidence,
    logs: &[DatedLog<'_>],
    context: Option<FailureContext>,
    mut other_failures: Vec<OtherFailure>,
) -> Diagnosis {
    let hosts = StorageHosts::new(&evidence.endpoints, evidence.observed.as_ref());
    let Judgement {
        leading_suspect: mut leading,
        other_suspects,
        resolved_suspects,
        mut notes,
    } = judge_logs(logs, &hosts);
    notes.extend(probe_notes(&evidence.logs));

    let contradiction = find_contradiction(logs, &hosts);
    if contradiction.is_some() {
        leading.confidence = leading.confidence.min(Confidence::Likely);
    }
    if let Some(observed) = &evidence.observed {
        notes.extend(review_health(&mut leading, observed));
    }
    other_failures.retain(|other| other.suspect.cause != Cause::Healthy);
    other_failures.sort_by_key(|other| Reverse(other.suspect.confidence));

    let diagnosed: Vec<&String> = (evidence.storage.iter())
        .chain(
            context
                .iter()
                .filter_map(|context| context.storages.first()),
        )
        .chain(other_failures.iter().flat_map(|other| &other.storages))
        .collect();
    notes.extend(unused_storage_notes(evidence, &diagnosed));

    let probes = summarize_probes(&evidence.logs);
    Diagnosis {
        leading_suspect: leading,
        other_suspects,
        resolved_suspects,
        contradiction,
        probes,
        notes,
        context,
        other_failures,
    }
}

/// Returns the name of the storage that failed most recently, according to the Kubernetes objects.
pub fn failing_storage(observed: &Observed) -> Option<String> {
    let location = failing_locations(observed).into_iter().next()?;
    storages_at(observed, &location).into_iter().next()
}

/// Returns whether `log` belongs to a storage at `location`. Also true if the storage or the
/// location is unknown.
fn may_concern_location(observed: &Observed, log: &Log, location: Option<&str>) -> bool {
    let Some(location) = location else {
        return true;
    };
    log.context
        .storage
        .as_deref()
        .is_none_or(|storage| observed.storage_location(storage) == location)
}

/// Returns the names of the storages at `location`: failing ones first, then those that a schedule
/// uses.
fn storages_at(observed: &Observed, location: &str) -> Vec<String> {
    let configured = observed
        .backup_spec
        .iter()
        .flat_map(|spec| spec.storages.values());
    let mut storages: Vec<&str> = configured
        .filter(|storage| storage.endpoint() == location)
        .map(|storage| storage.name.as_str())
        .collect();
    let backup_storages = observed
        .backups
        .iter()
        .rev()
        .map(|backup| backup.storage.as_str());

    for storage in backup_storages.filter(|storage| observed.storage_location(storage) == location)
    {
        if !storages.contains(&storage) {
            storages.push(storage);
        }
    }

    let history = LocationHistory::new(observed, location);
    let is_failing = |name: &str| {
        history
            .failing_backups
            .iter()
            .any(|backup| backup.storage == name)
    };
    let is_scheduled = |name: &str| {
        observed
            .backup_spec
            .as_ref()
            .is_some_and(|spec| spec.schedules_on(name).next().is_some())
    };

    storages.sort_by_key(|name| (!is_failing(name), !is_scheduled(name), (*name).to_owned()));
    storages.into_iter().map(str::to_owned).collect()
}

/// Chooses the location to diagnose: the requested storage's, else the one that failed last, else
/// one that is in use.
fn location_to_diagnose(observed: &Observed, requested_storage: Option<&str>) -> Option<String> {
    if let Some(storage) = requested_storage {
        return Some(observed.storage_location(storage));
    }
    if let Some(location) = failing_locations(observed).into_iter().next() {
        return Some(location);
    }

    if let Some(spec) = &observed.backup_spec {
        let scheduled = spec
            .schedules
            .first()
            .map(|schedule| schedule.storage.as_str());
        if let Some(storage) = scheduled.or(spec.active_pitr_storage()) {
            return Some(observed.storage_location(storage));
        }
    }

    all_locations(observed).into_iter().next()
}

/// Returns the locations with a failing Backup, a missed run or a failing binlog collector, most
/// recent failure first. Locations that backups have left do not count.
pub(super) fn failing_locations(observed: &Observed) -> Vec<String> {
    let collector_location = observed
        .backup_spec
        .as_ref()
        .and_then(|spec| spec.active_pitr_storage())
        .map(|storage| observed.storage_location(storage));
    let is_collector_down = is_collector_failing(observed);
    let last_missed_run = |location: &str| {
        let schedules = observed
            .missed_runs
            .iter()
            .filter(|schedule| observed.storage_location(&schedule.storage) == location);
        schedules
            .filter_map(|schedule| schedule.missed_runs.as_ref()?.last_skipped_at)
            .max()
    };

    let mut failing = Vec::new();
    let retired = retired_locations(observed);
    for location in all_locations(observed) {
        if retired.contains(&location) {
            continue;
        }

        let history = LocationHistory::new(observed, &location);
        let last_failed_backup = history
            .failing_backups
            .last()
            .and_then(|backup| backup.meta.created_at);
        let mut last_failure = last_failed_backup.max(last_missed_run(&location));
        if is_collector_down && collector_location.as_ref() == Some(&location) {
            // The collector is failing right now.
            last_failure = last_failure.max(Some(observed.read_at));
        }

        if let Some(time) = last_failure {
            failing.push((time, history.failing_backups.len(), location));
        }
    }

    // On a tie, the location with more failing Backups comes first.
    failing.sort_by_key(|(last_failure, count, _)| Reverse((*last_failure, *count)));
    failing.into_iter().map(|(.., location)| location).collect()
}
