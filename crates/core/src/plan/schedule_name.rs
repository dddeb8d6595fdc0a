//! Chooses new names for moved schedules.
//!
//! Retention counts backups by schedule name across all storages (docs/internals/operator.md 5).
//! Under its old name, a moved schedule would prune the backups on the failed storage.

use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Incident;
use crate::model::name::SCHEDULE_NAME_MAX;
use crate::suggestion::{Flag, Hint, placeholder};

/// Returns the name a schedule had before any incident.
pub(super) fn original_name<'a>(name: &'a str, other_incidents: &'a [Incident]) -> &'a str {
    other_incidents
        .iter()
        .flat_map(|incident| &incident.schedules)
        .find(|schedule| schedule.new_name == name)
        .map_or(name, |schedule| schedule.original_name.as_str())
}

/// Returns the names that existing backups can have: those of the current schedules and those in
/// other incidents.
fn used_names<'a>(backup: &'a BackupSpec, other_incidents: &'a [Incident]) -> Vec<&'a str> {
    let recorded_names = other_incidents
        .iter()
        .flat_map(|incident| &incident.schedules)
        .flat_map(|schedule| [schedule.original_name.as_str(), schedule.new_name.as_str()]);
    backup
        .schedules
        .iter()
        .map(|schedule| schedule.name.as_str())
        .chain(recorded_names)
        .collect()
}

/// Refuses a schedule that has never run because its name is too long. Moving the schedule would
/// give it a shortened name, and so start it.
pub(super) fn check_length(name: &str) -> Result<(), Finding> {
    if name.len() > SCHEDULE_NAME_MAX {
        let message = format!(
            "schedule name `{name}` has {} characters, but the operator runs only names up to {SCHEDULE_NAME_MAX}",
            name.len()
        );
        return Err(Finding::refuse(ids::SCHEDULE_NAME_LONG, message)
            .hint("shorten the name of the schedule"));
    }
    Ok(())
}

/// Refuses a new name that is taken.
pub(super) fn check_unused(
    name: &str,
    backup: &BackupSpec,
    other_incidents: &[Incident],
) -> Result<(), Finding> {
    if used_names(backup, other_incidents).contains(&name) {
        let message = format!(
            "schedule name `{name}` is taken: the operator prunes by name, and would delete backups on both storages"
        );
        return Err(Finding::refuse(ids::SCHEDULE_NAME_TAKEN, message)
            .hint(Hint::flag(Flag::INCIDENT, placeholder("ID"))));
    }
    Ok(())
}
