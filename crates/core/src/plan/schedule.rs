//! The names of moved schedules: a new one for each, since retention counts by name across storages (docs/operator.md 5).

use crate::model::backup::Backup;
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::name::{IncidentId, SCHEDULE_NAME_MAX};

/// Returns the name a schedule had before any incident.
pub(super) fn original<'a>(name: &'a str, history: &'a [Incident]) -> &'a str {
    let moved = history.iter().flat_map(|incident| &incident.schedules);
    moved.filter(|schedule| schedule.now == name).map(|schedule| schedule.was.as_str()).next().unwrap_or(name)
}

/// Returns the name of a schedule in an incident.
pub(super) fn renamed(original: &str, incident: &IncidentId) -> String {
    let limit = SCHEDULE_NAME_MAX - incident.as_str().len() - 1;
    format!("{}-{incident}", shorten_name(original, limit))
}

/// Returns `name` if it has at most `limit` bytes, or else its start and a checksum.
///
/// Dropping the suffixes of earlier incidents instead could repeat a name by which the operator still counts old backups.
pub(super) fn shorten_name(name: &str, limit: usize) -> String {
    if name.len() <= limit {
        return name.to_owned();
    }

    let checksum = format!("-{:08x}", crc32fast::hash(name.as_bytes()));
    let start = &name[..name.floor_char_boundary(limit.saturating_sub(checksum.len()))];
    let words = start.rsplit_once('-').map_or(start, |(words, _)| words);
    format!("{words}{checksum}")
}

/// Returns the names that backups are counted by already: those of the cluster's schedules, and those of schedules that
/// moved in other incidents, whose backups remain.
pub(super) fn taken<'a>(backup: &'a Backup, history: &'a [Incident]) -> Vec<&'a str> {
    let moved = history.iter().flat_map(|incident| &incident.schedules);
    let moved = moved.flat_map(|schedule| [schedule.was.as_str(), schedule.now.as_str()]);
    backup.schedules.iter().map(|schedule| schedule.name.as_str()).chain(moved).collect()
}

/// Refuses a schedule that has never run because its name is too long. A shortened name would start it.
pub(super) fn check_length(name: &str) -> Result<(), Finding> {
    if name.len() > SCHEDULE_NAME_MAX {
        let fact = format!(
            "schedule name `{name}` has {} characters, but the operator runs only names up to {SCHEDULE_NAME_MAX}",
            name.len()
        );
        return Err(Finding::refuse("schedule-name-long", fact).hint("shorten the name of the schedule"));
    }
    Ok(())
}

/// Refuses a new name that is taken.
pub(super) fn check_name(name: &str, taken: &[&str]) -> Result<(), Finding> {
    if taken.contains(&name) {
        let fact = format!(
            "schedule name `{name}` is taken: the operator prunes by name, and would delete backups on both storages"
        );
        return Err(Finding::refuse("schedule-name-taken", fact).hint("--incident ID"));
    }
    Ok(())
}
