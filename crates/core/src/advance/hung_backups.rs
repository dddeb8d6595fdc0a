//! Finds a hung Backup of a frequent schedule, long before the fixed limit of a day does.

use jiff::{SignedDuration, Timestamp};

use crate::model::backup::BackupSpec;
use crate::model::cron::Timetable;
use crate::model::observed::BackupObject;
use crate::model::symptoms::BackupClock;

const MIN_RUN_TIME: SignedDuration = SignedDuration::from_hours(1);

/// A Backup may take this many times as long as the longest successful one.
const MAX_SLOWDOWN: i32 = 3;

/// Returns the oldest Backup since the last success if it takes far longer than usual, and a schedule
/// has been due twice since it began.
pub(super) fn find_hung_backup<'a>(
    spec: &BackupSpec,
    backups: &'a [BackupObject],
    now: Timestamp,
) -> Option<&'a BackupObject> {
    let successes = backups.iter().filter(|backup| backup.is_restorable());
    let periods = successes.filter_map(|backup| backup.meta.created_at.zip(backup.completed_at));
    let longest = periods
        .clone()
        .map(|(start, end)| end.duration_since(start))
        .max()?;
    let (last_start, last_end) = periods.max()?;

    let clock = BackupClock::new(spec, backups, now);
    let oldest = backups
        .iter()
        .filter(|backup| clock.is_in_progress(backup) && backup.meta.created_at > Some(last_start))
        .filter(|backup| spec.uses(&backup.storage))
        .min_by_key(|backup| backup.meta.created_at)?;
    // It may have waited for the previous one.
    let since = oldest.meta.created_at?.max(last_end);

    let mut schedules = spec
        .schedules
        .iter()
        .filter_map(|schedule| Timetable::infer(schedule, spec, backups))
        .map(|timetable| timetable.cron);
    let is_overtaken =
        schedules.any(|cron| cron.runs_after(since).nth(1).is_some_and(|due| due < now));
    let is_slow =
        now.duration_since(since) > MIN_RUN_TIME.max(longest.saturating_mul(MAX_SLOWDOWN));
    (is_overtaken && is_slow).then_some(oldest)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// One Backup ran from midnight until `previous_end`, and another has been running since 06:00.
    fn is_hung(cron: &str, previous_end: &str, now: &str) -> bool {
        let time = |clock: &str| format!("2026-11-22T{clock}:00Z");
        let backup = |start: &str, status| {
            BackupObject::from_value(&json!({
                "metadata": {"creationTimestamp": time(start)},
                "spec": {"storageName": "minio"},
                "status": status,
            }))
        };
        let backups = [
            backup(
                "00:00",
                json!({"state": "Succeeded", "completed": time(previous_end)}),
            ),
            backup("06:00", json!({"state": "Running"})),
        ];
        let spec =
            json!({"schedule": [{"name": "full", "schedule": cron, "storageName": "minio"}]});
        let spec = BackupSpec::from_value(&spec).unwrap();
        find_hung_backup(&spec, &backups, time(now).parse().unwrap()).is_some()
    }

    #[test]
    fn a_backup_is_hung_once_two_more_are_due() {
        assert!(!is_hung("0 * * * *", "00:03", "07:55"));
        assert!(is_hung("0 * * * *", "00:03", "08:05"));
        assert!(!is_hung("0 6 * * *", "00:03", "23:00"));
    }

    #[test]
    fn a_database_with_long_backups_gets_more_time() {
        assert!(!is_hung("0 * * * *", "05:00", "20:00"));
        assert!(is_hung("0 * * * *", "05:00", "21:05"));
    }
}
