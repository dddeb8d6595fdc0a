//! The text form of `leeward advance`: the verdicts, the steps taken, one row for each cluster, and then
//! what the run is waiting for or what a person has to do.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::{
    AdvanceOutcome, AdvanceReport, AdvanceStep, ClusterProgress, ClusterProtection, StepKind,
};
use crate::model::duration::{format_duration, format_time};
use crate::model::finding::{Level, ids};
use crate::model::progress::{AdvanceState, Protection, ProtectionState, Reason};
use crate::report::finding::WHOLE_RUN;
use crate::report::phrases::{abbreviate_list, pluralize};
use crate::report::writer::{TextWriter, WIDTH, wrapped};
use crate::report::{Report, Style, StyledText};
use crate::suggestion::Hint;

/// With more clusters than this, those with the same message share a row unless details are wanted.
const MAX_SINGLE_ROWS: usize = 10;
/// The most commands that are printed for a person, without details.
const MAX_COMMANDS: usize = 10;
/// The most optional commands that are printed for one awaited event, without details.
const MAX_OPTIONAL_HINTS: usize = 2;
/// The notes about keys that are shown without details.
const KEY_NOTES: [&str; 2] = [ids::KEY_UNUSED, ids::SECRET_CONTENT];

/// The name of a cluster, and a message about it.
type Row<'a> = (&'a String, &'a String);

impl Report for AdvanceReport {
    const KIND: &'static str = "Advance";

    fn heading(&self) -> String {
        format!("Backups: {}", self.state.as_str())
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        render(self, &[], with_details)
    }
}

impl Report for AdvanceOutcome {
    const KIND: &'static str = AdvanceReport::KIND;

    fn heading(&self) -> String {
        let mut clusters = self.protection.iter();
        if clusters.any(|cluster| cluster.verdict.state() == ProtectionState::Unprotected) {
            return format!("Backups: not protected, {}", self.report.state.as_str());
        }
        self.report.heading()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        render(&self.report, &self.protection, with_details)
    }
}

fn render(
    report: &AdvanceReport,
    verdicts: &[ClusterProtection],
    with_details: bool,
) -> StyledText {
    let mut writer = TextWriter::default();
    write_verdicts(
        &mut writer,
        verdicts,
        report.read_at.parse().ok(),
        with_details,
    );
    for step in &report.steps {
        writer.sentence(&step.message);
    }

    let in_state = |state| -> Vec<&ClusterProgress> {
        let clusters = report.clusters.iter();
        clusters.filter(|cluster| cluster.state == state).collect()
    };
    let waiting = in_state(AdvanceState::Waiting);
    let idle = in_state(AdvanceState::Idle);
    if report.state == AdvanceState::Idle {
        writer.sentence(&describe_idle(&idle, verdicts));
    }
    // Show the notes about keys even without `--details`, unlike other notes. A request for
    // approval must not claim more than was checked, and the deletion of a key is a change that the
    // user has to see.
    for finding in &report.findings {
        let is_shown = KEY_NOTES.contains(&finding.id.as_str());
        if finding.severity() == Some(Level::Note) && is_shown && !with_details {
            writer.sentence(&format!("Note: {}.", finding.message));
        }
    }
    if with_details {
        write_rows(&mut writer, &idle, with_details);
    }
    if needs_heading(&waiting, report.steps.last()) {
        writer.line("In progress:");
    }
    write_rows(&mut writer, &waiting, with_details);
    if with_details {
        writer.findings(report.findings.iter().cloned());
    } else {
        let findings = report.findings.iter().cloned();
        writer.important_findings(1, findings.map(|finding| (WHOLE_RUN, finding)));
    }
    write_awaited_events(&mut writer, &waiting, with_details);

    if report.state == AdvanceState::CannotTell && in_state(AdvanceState::CannotTell).is_empty() {
        writer.styled_line(
            Style::Error,
            "Cannot tell: a site or a part of Git was not read, as the warnings say.",
        );
    }
    for (state, heading) in [
        (AdvanceState::CannotTell, "Cannot tell:"),
        (AdvanceState::NeedsPerson, "Needs a person:"),
    ] {
        let clusters = in_state(state);
        if !clusters.is_empty() {
            writer.styled_line(Style::Error, heading);
            write_rows(&mut writer, &clusters, with_details);
            let limit = if with_details {
                usize::MAX
            } else {
                MAX_COMMANDS
            };
            writer.first_commands(distinct_hints(&clusters), limit);
        }
    }

    for change in report.clusters.iter().flat_map(|cluster| &cluster.manual) {
        change.write(&mut writer);
    }

    writer.finish()
}

fn write_verdicts(
    writer: &mut TextWriter,
    verdicts: &[ClusterProtection],
    now: Option<Timestamp>,
    with_details: bool,
) {
    for (state, heading) in [
        (ProtectionState::Unprotected, "Not protected:"),
        (ProtectionState::Unknown, "Protection unknown:"),
        (
            ProtectionState::Reported,
            "Not read, but the operator reports success:",
        ),
        (ProtectionState::Protected, "Protected:"),
    ] {
        let clusters = verdicts
            .iter()
            .filter(|cluster| cluster.verdict.state() == state);
        let rows: Vec<Row<'_>> = clusters
            .clone()
            .map(|cluster| (&cluster.name, &cluster.verdict.message))
            .collect();
        if rows.is_empty() {
            continue;
        }

        if state.is_good() && !with_details {
            let names: Vec<&String> = rows.iter().map(|(name, _)| *name).collect();
            writer.sentence(&format!("{heading} {}.", abbreviate_list(&names)));
        } else {
            writer.line(heading);
            write_table(writer, &rows, !with_details);
            let verdicts: Vec<&Protection> = clusters.map(|cluster| &cluster.verdict).collect();
            if let Some(times) = now.and_then(|now| describe_times(&verdicts, now)) {
                writer.line(&format!("  {times}"));
            }
        }
    }
}

