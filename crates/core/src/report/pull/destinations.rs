//! The table of where backups and binlogs go after the merge.

use std::collections::BTreeSet;

use super::cluster_view::ClusterView;
use super::document::Document;
use super::inline::{code, table_row};
use crate::lifecycle::{self, BackupEvidence, NextStep, Rollout};
use crate::report::phrases::{group_by_ordered_key, pluralize};
use crate::report::{ClusterOutcome, Destination};

const HEADER: &str = "| Cluster | Backups go to | Point-in-time recovery |\n| --- | --- | --- |";
/// With more clusters, those that use the same buckets share a row.
const MAX_ROWS: usize = 6;
const MAX_LOCATIONS_PER_CELL: usize = 3;

#[derive(Clone, Copy)]
enum Detail {
    Folder,
    Bucket,
}

pub(super) fn summary_table(clusters: &[ClusterView]) -> String {
    let rows: Vec<String> = if clusters.len() <= MAX_ROWS {
        clusters.iter().map(cluster_row).collect()
    } else {
        grouped_rows(clusters)
    };
    format!("{HEADER}\n{}", rows.join("\n"))
}

/// Adds a row for each cluster, if the summary does not have them.
pub(super) fn fold_full_table(clusters: &[ClusterView], document: &mut Document) {
    if clusters.len() > MAX_ROWS {
        let rows: Vec<String> = clusters.iter().map(cluster_row).collect();
        let summary = format!("All {} clusters", clusters.len());
        document.fold(&summary, &format!("\n{HEADER}"), &rows);
    }
}

fn cluster_row(cluster: &ClusterView) -> String {
    let [backups, pitr] = describe(&cluster.report.outcome, Detail::Folder);
    table_row(&[cluster.label(), backups, pitr])
}

fn grouped_rows(clusters: &[ClusterView]) -> Vec<String> {
    let groups = group_by_ordered_key(
        (clusters.iter())
            .map(|cluster| (describe(&cluster.report.outcome, Detail::Bucket), cluster)),
    );

    let mut rows = Vec::new();
    let mut remaining = clusters.len();
    for ([backups, pitr], members) in groups.into_iter().take(MAX_ROWS) {
        remaining -= members.len();
        rows.push(table_row(&[label_group(&members), backups, pitr]));
    }
    if remaining > 0 {
        let label = pluralize(remaining, "more cluster", "more clusters");
        rows.push(table_row(&[label, "see below".to_owned(), String::new()]));
    }
    rows
}

fn label_group(members: &[&ClusterView]) -> String {
    if let [only] = members {
        return only.label();
    }

    let count = members.len();
    let contexts: Option<BTreeSet<&str>> = members.iter().map(|member| member.context).collect();
    match Vec::from_iter(contexts.unwrap_or_default()).as_slice() {
        [] => format!("{count} clusters"),
        [only] => format!("{count} clusters on {}", code(only)),
        [first, second] => format!("{count} clusters on {} and {}", code(first), code(second)),
        several => format!("{count} clusters on {} sites", several.len()),
    }
}

/// Returns the cells for the backups and for point-in-time recovery.
fn describe(outcome: &ClusterOutcome, detail: Detail) -> [String; 2] {
    let mut backups = if outcome.backups.is_empty() {
        "no schedule".to_owned()
    } else {
        list_locations(&outcome.backups, detail)
    };
    let is_waiting_for_move = outcome
        .state
        .is_some_and(|state| !state.action.is_outage() && !outcome.unused_additions.is_empty());
    if is_waiting_for_move {
        let additions = list_locations(&outcome.unused_additions, detail);
        backups = format!("{backups}<br>added, not yet used: {additions}");
    }

    let paused = outcome.state.filter(|state| state.is_pitr_paused);
    let verified = Rollout::Merged(BackupEvidence::OnCurrentStorage);
    let pitr = match (&outcome.binlogs, paused) {
        (Some(binlogs), _) => format!("on, to {}", describe_location(binlogs, detail)),
        (None, None) => "off".to_owned(),
        (None, Some(state)) => match lifecycle::next_step(state, verified) {
            _ if (outcome.incident.iter())
                .any(|incident| incident.destination.storages.is_empty()) =>
            {
                "paused until a backup succeeds on the storage for binlogs".to_owned()
            }
            NextStep::AwaitOriginalStorage => "paused until backups go to S3 again".to_owned(),
            _ if state.action.is_in_place() => "paused until a backup succeeds".to_owned(),
            _ => "paused until the first backup there".to_owned(),
        },
    };

    [backups, pitr]
}

fn list_locations(destinations: &[Destination], detail: Detail) -> String {
    let distinct: BTreeSet<String> = (destinations.iter())
        .map(|destination| describe_location(destination, detail))
        .collect();

    let mut lines = Vec::from_iter(distinct);
    if lines.len() > MAX_LOCATIONS_PER_CELL {
        let omitted = lines.split_off(MAX_LOCATIONS_PER_CELL - 1).len();
        lines.push(format!("and {omitted} more"));
    }
    lines.join("<br>")
}

fn describe_location(destination: &Destination, detail: Detail) -> String {
    let Some(location) = &destination.location else {
        return format!("volumes of {}", code(&destination.storage));
    };

    // The second slash of `host:port/bucket/folder` ends the bucket.
    match (detail, location.match_indices('/').nth(1)) {
        (Detail::Bucket, Some((end, _))) => code(&format!("{}/…", &location[..end])),
        _ => code(location),
    }
}
