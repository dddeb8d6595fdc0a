//! The text output of `leeward verify`. Without details, it lists the backup, its binlogs and the
//! checks that did not pass.

use jiff::Timestamp;

use super::VerdictReport;
use crate::report::Style;
use crate::report::StyledText;
use crate::report::clock::format_duration;
use crate::report::phrases::pluralize;
use crate::report::writer::{TextWriter, WIDTH, wrapped};
use crate::verify::{Check, CheckName, Outcome};

/// The width of the two columns before the message of a check.
const INDENT: usize = 24;

pub(super) fn render(report: &VerdictReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    writer.line(&headline(report));
    let is_shown = |check: &&Check| {
        with_details
            || check.outcome != Outcome::Passed
            || matches!(check.name, CheckName::Backup | CheckName::Binlogs)
    };
    for check in report.checks.iter().filter(is_shown) {
        let style = if check.outcome == Outcome::Failed {
            Style::Error
        } else {
            Style::Plain
        };
        for (number, part) in wrapped(&check.message, WIDTH - INDENT).iter().enumerate() {
            let (outcome, name) = if number == 0 {
                (check.outcome.as_str(), check.name.as_str())
            } else {
                ("", "")
            };
            writer.styled_line(style, &format!("{outcome:<11}  {name:<9}  {part}"));
        }

        writer.hint(INDENT, check.hint.as_ref());
    }

    writer.next_commands(&report.next);
    writer.finish()
}

/// Returns, for example, `3 of 4 checks passed, 1 failed`.
fn headline(report: &VerdictReport) -> String {
    let count = |outcome: Outcome| {
        report
            .checks
            .iter()
            .filter(|check| check.outcome == outcome)
            .count()
    };
    let total = pluralize(report.checks.len(), "check", "checks");
    let mut parts = vec![format!("{} of {total} passed", count(Outcome::Passed))];
    for outcome in [Outcome::Failed, Outcome::Waiting, Outcome::CannotTell] {
        if count(outcome) > 0 {
            parts.push(format!("{} {}", count(outcome), outcome.as_str()));
        }
    }

    parts.join(", ") + &describe_elapsed_time(report).unwrap_or_default()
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