/// Describes the earliest `since` and the oldest last backup among the verdicts that have a
/// `since`. The times get a line of their own, because in the rows they would keep otherwise equal
/// rows from being merged.
fn describe_times(verdicts: &[&Protection], now: Timestamp) -> Option<String> {
    let timed = verdicts.iter().filter(|verdict| verdict.since.is_some());
    let since = format_time(timed.clone().filter_map(|verdict| verdict.since).min()?);
    // Return `None` if one of these clusters has no backup at all (`None` is the minimum). Its
    // `since` is then only the time at which the cluster was created.
    let last_backup_at = timed
        .clone()
        .map(|verdict| verdict.last_backup_at)
        .min()??;

    let age = format_duration(now.duration_since(last_backup_at).as_secs());
    Some(if timed.count() == 1 {
        format!("Since {since}. The last backup is {age} old.")
    } else {
        format!("The first since {since}. The oldest of their last backups is {age} old.")
    })
}

fn describe_idle(clusters: &[&ClusterProgress], verdicts: &[ClusterProtection]) -> String {
    let is_elsewhere = |cluster: &&&ClusterProgress| cluster.progress.reason == Reason::OtherSite;
    let elsewhere = clusters.iter().filter(is_elsewhere).count();
    let is_good = |cluster: &ClusterProtection| cluster.verdict.state().is_good();
    let summary = if verdicts.iter().all(is_good) {
        "Nothing to do."
    } else if verdicts
        .iter()
        .any(|cluster| cluster.verdict.since.is_some())
    {
        "No step is due yet. A later run acts, or fails once this has lasted for `alarmAfterMinutes`."
    } else {
        "No step is due in this run."
    };
    if elsewhere == 0 {
        return summary.to_owned();
    }
    let skipped = pluralize(elsewhere, "cluster", "clusters");
    format!("{summary} Not read: {skipped} on other sites.")
}

/// Returns whether the rows of the waiting clusters need a heading. Without one, they read as the
/// details of the last step, which is right only if that step is about all of them.
fn needs_heading(waiting: &[&ClusterProgress], last_step: Option<&AdvanceStep>) -> bool {
    let explained = last_step
        .filter(|step| step.kind != StepKind::BranchDeletion)
        .map_or_default(|step| BTreeSet::from_iter(&step.clusters));
    waiting
        .iter()
        .any(|row| !row.progress.message.is_empty() && !explained.contains(&row.cluster))
}

fn write_rows(writer: &mut TextWriter, clusters: &[&ClusterProgress], with_details: bool) {
    let rows = clusters
        .iter()
        .map(|cluster| (&cluster.name, &cluster.progress.message));
    let rows: Vec<Row<'_>> = rows.filter(|(_, message)| !message.is_empty()).collect();
    write_table(
        writer,
        &rows,
        clusters.len() > MAX_SINGLE_ROWS && !with_details,
    );
}

fn write_table(writer: &mut TextWriter, rows: &[Row<'_>], merges_rows: bool) {
    if merges_rows {
        writer.grouped_messages(
            rows.iter()
                .map(|&(name, message)| (name.clone(), message.clone())),
        );
        return;
    }

    let name_lengths = rows.iter().map(|(name, _)| name.chars().count());
    let name_width = name_lengths.max().unwrap_or_default();
    let message_width = WIDTH.saturating_sub(name_width + 4).max(WIDTH / 2);
    for (name, message) in rows {
        let mut name = name.as_str();
        for line in wrapped(message, message_width) {
            writer.line(&format!("  {name:<name_width$}  {line}"));
            name = "";
        }
    }
}

fn write_awaited_events(writer: &mut TextWriter, waiting: &[&ClusterProgress], with_details: bool) {
    let mut by_event: BTreeMap<&str, Vec<&ClusterProgress>> = BTreeMap::new();
    for cluster in waiting {
        // Skip a cluster that only waits for other clusters, because their events are already
        // listed.
        if cluster.progress.reason != Reason::OtherClusters
            && let Some(event) = &cluster.progress.waiting_for
        {
            by_event.entry(event).or_default().push(cluster);
        }
    }

    for (event, clusters) in by_event {
        if clusters.len() == waiting.len() {
            writer.sentence(&format!("Waiting for: {event}"));
        } else {
            let names: Vec<&str> = clusters.iter().map(|cluster| &*cluster.name).collect();
            let names = abbreviate_list(&names);
            writer.sentence(&format!("Waiting for: {event} ({names})"));
        }

        let hints = distinct_hints(&clusters);
        if with_details || hints.len() <= MAX_OPTIONAL_HINTS {
            for hint in hints {
                writer.hint(2, Some(hint));
            }
        }
    }
}

/// Returns the hints of the clusters in their order, each once.
fn distinct_hints<'a>(clusters: &[&'a ClusterProgress]) -> Vec<&'a Hint> {
    let mut seen = BTreeSet::new();
    let hints = clusters.iter().flat_map(|cluster| &cluster.progress.hints);
    hints.filter(|hint| seen.insert(*hint)).collect()
}
