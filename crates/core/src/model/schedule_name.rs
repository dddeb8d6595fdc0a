//! The name of a schedule while an incident has moved it.

use super::name::{SCHEDULE_NAME_MAX, shorten_name};

/// Returns whether `name` is what some incident would call the schedule `original`.
pub fn is_name_during_incident(name: &str, original: &str) -> bool {
    find_incident_id(original, name).is_some()
}

/// Returns the incident that would rename the schedule `original` to `name`.
pub(crate) fn find_incident_id<'a>(original: &str, name: &'a str) -> Option<&'a str> {
    let mut incidents = name.match_indices('-').map(|(index, _)| &name[index + 1..]);
    incidents.find(|incident| name_during_incident(original, incident) == name)
}

/// Returns `<original>-<incident>`, shortened to fit.
pub(crate) fn name_during_incident(original: &str, incident: &str) -> String {
    let limit = SCHEDULE_NAME_MAX.saturating_sub(incident.len() + "-".len());
    format!("{}-{incident}", shorten_name(original, limit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_incident_in_a_renamed_schedule() {
        for original in ["daily", "daily-backup", &"long-".repeat(11)] {
            let renamed = name_during_incident(original, "minio-a-0103");
            assert_eq!(find_incident_id(original, &renamed), Some("minio-a-0103"));
        }
        assert_eq!(find_incident_id("daily-backup", "daily-backup"), None);
        assert_eq!(find_incident_id("daily", "weekly-minio-a-0103"), None);
    }
}
