//! Tests for a clock that has the results of checking backups in their buckets.
//!
//! There are daily backups of 2026-11-20 and 2026-11-21, which end at 03:07.

use super::*;

const OPERATOR_TIME: &str = "2026-11-21T09:00:00Z";

/// Computes the clock from `(data, binlogs)` for the older and the newer backup. `None` means that
/// the backup was not checked. The operator reports [`OPERATOR_TIME`] for both.
fn clock_with(results: [Option<(Value, Value)>; 2]) -> RiskClock {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_ON);
    let backups = ["2026-11-20T03:00:00Z", "2026-11-21T03:00:00Z"].map(|created| BackupObject {
        latest_restorable_time: Some(time(OPERATOR_TIME)),
        ..successful_backup("daily", created)
    });
    let checked = backups.iter().zip(results).rev().filter_map(|(backup, result)| {
        let (data, mut binlogs) = result?;
        if let Some(check) = binlogs.get_mut(0) {
            check["storage"] = "minio-a".into();
            check["active"] = true.into();
        }
        Some(json!({"name": backup.meta.name, "restorability": {
            "finished_at": backup.completed_at, "data": data, "binlogs": binlogs, "pitr_refused": false,
        }}))
    });

    compute(&ClockFacts {
        checked_backups: serde_json::from_value(checked.collect()).unwrap(),
        bucket_rules: BucketRules {
            lifecycle_days: Some(3),
            lock_days: None,
        },
        ..live_facts("2026-11-21T10:00:00Z", &spec, &backups)
    })
}

fn complete() -> Value {
    json!({"state": "complete", "chunks": 2, "bytes": 9, "checksums_verified": 2, "deep": false})
}

fn damaged() -> Value {
    json!({"state": "damaged", "damage": [{"kind": "no-data", "count": 1, "example": "no chunks"}]})
}

fn unchecked() -> Value {
    json!({"state": "not-checked", "reason": "forbidden", "fact": "denied"})
}

/// Returns binlogs that have a gap from `from` until 08:00.
fn gap_from(from: &str) -> Value {
    let gap =
        json!({"gtids": "u:6-9", "transactions": 4, "from": from, "to": "2026-11-21T08:00:00Z"});
    json!([{"state": "gap", "transactions": 5, "until": from, "gaps": [gap]}])
}

fn restore_point(clock: &RiskClock) -> (String, bool) {
    let point = clock.restore_point.as_ref().unwrap();
    (point.at.to_string(), point.is_checked)
}

#[test]
fn a_gap_refutes_the_report_for_an_older_backup() {
    let clock = clock_with([None, Some((complete(), gap_from("2026-11-21T05:00:00Z")))]);

    assert_eq!(
        restore_point(&clock),
        ("2026-11-21T05:00:00Z".to_owned(), true)
    );
    assert_eq!(clock.binlogs.unwrap().safe_until, None);
}

#[test]
fn a_gap_refutes_the_report_for_a_newer_backup_that_ends_before_it() {
    let clock = clock_with([
        Some((complete(), gap_from("2026-11-21T05:00:00Z"))),
        Some((unchecked(), json!([unchecked()]))),
    ]);

    assert_eq!(
        restore_point(&clock),
        ("2026-11-21T05:00:00Z".to_owned(), true)
    );
}

#[test]
fn unread_binlogs_leave_the_report_unchecked() {
    let clock = clock_with([None, Some((complete(), json!([unchecked()])))]);

    assert_eq!(restore_point(&clock), (OPERATOR_TIME.to_owned(), false));
    assert_eq!(clock.unusable_backup, None);
}

#[test]
fn the_lifecycle_deadline_is_that_of_the_newest_undamaged_backup() {
    let clock = clock_with([None, Some((damaged(), json!([])))]);

    let deadline = clock.act_before.unwrap();
    assert_eq!(
        (deadline.at, deadline.reason),
        (time("2026-11-24T00:00:00Z"), FirstLoss::NewestExpires)
    );
    // The operator's retention still counts both backups.
    assert!(clock.schedules[0].next_pruned_backup.is_some());
}

#[test]
fn nothing_can_be_restored_if_every_backup_is_damaged() {
    let clock = clock_with([Some((damaged(), json!([]))), Some((damaged(), json!([])))]);

    assert_eq!((clock.restore_point, clock.newest_backup), (None, None));
    assert_eq!(clock.unusable_backup.unwrap().reason, "no chunks");
}
