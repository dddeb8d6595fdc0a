//! Gives each incident of a cluster its own binlog folder on a target: `binlogs`, `binlogs-2`, and
//! so on.
//!
//! In the folder of an earlier incident, the collector would find an old position and an old GTID
//! cache (docs/internals/operator.md 9). The folders are siblings, so listing one never returns
//! another. The name of the binlog storage ends with the folder, which is how `incident.yaml`
//! records it.

use serde_json::Value;

use super::entry::{BINLOG_FOLDER, entry_name};
use crate::model::incident::Incident;
use crate::plan::request::PlanSubject;

/// The highest number that is recognized in the name of a storage.
const MAX_FOLDER_NUMBER: u32 = 9_999;

/// Returns the subfolder for the binlogs on `target`. `storages` is the raw field of the draft.
pub(super) fn choose(subject: &PlanSubject, target: &str, storages: &Value) -> String {
    let written = subject.without_overlay.backup_source.written_storages();
    let number_of = |incident| folder_number(incident, target);

    // If this incident already has a folder, keep it. That also holds for an unmerged proposal,
    // because `plan --direct` may have applied it already.
    let mut own_records = subject
        .incident_in_base
        .iter()
        .chain(&written.proposed_incident);
    if let Some(number) = own_records.find_map(number_of) {
        return folder_name(number);
    }

    let earlier = subject
        .other_incidents
        .iter()
        .chain(&written.closed_incidents);
    let highest = earlier.filter_map(number_of).max().unwrap_or(0);

    let is_available = |number: &u32| {
        let name = entry_name(target, &folder_name(*number));
        // The user's own storage, or that of a schedule, can have a name after the first.
        let is_name_taken = *number > 1 && storages.get(&name).is_some();
        !is_name_taken && !subject.used_binlog_storages.contains(&name)
    };
    let number = (highest + 1..=MAX_FOLDER_NUMBER).find(is_available);
    folder_name(number.unwrap_or(highest + 1))
}

fn folder_name(number: u32) -> String {
    match number {
        1 => BINLOG_FOLDER.to_owned(),
        _ => format!("{BINLOG_FOLDER}-{number}"),
    }
}

/// Returns the number of an incident's folder, or `None` if it moved no binlogs to `target`.
fn folder_number(incident: &Incident, target: &str) -> Option<u32> {
    let storage = &incident.destination.binlog_storage;
    if incident.action.is_in_place() || incident.destination.target != target || storage.is_empty()
    {
        return None;
    }

    // A long name ends with a checksum, so the number cannot be parsed from it. A name that matches
    // no number is that of the first folder, followed by the incident id.
    let has_name = |number: &u32| entry_name(target, &folder_name(*number)) == *storage;
    Some((1..=MAX_FOLDER_NUMBER).find(has_name).unwrap_or(1))
}
