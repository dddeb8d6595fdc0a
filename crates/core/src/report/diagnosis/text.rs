//! The diagnosis for people: the cause, the lines that show it, what is at risk, what to do.

use super::{DiagnosisReport, SiteReport, SuspectLine, TargetLine, UnseenLine};
use crate::diagnose::{Cause, PlaceSeen};
use crate::report::clock::{self, minute};
use crate::report::text::{Page, counted, few, names};

pub(super) fn diagnosis(report: &DiagnosisReport, with_details: bool) -> String {
    let mut page = Page::default();
    let leading = &report.leading;
    let site = report.site.as_ref();
    // Data that is about to be lost comes first.
    if let Some(site) = site.filter(|site| !site.being_deleted.is_empty()) {
        being_deleted(&mut page, site);
    }
    page.sentence(&headline(leading));
    page.rows("since", site.and_then(since));
    page.rows("place", place(report));
    page.rows("evidence", evidence(leading, if with_details { usize::MAX } else { 1 }));
    page.rows("target", report.target.as_ref().map(target));
    page.rows("but", report.contradiction.iter().map(|found| &found.says));
    for line in &report.elsewhere {
        page.rows("elsewhere", [format!("storage {}:", names(&line.storages))]);
        page.rows("elsewhere", beside(&line.suspect));
    }
    if with_details {
        details(&mut page, report);
    } else {
        page.urgent(0, site.iter().flat_map(|site| &site.findings).map(|finding| ("", finding.clone())));
        clock::urgent(&mut page, &report.clock);
    }
    page.rows("unchecked", site.iter().flat_map(|site| unseen(&site.unseen)));
    page.rows("to do", [format!("{}: {}", report.calls_for.word(), report.advice)]);
    let folded = [(report.others.len(), "other cause", "other causes"), (report.notes.len(), "note", "notes")];
    let folded = folded.into_iter().filter(|(count, ..)| *count > 0 && !with_details);
    let folded: Vec<String> = folded.map(|(count, one, many)| counted(count, one, many)).collect();
    page.exact("more", (!folded.is_empty()).then(|| format!("{}: --details", folded.join(", "))));
    page.next(&report.next);
    page.text
}

/// Writes what speaks for other causes, every finding, and what was read.
fn details(page: &mut Page, report: &DiagnosisReport) {
    let site = report.site.as_ref();
    let going = site.iter().flat_map(|site| &site.being_deleted);
    page.exact("deleted", going.map(|going| format!("{}: {}", going.name, going.destination)));
    page.rows("from here", report.places.iter().map(seen));
    page.rows("also", report.others.iter().flat_map(beside));
    page.rows("over", report.over.iter().flat_map(beside));
    page.rows("not", site.iter().flat_map(|site| &site.not));
    page.rows("note", &report.notes);
    page.findings(site.iter().flat_map(|site| site.findings.clone()));
    for clock in &report.clock {
        let name = (report.clock.len() > 1).then(|| format!("{}:", clock.cluster));
        page.rows("clock", name.into_iter().chain(clock::lines(clock)));
    }
    page.rows("read", site.map(|site| format!("objects of {}: {}", site.cluster, site.objects)));
    let logs = report.looked_at.iter().map(|log| format!("{}, {}", log.name, counted(log.lines, "line", "lines")));
    page.rows("read", Some(few(&logs.collect::<Vec<_>>())).filter(|logs| !logs.is_empty()));
}

/// Writes what is about to be lost, and what keeps it.
fn being_deleted(page: &mut Page, site: &SiteReport) {
    let mut storages: Vec<String> = site.being_deleted.iter().map(|going| going.storage.clone()).collect();
    storages.dedup();
    page.sentence(&format!(
        "{} being deleted on storage {}. The data is lost when the storage answers again. To keep the data, run this first:",
        counted(site.being_deleted.len(), "Backup is", "Backups are"),
        names(&storages)
    ));
    site.keep_commands.iter().for_each(|command| page.line(&format!("  {command}")));
}

/// Returns a cause in one sentence.
fn headline(suspect: &SuspectLine) -> String {
    let said = format!("{}: {}", suspect.cause.name(), suspect.claim);
    // An unknown cause has no confidence.
    if suspect.cause == Cause::CannotTell { said } else { format!("{said} ({})", suspect.confidence.word()) }
}

