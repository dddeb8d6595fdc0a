//! The name of a schedule while an incident has moved it.

use super::name::{SCHEDULE_NAME_MAX, shorten_name};

/// Returns whether `name` is what some incident would call the schedule `original`.
pub fn is_name_during_incident(name: &str, original: &str) -> bool {
    let mut incidents = name.match_indices('-').map(|(index, _)| &name[index + 1..]);
    incidents.any(|incident| name_during_incident(original, incident) == name)
}

/// Returns `<original>-<incident>`, shortened to fit.
pub fn name_during_incident(original: &str, incident: &str) -> String {
    let limit = SCHEDULE_NAME_MAX.saturating_sub(incident.len() + "-".len());
    format!("{}-{incident}", shorten_name(original, limit))
}
