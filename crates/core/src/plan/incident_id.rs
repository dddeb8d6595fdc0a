//! Generates the id of a new incident.

use std::collections::BTreeSet;

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::failure::Failure;
use crate::model::name::{INCIDENT_ID_MAX, IncidentId};

/// Returns `<storage>-<MMDD>` for the UTC date, shortened to fit. If that is taken, `-2`, `-3` and
/// so on is appended.
pub fn generate_incident_id(
    storage: &str,
    now: Timestamp,
    taken: &BTreeSet<String>,
) -> Result<IncidentId, Failure> {
    let day = now.to_zoned(TimeZone::UTC).strftime("%m%d").to_string();
    let lower = storage.to_ascii_lowercase();
    let sanitized: String = lower
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .collect();
    let mut number = 1;

    loop {
        let suffix = if number == 1 {
            format!("-{day}")
        } else {
            format!("-{day}-{number}")
        };
        let max_stem_length = INCIDENT_ID_MAX - suffix.len();
        let stem: String = sanitized
            .trim_matches('-')
            .chars()
            .take(max_stem_length)
            .collect();
        let id = format!("{}{suffix}", stem.trim_end_matches('-'));
        if !taken.contains(&id) {
            return IncidentId::parse(id.trim_start_matches('-'));
        }

        number += 1;
    }
}

/// Returns the next free id in the series `minio-a-1122`, `minio-a-1122-2`, `minio-a-1122-3`.
pub(super) fn next_id(id: &str, taken: &BTreeSet<&str>) -> String {
    let (stem, mut number) = split_counter(id).unwrap_or((id, 1));
    loop {
        number += 1;
        let suffix = format!("-{number}");
        let stem: String = stem.chars().take(INCIDENT_ID_MAX - suffix.len()).collect();
        let next = format!("{}{suffix}", stem.trim_end_matches('-'));
        if !taken.contains(next.as_str()) {
            return next;
        }
    }
}

/// Splits `minio-a-1122-2` into `minio-a-1122` and 2. Returns `None` if the id has no counter.
fn split_counter(id: &str) -> Option<(&str, u32)> {
    // A longer suffix is the date.
    const MAX_COUNTER_DIGITS: usize = 2;

    let (stem, suffix) = id.rsplit_once('-')?;
    if suffix.len() > MAX_COUNTER_DIGITS {
        return None;
    }
    Some((stem, suffix.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_id_increments_the_counter() {
        let next = |id: &str, taken: &[&str]| next_id(id, &taken.iter().copied().collect());
        assert_eq!(next("minio-a-1122", &[]), "minio-a-1122-2");
        assert_eq!(
            next("minio-a-1122-2", &["minio-a-1122-3"]),
            "minio-a-1122-4"
        );
        assert_eq!(next("minio-a-1122-9", &[]), "minio-a-1122-10");
        assert_eq!(
            next("a-very-long-storage-1122", &[]),
            "a-very-long-storage-11-2"
        );
    }

    #[test]
    fn names_an_incident_after_storage_and_day() {
        let now: Timestamp = "2026-11-22T10:00:00Z".parse().unwrap();
        let id = |storage: &str, taken: &[&str]| {
            generate_incident_id(
                storage,
                now,
                &taken.iter().map(|id| (*id).to_owned()).collect(),
            )
            .unwrap()
            .to_string()
        };

        assert_eq!(id("minio-a", &[]), "minio-a-1122");
        assert_eq!(
            id("minio-a", &["minio-a-1122", "minio-a-1122-2"]),
            "minio-a-1122-3"
        );
        assert_eq!(
            id("a-very-long-storage-name-indeed", &[]),
            "a-very-long-storage-1122"
        );
        assert_eq!(id("S3_US_West", &[]), "s3-us-west-1122");
    }
}
