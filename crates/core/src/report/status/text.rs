//! The open incidents for people: a table, what is wrong, what is at risk, what to type next.

use super::{IncidentLine, LiveLine, Standing, StatusReport};
use crate::report::clock::{self, lasting};
use crate::report::finding::FindingLine;
use crate::report::revision::short;
use crate::report::text::{Page, few, grouped};

/// The heads of the table.
const HEADS: [&str; 6] = ["INCIDENT", "CLUSTER", "FROM → TO", "STAGE", "AGE", "PULL REQUEST"];

/// How many commands are shown.
const COMMANDS: usize = 3;

/// What is said of a cluster that was changed without Git.
const AHEAD: &str = "the cluster has the change and Git does not: merge it before the controller goes on";

pub(super) fn status(report: &StatusReport, with_details: bool) -> String {
    let mut page = Page::default();
    if report.incidents.is_empty() {
        let base = &report.base;
        let commit = short(&report.commit);
        page.line(&match report.left_out {
            0 => format!("No open incident in {base} {commit} or on a branch of leeward."),
            more => format!("No such open incident in {base} {commit} or on a branch of leeward. Others: {more}"),
        });
    } else {
        table(&mut page, &report.incidents);
    }
    if with_details {
        report.incidents.iter().for_each(|line| block(&mut page, line));
        page.findings(report.findings.iter().cloned());
    } else {
        urgent(&mut page, report);
    }
    page.text
}

/// Writes what is wrong with an incident, what is at risk, and the next commands.
fn urgent(page: &mut Page, report: &StatusReport) {
    let name = |line: &IncidentLine| line.cluster.clone().unwrap_or_else(|| line.incident.clone());
    let is_wrong = |line: &&IncidentLine| !matches!(line.standing, Standing::Proposed | Standing::InBase);
    page.alike(report.incidents.iter().filter(is_wrong).map(|line| (name(line), line.fact.clone())));
    let ahead = report.incidents.iter().filter(|line| line.live.as_ref().is_some_and(|live| live.is_ahead));
    page.alike(ahead.map(|line| (name(line), AHEAD.to_owned())));
    clock::urgent(page, report.incidents.iter().filter_map(|line| line.clock.as_ref()));
    let unread = report.incidents.iter().flat_map(|line| {
        let trouble = line.live.iter().flat_map(|live| &live.trouble);
        trouble.map(|fact| (line.cluster.as_deref().unwrap_or_default(), FindingLine::unread(fact, None)))
    });
    page.urgent(report.incidents.len(), report.findings.iter().map(|finding| ("", finding.clone())).chain(unread));
    let old = report.incidents.iter().filter_map(|line| old_backups(line.live.as_ref()?));
    page.exact("old", old.take(COMMANDS));
    // Clusters of one incident often have the same command.
    let mut next: Vec<_> = report.incidents.iter().filter_map(|line| line.next.as_ref()).collect();
    next.dedup();
    let more = next.len().saturating_sub(COMMANDS);
    page.next(next.into_iter().take(COMMANDS));
    if more > 0 {
        page.line(&format!("  … and {more} more: --details"));
    }
}

/// Writes the table. Clusters of one incident that differ in nothing else are one row.
fn table(page: &mut Page, lines: &[IncidentLine]) {
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let cells = |line: &IncidentLine| {
        let age = line.age_seconds.map(|seconds| if seconds < 60 { "0 min".to_owned() } else { lasting(seconds) });
        let pull = line.pull().map(|pull| format!("#{} {}", pull.number, pull.state));
        (
            [line.incident.clone(), line.way(), line.stage_words(), or_dash(age), or_dash(pull)],
            or_dash(line.cluster.clone()),
        )
    };
    let row = |([incident, rest @ ..], clusters): ([String; 5], Vec<String>)| {
        let clusters =
            if let [one] = clusters.as_slice() { one.clone() } else { format!("{} clusters", clusters.len()) };
        [incident, clusters].into_iter().chain(rest).collect()
    };
    page.table(&HEADS, grouped(lines.iter().map(cells)).into_iter().map(row));
}

/// Writes what has to be known of one incident.
fn block(page: &mut Page, line: &IncidentLine) {
    let of = line.cluster.as_ref().map(|cluster| format!(" of {cluster}")).unwrap_or_default();
    page.line("");
    page.line(&format!("{}{of}", line.incident));
    page.rows("state", [&line.fact]);
    page.rows("cause", Some(&line.cause).filter(|cause| !cause.is_empty()));
    let compare = line.proposed.as_ref().and_then(|proposed| proposed.compare_url.as_ref());
    page.exact("page", line.pull().map(|pull| &pull.url).or(compare));
    page.rows("live", line.live.iter().flat_map(live));
    page.exact("old", line.live.as_ref().and_then(old_backups));
    page.rows("clock", line.clock.iter().flat_map(clock::lines));
    page.exact("next", line.next.as_ref().map(ToString::to_string));
}

/// Names the backups on the storages that an incident left, and what says more of them.
fn old_backups(live: &LiveLine) -> Option<String> {
    let command = live.old_backups_shown_by.as_ref()?;
    Some(format!("backups left behind: {}: {command}", few(&live.old_backups)))
}

/// Returns what a cluster shows.
fn live(live: &LiveLine) -> Vec<String> {
    let observed = if live.is_observed { "" } else { ", not reconciled yet" };
    let state = live.state.as_ref().map(|state| format!("cluster {state}{observed}"));
    let backup = |backup: &super::LiveBackup| {
        let created = backup.created.map(clock::minute).unwrap_or_default();
        format!("Backup {} on `{}`: {} {created}", backup.name, backup.storage, backup.state)
    };
    let trouble = live.trouble.iter().map(|trouble| format!("not read: {trouble}"));
    let ahead = live.is_ahead.then(|| AHEAD.to_owned());
    state.into_iter().chain(ahead).chain(live.backups.iter().map(backup)).chain(trouble).collect()
}
