//! The text output of `leeward plan` and `leeward propose`.
//!
//! A plan covers one stage of a recovery. `protect` redirects the backups, and `resume` turns
//! point-in-time recovery on again. For a planned `move`, `protect` only adds the storage and
//! `resume` redirects the backups. `failback` returns them, and `cleanup` makes the result
//! permanent.

use std::collections::BTreeSet;
use std::slice;

use serde_json::Value;

use super::{BuildProof, ClusterReport, PlanReport, ProposalReport, change};
use crate::lifecycle::StageNumber;
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Stage};
use crate::model::shell::comment;
use crate::plan::BackupChange;
use crate::report::finding::{FindingReport, WHOLE_RUN};
use crate::report::phrases::pluralize;
use crate::report::revision::abbreviate_commit;
use crate::report::writer::TextWriter;
use crate::report::{Style, StyledText, clock};

/// The ids of notes about skipped checks, each with its phrase in the row `unchecked`.
const UNCHECKED: [(&str, &str); 9] = [
    ("secret-declared", "whether the Secret exists"),
    ("not-checked", "running backups and restores"),
    ("backup-not-checked", "whether the named backup succeeded"),
    (
        "binlogs-not-declared-empty",
        "whether the new binlog folder is empty",
    ),
    ("collector-not-checked", "whether the cluster is ready"),
    ("same-server-not-checked", "whether it is the same server"),
    ("bucket-lifecycle", "lifecycle rules of the bucket"),
    ("clusters-unread", "clusters of other folders"),
    ("version-assumed", "the operator's version"),
];

pub(super) fn render(report: &PlanReport, with_details: bool) -> StyledText {
    if !report.direct_script.is_empty() {
        return StyledText::plain(render_direct_script(report));
    }

    let mut writer = TextWriter::default();
    if let Some(proposal) = &report.proposal {
        write_proposal(&mut writer, proposal);
    }

    let is_refused = report.clusters.iter().any(|cluster| cluster.is_refused);
    writer.styled_sentence(
        if is_refused {
            Style::Error
        } else {
            Style::Plain
        },
        &headline(report),
    );

    if with_details {
        write_details(&mut writer, report);
    } else {
        write_summary(&mut writer, report);
    }

    writer.next_commands(&report.next);
    writer.finish()
}

fn write_summary(writer: &mut TextWriter, report: &PlanReport) {
    writer.grouped_messages(
        report
            .clusters
            .iter()
            .map(|cluster| (cluster.cluster.clone(), summarize_changes(report, cluster))),
    );

    let mut findings = Vec::new();
    for cluster in &report.clusters {
        findings.extend(
            cluster
                .findings
                .iter()
                .map(|finding| (cluster.cluster.as_str(), finding)),
        );
    }

    findings.extend(report.findings.iter().map(|finding| (WHOLE_RUN, finding)));
    writer.important_findings(
        report.clusters.len(),
        findings
            .iter()
            .map(|(cluster, finding)| (*cluster, FindingReport::new(finding))),
    );
    clock::write_summary(writer, &report.clock);

    write_notes_summary(writer, report, findings.iter().map(|(_, finding)| *finding));
}

/// Writes the notes about the size of backup volumes and about skipped checks, then a last line
/// that counts the files and all notes.
fn write_notes_summary<'a>(
    writer: &mut TextWriter,
    report: &PlanReport,
    findings: impl Iterator<Item = &'a Finding>,
) {
    let mut capacities = BTreeSet::new();
    let mut notes = BTreeSet::new();
    for finding in findings {
        if finding.id == "buffer-capacity" {
            capacities.insert(format!("{} for each cluster", finding.message));
        }
        if finding.level == Level::Note {
            notes.insert((finding.id, &finding.message));
        }
    }

    writer.rows("space", capacities);

    let has_note = |wanted: &str| notes.iter().any(|(id, _)| *id == wanted);
    let unchecked: Vec<&str> = UNCHECKED
        .iter()
        .filter(|(id, _)| has_note(id))
        .map(|(_, phrase)| *phrase)
        .collect();
    if !unchecked.is_empty() {
        writer.rows("unchecked", [unchecked.join(", ")]);
    }

    let mut counts = Vec::new();
    if !report.files.is_empty() {
        counts.push(pluralize(report.files.len(), "file", "files"));
    }
    counts.push(pluralize(notes.len(), "note", "notes"));
    writer.line(&format!(
        "{} {}: --details",
        describe_proof(report),
        counts.join(", ")
    ));
}

