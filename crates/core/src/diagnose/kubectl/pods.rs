//! Reads the states of pods and Jobs.

use std::collections::BTreeMap;

use super::table::Row;
use super::{Inspection, InspectionTarget, ObjectStatus, StatusDetail};
use crate::diagnose::classify::signature::{LineMeaning, Signature};
use crate::diagnose::classify::{classify, status};
use crate::diagnose::parse::{ParsedLine, detect_job, is_database_host, is_named_like_a_storage};
use crate::model::job::Job;

/// Returns the failing pods of the operator, its jobs, the database and the storage.
pub(super) fn read(rows: &[Row<'_>]) -> Vec<(usize, ObjectStatus)> {
    // The age of the newest completed pod of each Job or schedule. A failed pod that is at least as
    // old counts as successfully retried.
    let mut completed = BTreeMap::new();
    for row in rows.iter().filter(|row| row.status() == "Completed") {
        let age = completed.entry(series(row)).or_insert(u64::MAX);
        *age = row.age_in_seconds().min(*age);
    }

    rows.iter()
        .filter_map(|row| {
            let mut status = pod_status(row)?;
            if completed
                .get(&series(row))
                .is_some_and(|age| *age <= row.age_in_seconds())
            {
                status.signature = &status::RETRIED;
            }
            Some((row.index, status))
        })
        .collect()
}

/// Returns the part of a name that the pods of one Job share, or those of one schedule.
fn series<'a>(row: &Row<'a>) -> (Option<&'a str>, &'a str) {
    let end = if row.name.starts_with("xb-cron-") {
        // The name continues with the cluster, the storage and the time of the run. Cut it off
        // before the time, which starts with the year.
        row.name.find("-20")
    } else {
        row.name.rfind('-')
    };
    (row.namespace, &row.name[..end.unwrap_or(row.name.len())])
}

fn pod_status(row: &Row<'_>) -> Option<ObjectStatus> {
    let job = detect_job(row.name);
    if job.is_none() && !is_database_host(row.name) && !is_named_like_a_storage(row.name) {
        return None;
    }

    let log = InspectionTarget::Log("pod", row.name.to_owned());
    let description = InspectionTarget::Description("pod", row.name.to_owned());
    let (ready, total) = row.fraction()?;
    let (signature, target) = match row.status().trim_start_matches("Init:") {
        "Running" if ready == total => return None,
        "Completed" | "Terminating" => return None,
        "Error" | "CrashLoopBackOff" => (&status::FAILED, log),
        "Running" | "NotReady" => (&status::POD_NOT_READY, log),
        reason => {
            // Some reasons, such as `ImagePullBackOff`, name the cause.
            let known = classify(&ParsedLine::parse(reason)).filter(|signature| {
                job.is_some() && matches!(signature.meaning, LineMeaning::Cause(..))
            });
            (known.unwrap_or(&status::POD_WAITS), description)
        }
    };
    Some(to_status(row, job, signature, target))
}

/// Returns each namespace's newest Job of a backup or a restore, if it has not completed.
pub(super) fn read_jobs(rows: &[Row<'_>]) -> Vec<(usize, ObjectStatus)> {
    let mut newest: Vec<&Row<'_>> = rows
        .iter()
        .filter(|row| detect_job(row.name).is_some())
        .collect();
    newest.sort_by_key(|row| (row.namespace, row.age_in_seconds()));
    newest.dedup_by_key(|row| row.namespace);

    let incomplete = newest
        .into_iter()
        .filter(|row| matches!(row.fraction(), Some(("0", _))));
    incomplete
        .map(|row| {
            let signature = if row.status() == "Failed" {
                &status::FAILED
            } else {
                &status::UNFINISHED
            };
            let log = InspectionTarget::Log("job", row.name.to_owned());
            (
                row.index,
                to_status(row, detect_job(row.name), signature, log),
            )
        })
        .collect()
}

fn to_status(
    row: &Row<'_>,
    job: Option<Job>,
    signature: &'static Signature,
    target: InspectionTarget,
) -> ObjectStatus {
    ObjectStatus {
        signature,
        job,
        text: row.text(),
        detail: StatusDetail {
            summary: None,
            inspection: Inspection::new(row.namespace, target),
        },
    }
}
