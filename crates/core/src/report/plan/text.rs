//! The plan for people: what became of it, what moves, what is at risk, what was not checked, what to type next.

use std::collections::BTreeSet;
use std::slice;

use serde_json::Value;

use super::{ClusterReport, PlanReport, Proof, ProposalLine, change};
use crate::model::finding::Level;
use crate::model::incident::{Action, Stage};
use crate::model::shell::comment;
use crate::plan::Change;
use crate::report::clock;
use crate::report::finding::FindingLine;
use crate::report::revision::short;
use crate::report::text::{Page, counted};

/// What notes say was not checked, by their ids.
const UNCHECKED: [(&str, &str); 7] = [
    ("secret-declared", "whether the Secret exists"),
    ("not-checked", "running backups and restores"),
    ("backup-not-checked", "whether the named backup succeeded"),
    ("binlogs-not-declared-empty", "whether the new binlog folder is empty"),
    ("bucket-lifecycle", "lifecycle rules of the bucket"),
    ("clusters-unread", "clusters of other folders"),
    ("version-assumed", "the operator's version"),
];

pub(super) fn plan(report: &PlanReport, with_details: bool) -> String {
    if !report.direct.is_empty() {
        return script(report);
    }
    let mut page = Page::default();
    report.proposal.iter().for_each(|proposal| proposed(&mut page, proposal));
    page.sentence(&headline(report));
    if with_details {
        details(&mut page, report);
    } else {
        page.alike(report.clusters.iter().map(|cluster| (cluster.cluster.clone(), moved(report, cluster))));
        let of_clusters = report.clusters.iter();
        let of_clusters = of_clusters.flat_map(|one| one.findings.iter().map(|found| (one.cluster.as_str(), found)));
        let findings: Vec<_> = of_clusters.chain(report.findings.iter().map(|found| ("", found))).collect();
        let lines = findings.iter().map(|(cluster, finding)| (*cluster, FindingLine::of(finding)));
        page.urgent(report.clusters.len(), lines);
        clock::urgent(&mut page, &report.clock);
        let space = findings.iter().filter(|(_, finding)| finding.id == "buffer-capacity");
        page.rows(
            "space",
            space.map(|(_, finding)| format!("{} for each cluster", finding.fact)).collect::<BTreeSet<_>>(),
        );
        let notes = findings.iter().filter(|(_, finding)| finding.level == Level::Note);
        let notes: BTreeSet<(&str, &String)> = notes.map(|(_, finding)| (finding.id, &finding.fact)).collect();
        let is_there = |id: &str| notes.iter().any(|(note, _)| *note == id);
        let unchecked: Vec<&str> = UNCHECKED.iter().filter(|(id, _)| is_there(id)).map(|(_, what)| *what).collect();
        page.rows("unchecked", Some(unchecked.join(", ")).filter(|text| !text.is_empty()));
        let files = (!report.files.is_empty()).then(|| counted(report.files.len(), "file, ", "files, "));
        let notes = counted(notes.len(), "note", "notes");
        page.line(&format!("{} {}{notes}: --details", checked(report), files.unwrap_or_default()));
    }
    page.next(&report.next);
    page.text
}

/// Returns the change as a script: whatever is no command is a comment.
fn script(report: &PlanReport) -> String {
    let of_clusters = report.clusters.iter().flat_map(|cluster| &cluster.findings);
    let warnings = of_clusters.chain(&report.findings).filter(|finding| finding.level == Level::Warn);
    let warnings: BTreeSet<String> = warnings.map(|finding| comment(&format!("warning: {}", finding.fact))).collect();
    let first = comment(&format!("{}, without Git. Read this script, then run it with sh.", headline(report)));
    let lines = [first].into_iter().chain(warnings).chain(report.direct.iter().cloned());
    lines.flat_map(|line| [line.replace('\n', " "), "\n".to_owned()]).collect()
}

/// Writes everything about each cluster, then about the run.
fn details(page: &mut Page, report: &PlanReport) {
    for cluster in &report.clusters {
        page.line("");
        page.line(&format!("{}{}", cluster.cluster, if cluster.is_refused { ": refused" } else { "" }));
        let unchanged = cluster.unchanged_schedules.iter().map(|name| format!("schedule  {name} unchanged"));
        page.exact("changes", cluster.changes.iter().flat_map(change::lines).chain(unchanged));
        page.exact("active by", &cluster.activation);
        page.findings(cluster.findings.iter().map(FindingLine::of));
        page.exact("diff", cluster.diff.lines().map(|line| format!("  {line}")));
    }
    page.line("");
    let base = format!("{} {}", report.base.name, short(&report.base.commit));
    page.exact("incident", [format!("{}, base {}, built by {}", report.incident, base.trim_end(), report.builder)]);
    page.exact("reason", Some(&report.reason).filter(|reason| !reason.is_empty()));
    page.rows("clock", report.clock.iter().flat_map(clock::lines));
    page.findings(report.findings.iter().map(FindingLine::of));
    page.exact("proven", [checked(report)]);
    let width = report.files.iter().map(|file| file.path.chars().count()).max().unwrap_or_default();
    page.exact("files", report.files.iter().map(|file| format!("{:<width$}  {}", file.path, file.what)));
}