/// Returns the script for `--direct`, with the headline and the warnings as shell comments.
fn render_direct_script(report: &PlanReport) -> String {
    let cluster_findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);
    let warnings = cluster_findings
        .chain(&report.findings)
        .filter(|finding| finding.level == Level::Warn);
    let warnings: BTreeSet<String> = warnings
        .map(|finding| comment(&format!("warning: {}", finding.message)))
        .collect();
    let title = comment(&format!(
        "{}, without Git. Read this script, then run it with sh.",
        headline(report)
    ));
    let lines = [title]
        .into_iter()
        .chain(warnings)
        .chain(report.direct_script.iter().cloned());

    lines
        .flat_map(|line| [line.replace('\n', " "), "\n".to_owned()])
        .collect()
}

fn write_cluster_details(writer: &mut TextWriter, cluster: &ClusterReport) {
    writer.line("");
    writer.line(&format!(
        "{}{}",
        cluster.cluster,
        if cluster.is_refused { ": refused" } else { "" }
    ));
    let unchanged = cluster
        .unchanged_schedules
        .iter()
        .map(|name| format!("schedule  {name} unchanged"));
    writer.unwrapped_rows(
        "changes",
        cluster
            .changes
            .iter()
            .flat_map(change::lines)
            .chain(unchanged),
    );

    writer.unwrapped_rows("active by", &cluster.activation);
    writer.findings(cluster.findings.iter().map(FindingReport::new));
    for line in cluster.diff.lines() {
        let style = match line.chars().next() {
            Some('+') => Style::Added,
            Some('-') => Style::Removed,
            _ => Style::Plain,
        };
        writer.styled_row("diff", style, &format!("  {line}"));
    }
}

/// Writes everything about each cluster, then about the run.
fn write_details(writer: &mut TextWriter, report: &PlanReport) {
    for cluster in &report.clusters {
        write_cluster_details(writer, cluster);
    }

    writer.line("");
    let base = format!(
        "{} {}",
        report.base.name,
        abbreviate_commit(&report.base.commit)
    );
    writer.unwrapped_rows(
        "incident",
        [format!(
            "{}, base {}, built by {}",
            report.incident,
            base.trim_end(),
            report.builder
        )],
    );

    writer.unwrapped_rows(
        "reason",
        Some(&report.reason).filter(|reason| !reason.is_empty()),
    );
    writer.rows("clock", report.clock.iter().flat_map(clock::detail_lines));
    writer.findings(report.findings.iter().map(FindingReport::new));
    writer.unwrapped_rows("proven", [describe_proof(report)]);
    let width = report
        .files
        .iter()
        .map(|file| file.path.chars().count())
        .max()
        .unwrap_or_default();

    writer.unwrapped_rows(
        "files",
        report
            .files
            .iter()
            .map(|file| format!("{:<width$}  {}", file.path, file.change_summary)),
    );
}

/// Returns a sentence with the plan's action and its step in the recovery.
fn headline(report: &PlanReport) -> String {
    let from = &report.storage;
    let clusters = match report.clusters.as_slice() {
        [only] => only.cluster.clone(),
        several => format!("{} clusters", several.len()),
    };
    let action_text = match (report.stage, report.action) {
        (Stage::Failback, Action::Rotate) => {
            format!("take back the new keys of {from} for {clusters}")
        }
        (Stage::Failback, Action::Repair) => {
            format!(
                "undo the repair of {} for {clusters}",
                report.describe_repair()
            )
        }
        (Stage::Cleanup, Action::Repair) => format!(
            "write the repaired settings of {clusters} into the manifests and remove the overlay"
        ),
        (Stage::Protect, Action::Repair) => {
            format!("repair {} for {clusters}", report.describe_repair())
        }
        (Stage::Failback, _) => {
            format!(
                "bring the backups of {clusters} back to {}",
                original_storages(report, &report.clusters)
            )
        }
        (Stage::Cleanup, _) => {
            format!("write the storages of {clusters} into the manifests and remove the overlay")
        }
        (Stage::Protect, Action::Move) => format!(
            "add storage {} for the backups of {clusters}",
            report.target
        ),
        (Stage::Resume, action) if action != Action::Move => {
            format!("turn point-in-time recovery of {clusters} on again")
        }
        (_, Action::Rotate) => format!("change the keys of {from} for {clusters}"),
        _ if report.target.is_empty() => format!("move the backups of {clusters} from {from}"),
        _ => format!(
            "move the backups of {clusters} from {from} to {}",
            report.target
        ),
    };

    let StageNumber {
        step: number,
        total,
    } = report
        .clusters
        .iter()
        .map(|cluster| cluster.stage_number)
        .max()
        .unwrap_or(StageNumber { step: 1, total: 1 });
    let step = if total > 1 {
        format!(" (step {number} of {total})")
    } else {
        String::new()
    };
    if report.clusters.iter().any(|cluster| cluster.is_refused) {
        return format!("Refused, nothing was changed: {action_text}{step}");
    }

    let (first, rest) = action_text.split_at(1);
    format!("{}{rest}{step}", first.to_uppercase())
}

