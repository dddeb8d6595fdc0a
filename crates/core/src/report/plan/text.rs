//! The text output of `leeward plan` and `leeward propose`.
//!
//! A plan covers one stage of a recovery. `protect` redirects the backups, and `resume` turns
//! point-in-time recovery on again. For a planned `move`, `protect` only adds the storage and
//! `resume` redirects the backups. `failback` returns them, and `cleanup` makes the result
//! permanent.

use std::collections::BTreeSet;
use std::slice;

use serde_json::Value;

use super::{BuildProof, ClusterReport, PlanReport, ProposalReport, change, is_summarized};
use crate::lifecycle::StageNumber;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::model::shell::comment;
use crate::plan::BackupChange;
use crate::report::finding::{FindingReport, WHOLE_RUN};
use crate::report::phrases::pluralize;
use crate::report::revision::abbreviate_commit;
use crate::report::writer::TextWriter;
use crate::report::{Report, Style, StyledText, clock};

/// The most reasons for failed reads that the summary shows.
const MAX_READ_FAILURES: usize = 2;

impl Report for PlanReport {
    const KIND: &'static str = "Plan";

    /// Returns, for example, `Failover: incident minio-a-1122, stage protect`.
    fn heading(&self) -> String {
        let (first, rest) = self.action.as_str().split_at(1);
        format!(
            "{}{rest}: incident {}, stage {}",
            first.to_uppercase(),
            self.incident,
            self.stage.as_str()
        )
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        render(self, with_details)
    }
}

fn render(report: &PlanReport, with_details: bool) -> StyledText {
    if !report.direct_script.is_empty() {
        return StyledText::plain(render_direct_script(report));
    }

    let mut writer = TextWriter::default();
    // Write the warnings about the live cluster first, because they matter more than anything that
    // was planned. With `usize::MAX` as the number of subjects, each warning names its subjects and
    // never says "(all)".
    writer.important_findings(
        usize::MAX,
        (report.live_warnings.iter()).map(|warning| {
            (
                warning.subject.as_str(),
                FindingReport::new(&warning.finding),
            )
        }),
    );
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

    let has_accepted = report.clusters.iter().any(|cluster| !cluster.is_refused);
    if let Some(refusal) = report
        .refusal
        .as_ref()
        .filter(|_| is_refused && has_accepted)
    {
        writer.line("The other clusters can go ahead:");
        writer.hint(2, refusal.hint.as_ref());
    }

    for change in &report.manual {
        change.write(&mut writer);
    }
    // The steps of a change by hand include the next command.
    if report.manual.is_empty() {
        writer.next_commands(&report.next);
    }
    writer.finish()
}

fn write_summary(writer: &mut TextWriter, report: &PlanReport) {
    writer.grouped_messages(report.clusters.iter().map(|cluster| {
        (
            cluster.display_name().to_owned(),
            summarize_changes(report, cluster),
        )
    }));

    let mut findings = Vec::new();
    for cluster in &report.clusters {
        findings.extend(
            cluster
                .findings
                .iter()
                .map(|finding| (cluster.display_name(), finding)),
        );
    }

    findings.extend(report.findings.iter().map(|finding| (WHOLE_RUN, finding)));
    writer.important_findings(
        report.clusters.len(),
        findings
            .iter()
            .filter(|(_, finding)| !is_summarized(finding))
            .map(|(cluster, finding)| (*cluster, FindingReport::new(finding))),
    );
    clock::write_summary(writer, &report.clock);

    write_notes_summary(writer, report, findings.iter().map(|(_, finding)| *finding));
}

/// Writes the notes about the size of backup volumes and about the checks, then a last line that
/// counts the files and all notes.
fn write_notes_summary<'a>(
    writer: &mut TextWriter,
    report: &PlanReport,
    findings: impl Iterator<Item = &'a Finding>,
) {
    let mut capacities = BTreeSet::new();
    let mut read_failures = BTreeSet::new();
    let mut notes = BTreeSet::new();
    for finding in findings {
        if finding.id == ids::BUFFER_CAPACITY {
            capacities.insert(format!("for each cluster, {}", finding.message));
        }
        if finding.id == ids::READ_FAILED && finding.level == Level::Note {
            read_failures.insert(&finding.message);
        }
        if finding.level == Level::Note || is_summarized(finding) {
            notes.insert((finding.id, &finding.message));
        }
    }

    writer.rows("space", capacities);

    let passed = report.passed_checks();
    writer.rows("checked", (!passed.is_empty()).then(|| passed.join(", ")));
    // The checks of a refused plan would only distract from the refusal.
    if !report.clusters.iter().all(|cluster| cluster.is_refused) {
        writer.rows("unchecked", report.describe_skipped_checks());
    }
    writer.rows(
        "unchecked",
        read_failures.into_iter().take(MAX_READ_FAILURES),
    );

    let mut counts = Vec::new();
    if !report.files.is_empty() {
        counts.push(pluralize(report.files.len(), "file", "files"));
    }
    if !notes.is_empty() {
        counts.push(pluralize(notes.len(), "note", "notes"));
    }
    let proof = describe_proof(report);
    if counts.is_empty() {
        writer.line(proof);
    } else {
        writer.line(&format!(
            "{proof} --details shows {}.",
            counts.join(" and ")
        ));
    }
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
        cluster.display_name(),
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

    writer.unwrapped_rows("added via", &cluster.activation);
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

/// Returns a sentence with the plan's action and stage.
fn headline(report: &PlanReport) -> String {
    let title = report.title_with_source();
    let needs_another_merge = |cluster: &ClusterReport| cluster.stage_number.total > 1;
    let stage = match report.stage {
        Stage::Failback if report.clusters.iter().any(needs_another_merge) => {
            "failback; the binlogs return later"
        }
        stage => stage.as_str(),
    };
    if report.clusters.iter().any(|cluster| cluster.is_refused) {
        let (first, rest) = title.split_at(1);
        return format!(
            "Refused, nothing was changed: {}{rest} (stage {stage})",
            first.to_lowercase()
        );
    }

    format!("{title} (stage {stage})")
}

/// Returns, for example, `daily, weekly → minio-b; no point-in-time recovery until stage resume`.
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
                    (false, StageNumber { step: 1, total: 2 })
                        if report.stage == Stage::Failback =>
                    {
                        "no point-in-time recovery until a second failback"
                    }
                    (false, StageNumber { step: 1, total: 2 }) => {
                        "no point-in-time recovery until stage resume"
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
                other_changes.push(format!("removes {name}, which nothing needs any more"));
            }
            BackupChange::SetStorageField { .. }
            | BackupChange::SetPitr { .. }
            | BackupChange::AddStorage { .. } => {}
        }
    }

    let destination = if report.stage == Stage::Failback {
        report.original_storages(slice::from_ref(cluster))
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

/// Describes the result of building the changed files and comparing the build with the plan.
fn describe_proof(report: &PlanReport) -> &'static str {
    match report.proof {
        BuildProof::NotTried if !report.manual.is_empty() => "Planned from the live cluster.",
        BuildProof::NotTried => "Nothing was built.",
        BuildProof::Holds { .. } if report.files.is_empty() => "Git has all of this already.",
        BuildProof::Holds { unbuilt: 0, .. } => {
            "The result builds, and nothing else changes in Git."
        }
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
        writer.line(&pull.describe());
    }

    proposal
        .compare_url
        .iter()
        .for_each(|url| writer.line(&format!("compare   {url}")));
}