/// Returns what the plan does, and at which step of the recovery.
fn headline(report: &PlanReport) -> String {
    let from = &report.storage;
    let whose = match report.clusters.as_slice() {
        [one] => one.cluster.clone(),
        several => format!("{} clusters", several.len()),
    };
    let home = || home(report, &report.clusters);
    let what = match (report.stage, report.action) {
        (Stage::Failback, Action::Rotate) => format!("take back the new keys of {from} for {whose}"),
        (Stage::Failback, _) => format!("bring the backups of {whose} back to {}", home()),
        (Stage::Cleanup, _) => format!("write the storages of {whose} into the manifests and remove the overlay"),
        (Stage::Protect, Action::Move) => format!("add storage {} for the backups of {whose}", report.target),
        (Stage::Resume, action) if action != Action::Move => format!("turn point-in-time recovery of {whose} on again"),
        (_, Action::Rotate) => format!("change the keys of {from} for {whose}"),
        _ if report.target.is_empty() => format!("move the backups of {whose} from {from}"),
        _ => format!("move the backups of {whose} from {from} to {}", report.target),
    };
    let (number, of) = report.clusters.iter().map(|cluster| cluster.stage_number).max().unwrap_or((1, 1));
    let step = if of > 1 { format!(" (step {number} of {of})") } else { String::new() };
    if report.clusters.iter().any(|cluster| cluster.is_refused) {
        return format!("Refused, nothing was changed: {what}{step}");
    }
    let (first, rest) = what.split_at(1);
    format!("{}{rest}{step}", first.to_uppercase())
}

/// Returns what changes for a cluster: `daily, weekly → minio-b; no point-in-time recovery until step 2`.
fn moved(report: &PlanReport, cluster: &ClusterReport) -> String {
    let mut schedules: Vec<&str> = Vec::new();
    let mut others: Vec<String> = Vec::new();
    for change in &cluster.changes {
        match change {
            Change::MoveSchedule { was, now } => {
                schedules.push(&was.name);
                let before = change::retention(&was.value);
                let after = change::retention(&now.value);
                others.extend((before != after).then(|| format!("{} keeps {after} backups, not {before}", was.name)));
            }
            Change::SetPitr { field, now: Value::Bool(is_on), .. } if field == "enabled" => {
                let state = match (is_on, cluster.stage_number) {
                    (true, _) => "point-in-time recovery on",
                    (false, (1, 2)) => "no point-in-time recovery until step 2",
                    (false, _) => "no point-in-time recovery",
                };
                others.push(state.to_owned());
            }
            Change::SetStorageField { storage, field, now: Value::String(now), .. } if field[0] != "annotations" => {
                others.push(format!("{storage}: {} → {now}", field.join(".")));
            }
            Change::SetPitr { field, .. } if field == "storageName" && report.action == Action::Move => {
                schedules.push("binlogs");
            }
            Change::AddStorage { name, .. } if (report.stage, report.action) == (Stage::Protect, Action::Move) => {
                others.push(format!("new storage {name}"));
            }
            Change::RemoveStorage { name } => others.push(format!("{name} goes: nothing needs it any more")),
            Change::SetStorageField { .. } | Change::SetPitr { .. } | Change::AddStorage { .. } => {}
        }
    }
    let to =
        if report.stage == Stage::Failback { home(report, slice::from_ref(cluster)) } else { report.target.clone() };
    let schedules = (!schedules.is_empty()).then(|| format!("{} → {to}", schedules.join(", ")));
    schedules.into_iter().chain(others).collect::<Vec<_>>().join("; ")
}

/// Returns the storages that schedules return to.
fn home(report: &PlanReport, clusters: &[ClusterReport]) -> String {
    let changes = clusters.iter().flat_map(|cluster| &cluster.changes);
    let homes: BTreeSet<&str> = changes
        .filter_map(|change| match change {
            Change::MoveSchedule { now, .. } => Some(now.storage.as_str()),
            _ => None,
        })
        .collect();
    if homes.is_empty() { report.storage.clone() } else { homes.into_iter().collect::<Vec<_>>().join(", ") }
}

/// Returns how far the result was checked.
fn checked(report: &PlanReport) -> &'static str {
    match report.proof {
        Proof::NotTried => "Nothing was built.",
        Proof::Holds { .. } if report.files.is_empty() => "Git has all of this already.",
        Proof::Holds { unbuilt: 0, .. } => "The result builds and changes nothing else.",
        Proof::Holds { .. } => "The result builds. In the folders that build, nothing else changes.",
    }
}

/// Writes what became of a proposal.
fn proposed(page: &mut Page, proposal: &ProposalLine) {
    page.line(&format!("{} {} on {}", proposal.outcome, short(&proposal.commit), proposal.branch));
    if let (Some(true), Some(remote)) = (proposal.pushed, &proposal.remote) {
        page.line(&format!("pushed    {remote} {}", proposal.branch));
    }
    if let Some(pull) = &proposal.pull_request {
        let word = match (pull.operation.as_str(), pull.state.as_str()) {
            ("created", _) => "opened",
            ("none", "open" | "draft") => "unchanged",
            ("none", state) => state,
            (operation, _) => operation,
        };
        let at = pull.merged_as.as_deref().map(|commit| format!(" as {}", short(commit))).unwrap_or_default();
        page.line(&format!("{word:<9} {}{at}", pull.url));
    }
    proposal.compare_url.iter().for_each(|url| page.line(&format!("compare   {url}")));
}
