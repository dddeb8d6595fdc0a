//! The text output of `leeward check`: the problems with their fixes, one row for each cluster, and
//! the checks that did not run.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::summary::{ResultGroup, answer_label, group_results, headline};
use super::{ClusterDrills, ClusterReadiness, IncidentSummary, ReadinessReport};
use crate::model::duration::{format_duration, format_time};
use crate::readiness::{Question, Readiness};
use crate::report::finding::WHOLE_RUN;
use crate::report::phrases::{abbreviate_list, group_by_ordered_key};
use crate::report::writer::{INDENT, Label, TextWriter};
use crate::report::{Style, StyledText};

const HEADERS: [&str; 6] = [
    "CLUSTER",
    "RESTORE",
    "FAILOVER",
    "LAST BACKUP",
    "RESTORES UNTIL",
    "TARGET",
];
const DRILL_HEADERS: [&str; 5] = ["CLUSTER", "DRILL", "LAST RESTORED", "UP TO", "TOOK"];
/// The most messages of one kind, and the most hints of one message, without `--details`.
const MAX_SIMILAR: usize = 5;

pub(super) fn render(
    report: &ReadinessReport,
    drills: &[ClusterDrills],
    with_details: bool,
) -> StyledText {
    let mut writer = TextWriter::default();
    let groups = group_results(&report.clusters);

    writer.styled_sentence(style(report.state), &headline(report));
    write_groups(&mut writer, report, &groups, Readiness::NotReady);
    write_groups(&mut writer, report, &groups, Readiness::CannotTell);
    write_warnings(&mut writer, report);
    let incidents = report
        .clusters
        .iter()
        .flat_map(|cluster| &cluster.incidents);
    writer.rows(
        "incident",
        incidents
            .map(IncidentSummary::describe)
            .collect::<BTreeSet<_>>(),
    );

    if !report.clusters.is_empty() {
        writer.line("");
        let rows = report
            .clusters
            .iter()
            .map(|cluster| table_row(cluster, report.checked_at));
        writer.table(&HEADERS, rows);
    }
    if !drills.is_empty() {
        write_drills(&mut writer, drills, report.checked_at);
    }

    if with_details {
        for cluster in &report.clusters {
            let drills = drills
                .iter()
                .find(|drills| drills.belongs_to(&cluster.identity));
            write_details(&mut writer, cluster, drills);
        }
    } else if groups
        .iter()
        .any(|group| group.first.state == Readiness::NotChecked)
    {
        writer.line("");
        write_groups(&mut writer, report, &groups, Readiness::NotChecked);
    }
    writer.finish()
}

fn style(state: Readiness) -> Style {
    match state {
        Readiness::Ready | Readiness::NotChecked => Style::Plain,
        Readiness::CannotTell => Style::Warning,
        Readiness::NotReady => Style::Error,
    }
}

