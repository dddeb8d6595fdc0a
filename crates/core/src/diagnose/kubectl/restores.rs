//! Reads the states of Restores.

use std::collections::BTreeMap;

use super::table::{Row, is_age};
use super::{Inspection, InspectionTarget, ObjectStatus, StatusDetail};
use crate::diagnose::classify::status;
use crate::model::job::Job;

/// Returns the status of the newest Restore of each cluster.
pub(super) fn read(rows: &[Row<'_>]) -> Vec<(usize, ObjectStatus)> {
    let mut newest: BTreeMap<_, &Row<'_>> = BTreeMap::new();
    for row in rows {
        let known = newest.entry((row.namespace, row.cells[0])).or_insert(row);
        if row.age_in_seconds() <= known.age_in_seconds() {
            *known = row;
        }
    }

    let read_row = |row: &Row<'_>| {
        let words: Vec<&str> = row.cells[1..]
            .iter()
            .copied()
            .take_while(|cell| !is_age(cell))
            .collect();
        let state = words.join(" ");
        let mut status = restore_status(row.namespace, row.name, row.cells[0], &state, None);
        status.text = row.text();
        (row.index, status)
    };
    newest.into_values().map(read_row).collect()
}

/// Returns the signature for a Restore in `state`, and the command that shows more about it.
/// `comments` is `status.comments`, or `None` if the text does not show that field.
pub(in crate::diagnose) fn restore_status(
    namespace: Option<&str>,
    name: &str,
    cluster: &str,
    state: &str,
    comments: Option<&str>,
) -> ObjectStatus {
    let mentions = |text: &str| comments.is_some_and(|comments| comments.contains(text));
    let (job, prefix) =
        if state == "Point-in-time recovering" || mentions("pitr-job-") || mentions("run pitr") {
            (Job::PointInTimeRecovery, "pitr")
        } else if state == "Preparing Cluster" || mentions("prepare-job-") {
            (Job::Restore, "prepare")
        } else {
            (Job::Restore, "restore")
        };

    let job_log = InspectionTarget::Log("job", format!("{prefix}-job-{name}-{cluster}"));
    let (signature, target) = match state {
        "Succeeded" => (&status::RESTORED, InspectionTarget::OperatorLog),
        // No Job exists before the cluster has stopped.
        "Failed" if mentions("failed to validate") || mentions("stop cluster") => {
            (&status::FAILED, InspectionTarget::OperatorLog)
        }
        "Failed" if comments.is_some() => (&status::FAILED, job_log),
        "Failed" => (
            &status::FAILED,
            InspectionTarget::Description("pxc-restore", name.to_owned()),
        ),
        "Stopping Cluster" => (
            &status::RESTORE_STOPS_CLUSTER,
            InspectionTarget::OperatorLog,
        ),
        "Starting Cluster" => (
            &status::RESTORE_STARTS_CLUSTER,
            InspectionTarget::Log("pod", format!("{cluster}-pxc-0")),
        ),
        "" | "Starting" => (&status::RESTORE_NOT_STARTED, InspectionTarget::OperatorLog),
        _ => (&status::RESTORE_RUNS, job_log),
    };
    ObjectStatus {
        signature,
        job: Some(job),
        text: format!("status.state: {state}"),
        detail: StatusDetail {
            summary: None,
            inspection: Inspection::new(namespace, target),
        },
    }
}