/// Returns whether backups can move to a storage, and what it needs.
fn target(target: &TargetLine) -> String {
    if target.works {
        format!("backups can move here; write `region: {}` into the storage", target.region)
    } else {
        "backups cannot move here".to_owned()
    }
}

/// Returns since when backups fail, and the last good one.
fn since(site: &SiteReport) -> Option<String> {
    let good = site.last_good.as_ref().map(|good| {
        let by = good.schedule.as_deref().filter(|schedule| !schedule.is_empty()).unwrap_or(&good.name);
        format!("last good backup {} ({by})", minute(good.at))
    });
    let Some(since) = &site.since else { return good.map(|good| format!("nothing fails; {good}")) };
    let counts = [
        (since.failed, "backup failed", "backups failed"),
        (since.unfinished, "does not finish", "do not finish"),
        (since.missed as usize, "run did not start", "runs did not start"),
    ];
    let counts =
        counts.into_iter().filter(|(count, ..)| *count > 0).map(|(count, one, many)| counted(count, one, many));
    let counts = counts.collect::<Vec<_>>().join(", ");
    Some(format!("{}: {counts}; {}", minute(since.at), good.unwrap_or_else(|| "no good backup there".to_owned())))
}

/// Returns where it fails: storages, endpoint, operations.
fn place(report: &DiagnosisReport) -> Option<String> {
    let site = report.site.as_ref().filter(|site| !site.storages.is_empty());
    let known = site.and_then(|site| site.endpoint.as_ref());
    let named = report.leading.endpoint.iter().filter(|endpoint| Some(*endpoint) != known);
    let named = named.chain(&report.leading.operations).cloned().collect::<Vec<_>>().join(", ");
    let Some(site) = site else { return Some(named).filter(|named| !named.is_empty()) };
    let endpoint = known.map(|endpoint| format!(": {endpoint}")).unwrap_or_default();
    let named = if named.is_empty() { named } else { format!(" ({named})") };
    Some(format!("storage {}{endpoint}{named}", names(&site.storages)))
}

/// Returns the first cited lines, each below where it stands.
fn evidence(suspect: &SuspectLine, most: usize) -> Vec<String> {
    let cited = suspect.evidence.iter().take(most);
    let mut lines: Vec<String> =
        cited.flat_map(|cite| [cite.at(), format!("  {}", cite.text.replace('\t', " "))]).collect();
    let more = suspect.lines.saturating_sub(suspect.evidence.len().min(most) as u64);
    lines.extend((more > 0).then(|| format!("and {} more", counted(more, "line", "lines"))));
    lines
}

/// Returns a cause beside the one that leads, with its first line.
fn beside(suspect: &SuspectLine) -> Vec<String> {
    let first = evidence(suspect, 1).into_iter().map(|line| format!("  {line}"));
    std::iter::once(headline(suspect)).chain(first).collect()
}

/// Returns what a probe from here saw of a storage.
fn seen(place: &PlaceSeen) -> String {
    let name = place.storage.as_ref().map(|name| format!("`{name}`: ")).unwrap_or_default();
    let verdict = match place.cause {
        Cause::Healthy => "nothing wrong",
        Cause::CannotTell if place.has_errors => "not clear",
        Cause::CannotTell if !place.answers => "not asked",
        Cause::CannotTell => "nothing wrong as far as it was asked",
        cause => cause.name(),
    };
    match place.summary.as_str() {
        "" => format!("{name}{verdict}"),
        // One that is not asked says so itself.
        summary if summary.starts_with(verdict) => format!("{name}{summary}"),
        summary => format!("{name}{verdict}: {summary}"),
    }
}

/// Returns what could not be read. What has the same reason is one line.
fn unseen(unseen: &[UnseenLine]) -> Vec<String> {
    let mut lines = Vec::new();
    for group in unseen.chunk_by(|one, other| one.fact == other.fact) {
        let what: Vec<&str> = group.iter().map(|line| line.what.as_str()).collect();
        lines.push(format!("{}: {}", what.join(", "), group[0].fact));
        lines.extend(group[0].hint.iter().map(|hint| format!("  hint: {hint}")));
    }
    lines
}
