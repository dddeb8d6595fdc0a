//! Tests for when binlogs are purged and backups expire.
//!
//! Most use a `daily` schedule at 03:00, with backups and binlogs on the storage `minio-a`.

use super::*;

#[test]
fn binlog_deadline_is_newest_restore_point_plus_expiry() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_ON);
    let backups = [successful_backup("daily", "2026-11-21T03:00:00Z")];
    let deadlines = |expiry: BinlogExpiry, now: &str| {
        let clock = compute(&ClockFacts {
            binlog_expiry: expiry,
            ..live_facts(now, &spec, &backups)
        });
        (clock.binlogs.unwrap().safe_until, clock.act_before)
    };

    // The backup completes at 03:07:00, and binlogs are kept for 10 seconds.
    let until = time("2026-11-21T03:07:10Z");
    let deadline = |is_past| {
        Some(ActBefore {
            at: until,
            reason: FirstLoss::BinlogsPurged,
            is_past,
        })
    };

    assert_eq!(
        deadlines(BinlogExpiry::from_user(10), "2026-11-21T03:07:09Z"),
        (Some(until), deadline(false))
    );
    assert_eq!(
        deadlines(BinlogExpiry::from_user(10), "2026-11-22T03:00:00Z"),
        (Some(until), deadline(true))
    );
    // An expiry of 0 means that binlogs are never purged.
    assert_eq!(
        deadlines(BinlogExpiry::from_user(0), "2026-11-22T03:00:00Z"),
        (None, None)
    );

    let without_pitr = BackupSpec::from_value(&json!({"schedule": [], "storages": {}})).unwrap();
    assert_eq!(
        compute(&live_facts("2026-11-22T03:00:00Z", &without_pitr, &backups)).binlogs,
        None
    );
}

#[test]
fn backups_expire_at_midnight_unless_object_lock_lasts_longer() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let backups = [
        successful_backup("daily", "2026-11-20T23:58:00Z"),
        successful_backup("daily", "2026-11-21T23:58:00Z"),
    ];
    let expiry_times = |lifecycle_days, lock_days| {
        let bucket = BucketRules {
            lifecycle_days: Some(lifecycle_days),
            lock_days,
        };
        let clock = compute(&ClockFacts {
            bucket_rules: bucket,
            ..live_facts("2026-11-22T03:00:00Z", &spec, &backups)
        });
        let expiries = clock.lifecycle.unwrap();

        (
            expiries.oldest.unwrap().to_string(),
            expiries.newest.unwrap().to_string(),
        )
    };

    assert_eq!(
        expiry_times(7, None),
        (
            "2026-11-28T00:00:00Z".to_owned(),
            "2026-11-29T00:00:00Z".to_owned()
        )
    );
    assert_eq!(
        expiry_times(7, Some(10)),
        (
            "2026-11-30T23:58:00Z".to_owned(),
            "2026-12-01T23:58:00Z".to_owned()
        )
    );

    let bucket = BucketRules {
        lifecycle_days: Some(1),
        lock_days: None,
    };
    let clock = compute(&ClockFacts {
        bucket_rules: bucket,
        ..live_facts("2026-11-22T03:00:00Z", &spec, &backups)
    });
    let newest_expires = ActBefore {
        at: time("2026-11-23T00:00:00Z"),
        reason: FirstLoss::NewestExpires,
        is_past: false,
    };

    assert_eq!(clock.act_before, Some(newest_expires));
}
