//! Reads the output of `kubectl get` and `kubectl describe`.
//!
//! Such text shows which object has failed, but rarely why. So a failed object becomes one line of
//! evidence, together with the `kubectl` command that shows more about it.

mod backups;
mod description;
mod inspection;
mod pods;
mod reading;
mod restores;
mod table;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use inspection::{Inspection, InspectionTarget};
pub(super) use reading::{ObjectStatus, Reading, StatusDetail};
pub(super) use restores::restore_status;
use table::TableKind;
pub(super) use table::{find_namespace_option, is_header};

use super::classify::signature::LineMeaning;
use super::text::log_metadata::strip_time_prefix;

const MAX_LISTED_NAMESPACES: usize = 5;

/// Returns the readings by the index of their line.
pub(super) fn read(text: &str) -> BTreeMap<usize, Reading> {
    let lines: Vec<&str> = text.lines().map(strip_time_prefix).collect();
    let mut readings = description::read(&lines);
    for table in table::find_all(&lines) {
        readings.extend(
            table
                .rows
                .iter()
                .map(|row| (row.index, Reading::Irrelevant)),
        );
        let statuses = match table.kind {
            TableKind::Backups => backups::read(&table.rows),
            TableKind::Restores => restores::read(&table.rows),
            TableKind::Pods => pods::read(&table.rows),
            TableKind::Jobs => pods::read_jobs(&table.rows),
        };
        readings.extend(
            statuses
                .into_iter()
                .map(|(index, status)| (index, Reading::Status(status))),
        );
    }
    mention_other_failures(&mut readings);
    readings
}

/// If several objects have failed or are unfinished, says so in the summary of each. A diagnosis
/// reports only one object, so the user would otherwise miss the others.
fn mention_other_failures(readings: &mut BTreeMap<usize, Reading>) {
    let failures: Vec<&mut StatusDetail> = readings
        .values_mut()
        .filter_map(|reading| match reading {
            Reading::Status(status) if status.signature.meaning != LineMeaning::FalseAlarm => {
                Some(&mut status.detail)
            }
            _ => None,
        })
        .collect();
    if failures.len() < 2 {
        return;
    }

    let namespaces: BTreeSet<&str> = failures
        .iter()
        .filter_map(|detail| detail.inspection.as_ref()?.namespace.as_deref())
        .collect();
    let location = match namespaces.len() {
        0 | 1 => String::new(),
        2..=MAX_LISTED_NAMESPACES => format!(
            " in the namespaces `{}`",
            Vec::from_iter(namespaces).join("`, `")
        ),
        count => format!(" in {count} namespaces"),
    };
    let note = format!(
        "this is one of at least {} failed or unfinished objects{location}",
        failures.len()
    );

    for detail in failures {
        detail.summary = Some(match &detail.summary {
            Some(summary) => format!("{summary}; {note}"),
            None => note.clone(),
        });
    }
}
