//! Reads the states of Backups.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::table::{Row, is_age};
use super::{Inspection, InspectionTarget, ObjectStatus, StatusDetail};
use crate::diagnose::classify::status;
use crate::model::job::Job;
use crate::model::observed::backup_job_name;

/// An unfinished Backup is ignored up to this age, because it may be about to start or finish.
const START_SECONDS: u64 = 5 * 60;

/// Returns one status for each cluster, with the index of its line. Among the Backups that no
/// success has followed, it describes the newest failed one, or else the oldest unfinished one. If
/// there is none, it describes the last success.
pub(super) fn read(rows: &[Row<'_>]) -> Vec<(usize, ObjectStatus)> {
    let mut by_cluster: BTreeMap<_, Vec<&Row<'_>>> = BTreeMap::new();
    for row in rows {
        by_cluster
            .entry((row.namespace, row.cells.first()))
            .or_default()
            .push(row);
    }
    by_cluster.into_values().filter_map(read_cluster).collect()
}

fn read_cluster(mut rows: Vec<&Row<'_>>) -> Option<(usize, ObjectStatus)> {
    rows.sort_by_key(|row| (row.age_in_seconds(), Reverse(row.index)));
    let open = without_superseded(&rows);
    let last_success = rows.iter().find(|row| row.status() == "Succeeded");
    let row = open
        .iter()
        .find(|row| row.status() == "Failed")
        .or_else(|| open.iter().rfind(|row| !row.status().is_empty()))
        .or(open.last())
        .or(last_success)?;

    let mut status = backup_status(row.namespace, row.name, row.status(), row.text());
    if open.is_empty() {
        return Some((row.index, status));
    }

    let age = row.age()?;
    let mut facts = vec![match row.status() {
        "Failed" => format!("Backup `{}` failed {age} ago", row.name),
        "" => format!("Backup `{}` has not started in {age}", row.name),
        state => format!("Backup `{}` is `{state}` after {age}", row.name),
    }];
    let is_waiting = |other: &&&Row<'_>| {
        other.status().is_empty() && other.age_in_seconds() < row.age_in_seconds()
    };
    let waiting_count = open.iter().filter(is_waiting).count();
    if waiting_count > 0 {
        let noun = if waiting_count == 1 {
            "Backup"
        } else {
            "Backups"
        };
        facts.push(format!("{waiting_count} later {noun} never started"));
        if !row.status().is_empty() {
            status.signature = &status::BACKUP_BLOCKS_OTHERS;
        }
    }
    facts.push(match last_success {
        Some(success) => format!(
            "the last good backup is `{}`, from {} ago",
            success.name,
            success.age()?
        ),
        None => "the table has no good backup of this cluster".to_owned(),
    });
    status.detail.summary = Some(facts.join("; "));
    Some((row.index, status))
}

/// Returns the failed and long-unfinished Backups that no success on the same storage follows. Both
/// `rows` and the result start with the newest Backup.
fn without_superseded<'a, 'b>(rows: &[&'a Row<'b>]) -> Vec<&'a Row<'b>> {
    let mut working_storages = BTreeSet::new();
    let mut open = Vec::new();
    for row in rows {
        let storage = row
            .cells
            .get(1)
            .filter(|cell| **cell != row.status() && !is_age(cell));
        if row.status() == "Succeeded" {
            // A Backup that never started shows no storage, so any success supersedes it.
            working_storages.extend([storage, None]);
        } else if !working_storages.contains(&storage)
            && (row.status() == "Failed" || row.age_in_seconds() > START_SECONDS)
        {
            open.push(*row);
        }
    }
    open
}

pub(super) fn backup_status(
    namespace: Option<&str>,
    name: &str,
    state: &str,
    text: String,
) -> ObjectStatus {
    let job = backup_job_name(name);
    let (signature, target) = match state {
        "Succeeded" => (&status::SUCCEEDED, None),
        "Failed" => (&status::FAILED, Some(InspectionTarget::Log("job", job))),
        "Running" => (&status::UNFINISHED, Some(InspectionTarget::Log("job", job))),
        "Starting" => (
            &status::POD_WAITS,
            Some(InspectionTarget::Description("job", job)),
        ),
        _ => (&status::NOT_STARTED, Some(InspectionTarget::OperatorLog)),
    };
    ObjectStatus {
        signature,
        job: Some(Job::Backup),
        text,
        detail: StatusDetail {
            summary: None,
            inspection: target.and_then(|target| Inspection::new(namespace, target)),
        },
    }
}
