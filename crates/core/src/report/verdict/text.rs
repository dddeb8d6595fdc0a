//! The text output of `leeward verify`.
//!
//! Without details, one cluster shows its backup, its binlogs and the checks that did not pass.
//! Several clusters show one row each, followed by the checks that did not pass.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{ClusterVerdict, NextAdvice, VerdictListReport, VerdictReport};
use crate::report::clock::format_duration;
use crate::report::phrases::{abbreviate_list, pluralize};
use crate::report::writer::{TextWriter, WIDTH, wrapped};
use crate::report::{Report, Style, StyledText};
use crate::suggestion::Hint;
use crate::verify::{Check, CheckName, Outcome};

/// The width of the two columns before the message of a check.
const INDENT: usize = 24;

impl Report for VerdictReport {
    const KIND: &'static str = "Verdict";

    fn heading(&self) -> String {
        format!(
            "{}: incident {}, stage {}",
            self.verdict.as_str(),
            self.incident,
            self.stage.as_str()
        )
    }

    fn subject(&self) -> Option<String> {
        let cluster = self.cluster.qualified_name();
        Some(format!("{cluster}, {}", self.live_source))
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        render(self, with_details)
    }
}

impl Report for VerdictListReport {
    const KIND: &'static str = "VerdictList";

    fn heading(&self) -> String {
        format!(
            "{}: incident {}, {} clusters",
            self.verdict.as_str(),
            self.incident,
            self.clusters.len()
        )
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        render_list(self, with_details)
    }
}

fn render(report: &VerdictReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    let outcomes: Vec<Outcome> = report.checks.iter().map(|check| check.outcome).collect();
    let elapsed = describe_elapsed_time(report).unwrap_or_default();
    writer.line(&(count_outcomes(&outcomes, "check", "checks") + &elapsed));

    let is_shown = |check: &&Check| {
        with_details
            || check.outcome != Outcome::Passed
            || matches!(check.name, CheckName::Backup | CheckName::Binlogs)
    };
    for check in report.checks.iter().filter(is_shown) {
        CheckLine::of_check(check).write(&mut writer);
    }

    write_next(
        &mut writer,
        report.next.as_ref(),
        report.next_advice.as_ref(),
    );
    writer.finish()
}

fn render_list(list: &VerdictListReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    let outcomes: Vec<Outcome> = list.clusters.iter().map(|row| row.verdict).collect();
    let counts = count_outcomes(&outcomes, "cluster", "clusters");
    writer.line(&format!("Incident {}: {counts}", list.incident));
    writer.table(
        &["SITE", "CLUSTER", "STAGE", "VERDICT", "BACKUP", "BINLOGS"],
        list.clusters.iter().map(table_row),
    );

    // Clusters with the same lines share one section.
    let mut sections: Vec<(Vec<&str>, Vec<CheckLine<'_>>)> = Vec::new();
    let mut positions = BTreeMap::new();
    for row in &list.clusters {
        let lines = CheckLine::of_row(row, with_details);
        if lines.is_empty() {
            continue;
        }
        let position = *positions.entry(lines.clone()).or_insert_with(|| {
            sections.push((Vec::new(), lines));
            sections.len() - 1
        });
        sections[position].0.push(&row.cluster);
    }

    for (clusters, lines) in &sections {
        writer.line("");
        writer.sentence(&format!("{}:", abbreviate_list(clusters)));
        for line in lines {
            line.write(&mut writer);
        }
    }

    if !sections.is_empty() && list.next.is_some() {
        writer.line("");
    }
    write_next(&mut writer, list.next.as_ref(), list.next_advice.as_ref());
    writer.finish()
}

fn table_row(row: &ClusterVerdict) -> Vec<String> {
    let report = row.report.as_ref();
    let backup = report.and_then(|report| report.backup.as_ref());
    let mut checks = report.into_iter().flat_map(|report| &report.checks);
    let binlogs = checks.find(|check| check.name == CheckName::Binlogs);

    let cells = [
        row.context.clone(),
        Some(row.cluster.clone()),
        report.map(|report| report.stage.as_str().to_owned()),
        Some(row.verdict.as_str().to_owned()),
        backup.map(|backup| format!("{} ({})", backup.name, backup.state)),
        binlogs.map(|check| check.outcome.as_str().to_owned()),
    ];
    cells.map(|cell| cell.unwrap_or_else(|| "-".into())).into()
}

/// A check, or the error that prevented all checks of a cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct CheckLine<'a> {
    outcome: Outcome,
    name: &'a str,
    message: &'a str,
    hint: Option<&'a Hint>,
}

impl<'a> CheckLine<'a> {
    fn of_check(check: &'a Check) -> Self {
        Self {
            outcome: check.outcome,
            name: check.name.as_str(),
            message: &check.message,
            hint: check.hint.as_ref(),
        }
    }

    fn of_row(row: &'a ClusterVerdict, with_details: bool) -> Vec<Self> {
        let error = row.error.as_deref().map(|message| Self {
            outcome: row.verdict,
            name: "error",
            message,
            hint: row.hint.as_ref(),
        });
        let checks = row.report.iter().flat_map(|report| &report.checks);
        let shown = checks.filter(|check| with_details || check.outcome != Outcome::Passed);
        error.into_iter().chain(shown.map(Self::of_check)).collect()
    }

    fn write(&self, writer: &mut TextWriter) {
        let style = if self.outcome == Outcome::Failed {
            Style::Error
        } else {
            Style::Plain
        };
        for (number, part) in wrapped(self.message, WIDTH - INDENT).iter().enumerate() {
            let (outcome, name) = if number == 0 {
                (self.outcome.as_str(), self.name)
            } else {
                ("", "")
            };
            writer.styled_line(style, &format!("{outcome:<11}  {name:<9}  {part}"));
        }

        writer.hint(INDENT, self.hint);
    }
}

fn write_next(writer: &mut TextWriter, next: Option<&Hint>, advice: Option<&NextAdvice>) {
    if let Some(advice) = advice {
        writer.sentence(&advice.reason);
    }
    writer.next_commands(next);
    if let Some(later) = advice.and_then(|advice| advice.later.as_ref()) {
        writer.line(&format!("{}:", later.when));
        writer.line(&format!("  {}", later.command));
    }
}

/// Returns, for example, `3 of 4 checks passed, 1 failed`.
fn count_outcomes(outcomes: &[Outcome], singular: &str, plural: &str) -> String {
    let count = |outcome: Outcome| outcomes.iter().filter(|other| **other == outcome).count();
    let total = pluralize(outcomes.len(), singular, plural);
    let mut parts = vec![format!("{} of {total} passed", count(Outcome::Passed))];
    for outcome in [Outcome::Failed, Outcome::Waiting, Outcome::CannotTell] {
        if count(outcome) > 0 {
            parts.push(format!("{} {}", count(outcome), outcome.as_str()));
        }
    }

    parts.join(", ")
}

/// Describes how long the recovery took, if all checks passed.
fn describe_elapsed_time(report: &VerdictReport) -> Option<String> {
    let opened: Timestamp = report.opened_at.parse().ok()?;
    let verified: Timestamp = report.read_at.parse().ok()?;
    if report.verdict != Outcome::Passed || verified < opened {
        return None;
    }
    let elapsed = format_duration(verified.duration_since(opened).as_secs());
    Some(format!("; {elapsed} after the incident was opened"))
}
