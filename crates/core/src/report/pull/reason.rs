//! The paragraph "Why" of a pull request, and the evidence behind it.

use super::inline::{code, literal, sentence};
use crate::diagnose::Cause;
use crate::model::finding::ids;
use crate::model::incident::{Incident, Stage};
use crate::redact::Resolved;
use crate::report::PlanReport;
use crate::report::clock::format_time;
use crate::report::plan::Effect;

/// The most clusters whose proof is listed.
const MAX_LISTED_BACKUPS: usize = 10;

/// The parts of the reason that an incident records.
struct RecordedReason<'a> {
    cause: Option<Cause>,
    /// The user's own words.
    given: &'a str,
    /// The summary of the diagnosis.
    evidence: &'a str,
}

impl<'a> RecordedReason<'a> {
    fn new(report: &'a PlanReport) -> Self {
        let name = first_incident(report).map_or("", |incident| &incident.cause.name);
        let cause = (Cause::ALL.iter().copied()).find(|cause| cause.name() == name);

        // `incident.yaml` keeps both parts in one field, the diagnosis last.
        let start = cause.and_then(|_| report.reason.find(&format!("diagnosed {name} (")));
        let (given, evidence) = report.reason.split_at(start.unwrap_or(report.reason.len()));
        Self {
            cause,
            given: given.trim_end_matches([';', ' ']),
            evidence,
        }
    }
}

/// All clusters share the cause and the endpoint, so any record will do.
fn first_incident(report: &PlanReport) -> Option<&Incident> {
    (report.clusters.iter()).find_map(|cluster| cluster.outcome.incident.as_ref())
}

pub(super) fn explain(report: &PlanReport) -> String {
    let incident = code(&report.incident);
    let explanation = match report.effect() {
        Effect::FailOver
        | Effect::FailOverBinlogs
        | Effect::Buffer
        | Effect::PausePitr
        | Effect::AddStorage
        | Effect::RotateKeys
        | Effect::Repair => explain_first_stage(report),
        Effect::EnablePitr => format!(
            "Incident {incident} paused point-in-time recovery until a full backup succeeds.{}",
            describe_proof(report, "That backup")
        ),
        Effect::Move => format!(
            "This is the second stage of a planned move away from {}.{}",
            code(&report.storage),
            describe_proof(report, "A backup on the new storage")
        ),
        Effect::FailBack | Effect::FailBackBinlogs => format!(
            "Incident {incident} moved them away from their original storage.{}",
            describe_proof(report, "A new backup there")
        ),
        Effect::CancelMove => format!("This ends incident {incident} before any backup has moved."),
        Effect::RestoreKeys | Effect::UndoRepair => format!("This undoes incident {incident}."),
        Effect::MakePermanent => format!(
            "The changes of incident {incident} are to stay. They move from its overlay into the manifests."
        ),
        Effect::EndAfterFailback => format!(
            "The backups are as they were before incident {incident}, so its overlay can go."
        ),
        Effect::RemoveStorage => format!(
            "No schedule and no Backup uses {} any more.",
            code(&report.storage)
        ),
    };

    format!("**Why:** {explanation}")
}

fn explain_first_stage(report: &PlanReport) -> String {
    let recorded = RecordedReason::new(report);
    let storage = match first_incident(report) {
        Some(incident) if incident.affected.endpoint.contains(':') => {
            format!(
                "`{}` (`{}`)",
                report.storage,
                Resolved::new(&incident.affected.endpoint)
            )
        }
        _ => format!("`{}`", report.storage),
    };

    let situation = match (recorded.cause, report.effect()) {
        (Some(cause), _) => {
            let description = cause.description_for(&storage);
            if description.contains(&storage) {
                description
            } else {
                format!("{storage}: {description}")
            }
        }
        (None, Effect::AddStorage) => {
            format!("this is the first stage of a planned move away from {storage}")
        }
        (None, Effect::RotateKeys) => format!("{storage} gets new keys"),
        (None, Effect::Repair) => format!("the settings of {storage} were reported as wrong"),
        (None, Effect::FailOver) if leaves_volumes(report) => {
            format!(
                "`{}` keeps backups on volumes, which cannot hold binlogs",
                report.storage
            )
        }
        (None, _) => format!("{storage} was reported as failed, without a diagnosis"),
    };

    let mut sentences = vec![sentence(&situation)];
    if report.action.is_outage() {
        sentences.extend(describe_last_backup(report));
    }
    if !recorded.given.is_empty() {
        sentences.push(format!("Reason given: {}", literal(recorded.given)));
    }
    sentences.join(" ")
}

fn leaves_volumes(report: &PlanReport) -> bool {
    first_incident(report)
        .is_some_and(|incident| incident.affected.endpoint.starts_with("filesystem:"))
}

/// Returns a sentence with the time of the last successful backup, or with the range of those times
/// if the clusters differ. Returns `None` unless the time is known for every cluster.
fn describe_last_backup(report: &PlanReport) -> Option<String> {
    let times: Vec<_> = (report.clusters.iter())
        .map(|cluster| cluster.outcome.last_backup_at)
        .collect::<Option<_>>()?;
    let oldest = format_time(*times.iter().min()?);
    let newest = format_time(*times.iter().max()?);

    Some(if oldest == newest {
        format!("The last successful backup there is from {oldest}.")
    } else {
        format!("The last successful backups there are from {oldest} to {newest}.")
    })
}

/// Returns a sentence about the backup that allows the stage, with a leading space.
fn describe_proof(report: &PlanReport, backup: &str) -> String {
    let has_finding = |id: &str| {
        let mut findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);
        findings.any(|finding| finding.id == id)
    };

    if has_finding(ids::BACKUP_NOT_CHECKED) {
        format!(" {backup} was reported as successful.")
    } else if has_finding(ids::BACKUP_VERIFIED) {
        format!(" {backup} has succeeded.")
    } else {
        String::new()
    }
}

/// Returns list items with the recorded reason and the backups that the stage relies on.
pub(super) fn list_evidence(report: &PlanReport) -> Vec<String> {
    let recorded = RecordedReason::new(report);
    let mut items = Vec::new();
    if report.stage != Stage::Protect && !recorded.given.is_empty() {
        items.push(format!(
            "- Reason for the incident: {}",
            literal(recorded.given)
        ));
    }
    if !recorded.evidence.is_empty() {
        let evidence = recorded.evidence.trim_start_matches("diagnosed ");
        items.push(format!("- Diagnosis: {}", code(evidence)));
    }

    if matches!(report.stage, Stage::Resume | Stage::Failback) {
        let backups = report.clusters.iter().filter_map(|cluster| {
            let incident = cluster.outcome.incident.as_ref()?;
            Some(format!(
                "- {} relies on Backup {}.",
                code(&cluster.cluster),
                code(incident.confirmed_backup.as_ref()?)
            ))
        });
        items.extend(backups.take(MAX_LISTED_BACKUPS));
    }
    items
}