/// Returns, for example, `daily, weekly → minio-b; no point-in-time recovery until step 2`.
fn summarize_changes(report: &PlanReport, cluster: &ClusterReport) -> String {
    let mut redirected_names: Vec<&str> = Vec::new();
    let mut other_changes: Vec<String> = Vec::new();
    let is_repair = report.action == Action::Repair;
    if is_repair {
        other_changes.extend(change::summarize_settings(&cluster.changes));
    }

    for change in &cluster.changes {
        match change {
            BackupChange::MoveSchedule { was, now } => {
                redirected_names.push(&was.name);
                let before = change::retention(&was.value);
                let after = change::retention(&now.value);
                if before != after {
                    other_changes.push(format!("{} keeps {after} backups, not {before}", was.name));
                }
            }
            BackupChange::SetPitr {
                field,
                now: Value::Bool(is_on),
                ..
            } if field == "enabled" => {
                let state = match (is_on, cluster.stage_number) {
                    (true, _) => "point-in-time recovery on",
                    (false, StageNumber { step: 1, total: 2 }) => {
                        "no point-in-time recovery until step 2"
                    }
                    (false, _) => "no point-in-time recovery",
                };
                other_changes.push(state.to_owned());
            }
            // The annotations are leeward's own bookkeeping, which only the details show.
            BackupChange::SetStorageField {
                storage,
                field,
                now: Value::String(now),
                ..
            } if field[0] != "annotations" && !is_repair => {
                other_changes.push(format!("{storage}: {} → {now}", field.join(".")));
            }
            BackupChange::SetPitr {
                field,
                now: Value::String(storage),
                ..
            } if field == "storageName" && report.stage == Stage::Failback => {
                other_changes.push(format!("binlogs → {storage}"));
            }
            BackupChange::SetPitr { field, .. }
                if field == "storageName" && report.action == Action::Move =>
            {
                redirected_names.push("binlogs");
            }
            BackupChange::AddStorage { name, .. }
                if (report.stage, report.action) == (Stage::Protect, Action::Move) =>
            {
                other_changes.push(format!("new storage {name}"));
            }
            BackupChange::RemoveStorage { name } => {
                other_changes.push(format!("{name} goes: nothing needs it any more"));
            }
            BackupChange::SetStorageField { .. }
            | BackupChange::SetPitr { .. }
            | BackupChange::AddStorage { .. } => {}
        }
    }

    let destination = if report.stage == Stage::Failback {
        original_storages(report, slice::from_ref(cluster))
    } else {
        report.target.clone()
    };
    let mut parts = Vec::new();
    if !redirected_names.is_empty() {
        parts.push(format!("{} → {destination}", redirected_names.join(", ")));
    }
    parts.extend(other_changes);
    parts.join("; ")
}

/// Returns the storages that schedules return to.
fn original_storages(report: &PlanReport, clusters: &[ClusterReport]) -> String {
    let changes = clusters.iter().flat_map(|cluster| &cluster.changes);
    let storages: BTreeSet<&str> = changes
        .filter_map(|change| match change {
            BackupChange::MoveSchedule { now, .. } => Some(now.storage.as_str()),
            _ => None,
        })
        .collect();

    if storages.is_empty() {
        report.storage.clone()
    } else {
        storages.into_iter().collect::<Vec<_>>().join(", ")
    }
}

/// Describes the result of building the changed files and comparing the build with the plan.
fn describe_proof(report: &PlanReport) -> &'static str {
    match report.proof {
        BuildProof::NotTried => "Nothing was built.",
        BuildProof::Holds { .. } if report.files.is_empty() => "Git has all of this already.",
        BuildProof::Holds { unbuilt: 0, .. } => "The result builds and changes nothing else.",
        BuildProof::Holds { .. } => {
            "The result builds. In the folders that build, nothing else changes."
        }
    }
}

fn write_proposal(writer: &mut TextWriter, proposal: &ProposalReport) {
    writer.line(&format!(
        "{} {} on {}",
        proposal.outcome,
        abbreviate_commit(&proposal.commit),
        proposal.branch
    ));
    if let (Some(true), Some(remote)) = (proposal.pushed, &proposal.remote) {
        writer.line(&format!("pushed    {remote} {}", proposal.branch));
    }

    if let Some(pull) = &proposal.pull_request {
        let outcome = pull.outcome();
        let merge_note = pull
            .merged_as
            .as_deref()
            .map(|commit| format!(" as {}", abbreviate_commit(commit)))
            .unwrap_or_default();

        writer.line(&format!("{outcome:<9} {}{merge_note}", pull.url));
    }

    proposal
        .compare_url
        .iter()
        .for_each(|url| writer.line(&format!("compare   {url}")));
}