fn write_groups(
    writer: &mut TextWriter,
    report: &ReadinessReport,
    groups: &[ResultGroup<'_>],
    state: Readiness,
) {
    let groups: Vec<_> = groups
        .iter()
        .filter(|group| group.first.state == state)
        .collect();
    let is_similar = |left: &&ResultGroup<'_>, right: &&ResultGroup<'_>| {
        left.first.check == right.first.check && left.first.problem == right.first.problem
    };

    for similar in groups.chunk_by(is_similar) {
        for group in similar.iter().take(MAX_SIMILAR) {
            write_group(writer, group, &name_clusters(report, &group.clusters));
        }
        write_omitted(writer, similar.len());
    }
}

/// Returns a suffix such as ` (shop/db)`. The only cluster of a report is not named.
fn name_clusters(report: &ReadinessReport, indices: &BTreeSet<usize>) -> String {
    let names: Vec<&String> = indices
        .iter()
        .map(|&index| &report.clusters[index].identity.name)
        .collect();
    match report.clusters.len() {
        1 => String::new(),
        total if total == names.len() => " (all clusters)".to_owned(),
        _ => format!(" ({})", abbreviate_list(&names)),
    }
}

fn write_group(writer: &mut TextWriter, group: &ResultGroup<'_>, suffix: &str) {
    let result = group.first;
    let label = match result.state {
        Readiness::Ready => "ok",
        Readiness::NotChecked => "unchecked",
        Readiness::CannotTell => "unknown",
        Readiness::NotReady => "problem",
    };
    let subject = result
        .problem
        .clone()
        .unwrap_or_else(|| group.check_names());

    writer.repeat_label();
    writer.rows(
        Label::new(label, style(result.state)),
        [format!("{subject}: {}{suffix}", result.message)],
    );
    for hint in group.hints.iter().take(MAX_SIMILAR) {
        writer.hint(INDENT, Some(hint));
    }
    write_omitted(writer, group.hints.len());
}

fn write_omitted(writer: &mut TextWriter, total: usize) {
    if total > MAX_SIMILAR {
        writer.rows(
            "",
            [format!("… and {} more: --details", total - MAX_SIMILAR)],
        );
    }
}

fn write_warnings(writer: &mut TextWriter, report: &ReadinessReport) {
    let general = report
        .findings
        .iter()
        .map(|finding| (WHOLE_RUN, finding.clone()));
    let by_cluster = report.clusters.iter().flat_map(|cluster| {
        let name = cluster.identity.name.as_str();
        cluster
            .findings
            .iter()
            .map(move |finding| (name, finding.clone()))
    });
    writer.important_findings(report.clusters.len(), general.chain(by_cluster));
}

fn table_row(cluster: &ClusterReadiness, now: Timestamp) -> Vec<String> {
    let age = |time| format_age(time, now);
    // The results are in the order of preference.
    let mut seen = BTreeSet::new();
    let targets: Vec<&str> = cluster
        .checks
        .iter()
        .filter_map(|result| result.target.as_deref())
        .filter(|target| seen.insert(*target))
        .collect();
    let targets = (!targets.is_empty()).then(|| targets.join(", "));

    vec![
        cluster.identity.name.clone(),
        answer_label(cluster, Question::Restore).to_owned(),
        answer_label(cluster, Question::Failover).to_owned(),
        or_dash(cluster.last_backup_at().map(age)),
        or_dash(cluster.restorable_until().map(age)),
        or_dash(targets),
    ]
}

fn format_age(time: Timestamp, now: Timestamp) -> String {
    format!(
        "{} ago",
        format_duration(now.duration_since(time).as_secs())
    )
}

fn or_dash(cell: Option<String>) -> String {
    cell.unwrap_or_else(|| "-".to_owned())
}

fn write_drills(writer: &mut TextWriter, drills: &[ClusterDrills], now: Timestamp) {
    writer.line("");
    writer.table(
        &DRILL_HEADERS,
        drills.iter().map(|drills| drill_row(drills, now)),
    );

    let limitations = group_by_ordered_key(drills.iter().flat_map(|drills| {
        let texts = drills.limitations().iter();
        texts.map(|text| (text, &drills.identity.name))
    }));
    for (text, names) in limitations.iter().take(MAX_SIMILAR) {
        writer.repeat_label();
        writer.rows("unproven", [format!("{text} ({})", abbreviate_list(names))]);
    }
    write_omitted(writer, limitations.len());

    let retries = drills.iter().flat_map(|drills| &drills.assessment.retry);
    writer.unwrapped_rows(
        "retry",
        retries.clone().take(MAX_SIMILAR).map(ToString::to_string),
    );
    write_omitted(writer, retries.count());
}

fn drill_row(drills: &ClusterDrills, now: Timestamp) -> Vec<String> {
    let restore = drills.last_success();
    vec![
        drills.identity.name.clone(),
        drills.label(),
        or_dash(restore.map(|restore| format_age(restore.restored_at, now))),
        or_dash(restore.and_then(|restore| restore.restored_until.map(format_time))),
        or_dash(restore.map(|restore| format_duration(restore.duration_seconds))),
    ]
}

fn write_details(
    writer: &mut TextWriter,
    cluster: &ClusterReadiness,
    drills: Option<&ClusterDrills>,
) {
    writer.line("");
    writer.line(&cluster.identity.cluster);
    writer.rows("context", &cluster.identity.context);
    writer.rows(
        "incident",
        cluster.incidents.iter().map(IncidentSummary::describe),
    );
    for group in group_results(std::slice::from_ref(cluster)) {
        write_group(writer, &group, "");
    }
    if let Some(drills) = drills {
        writer.rows("drill", [drills.label()]);
        writer.rows("proven", drills.describe_success());
        writer.rows("unproven", drills.limitations());
        writer.unwrapped_rows(
            "retry",
            drills.assessment.retry.iter().map(ToString::to_string),
        );
    }
    writer.findings(cluster.findings.iter().cloned());
}
