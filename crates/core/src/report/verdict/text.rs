//! The verdict for people: what the checks come to, the backup and each check that did not pass, the next command.

use jiff::Timestamp;

use super::VerdictReport;
use crate::report::clock::lasting;
use crate::report::text::{Page, WIDTH, counted, wrapped};
use crate::verify::{Check, CheckName, Outcome};

/// The columns before the fact of a check: the outcome and the name.
const INDENT: usize = 24;

pub(super) fn verdict(report: &VerdictReport, with_details: bool) -> String {
    let mut page = Page::default();
    page.line(&sum(report));
    let is_shown = |check: &&Check| with_details || check.outcome != Outcome::Passed || check.name == CheckName::Backup;
    for check in report.checks.iter().filter(is_shown) {
        for (number, part) in wrapped(&check.fact, WIDTH - INDENT).iter().enumerate() {
            let (outcome, name) = if number == 0 { (check.outcome.word(), check.name.word()) } else { ("", "") };
            page.line(&format!("{outcome:<11}  {name:<9}  {part}"));
        }
        check.hint.iter().for_each(|hint| page.line(&format!("{:INDENT$}hint: {hint}", "")));
    }
    page.next(&report.next);
    page.text
}

/// Returns what the checks come to.
fn sum(report: &VerdictReport) -> String {
    let count = |outcome: Outcome| report.checks.iter().filter(|check| check.outcome == outcome).count();
    let all = counted(report.checks.len(), "check", "checks");
    let others = [Outcome::Failed, Outcome::Waiting, Outcome::CannotTell].into_iter().filter(|one| count(*one) > 0);
    let others = others.map(|outcome| format!("{} {}", count(outcome), outcome.word()));
    let passed = std::iter::once(format!("{} of {all} passed", count(Outcome::Passed)));
    passed.chain(others).collect::<Vec<_>>().join(", ") + &since(report).unwrap_or_default()
}

/// Returns how long after the incident was opened all was well.
fn since(report: &VerdictReport) -> Option<String> {
    let opened: Timestamp = report.opened_at.parse().ok()?;
    let at: Timestamp = report.at.parse().ok()?;
    let is_known = report.verdict == Outcome::Passed && at >= opened;
    is_known.then(|| format!("; {} after the incident was opened", lasting(at.duration_since(opened).as_secs())))
}
