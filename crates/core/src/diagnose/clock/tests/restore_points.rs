//! Tests for the newest point that a restore can reach, and the data at risk since then.
//!
//! Most use a `daily` schedule at 03:00, with backups and binlogs on the storage `minio-a`.

use super::*;

#[test]
fn binlog_gap_limits_restore_to_the_full_backup() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_ON);
    let mut backups = [
        successful_backup("daily", "2026-11-20T03:00:00Z"),
        successful_backup("daily", "2026-11-21T03:00:00Z"),
    ];
    backups[1].latest_restorable_time = Some(time("2026-11-21T09:00:00Z"));
    backups[1].pitr_ready = Some(false);
    let clock = compute(&live_facts("2026-11-21T10:07:00Z", &spec, &backups));
    let pitr = &clock.point_in_time;

    assert_eq!(
        (pitr.state, pitr.backup_before_gap.as_deref()),
        (PitrState::Gap, Some("cron-daily-2026-11-21T03:00:00Z"))
    );
    assert_eq!(clock.at_risk_seconds, Some(7 * 3600));
}

#[test]
fn ignores_terminating_backups_and_those_of_other_clusters() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let mut backups = [
        successful_backup("daily", "2026-11-20T03:00:00Z"),
        successful_backup("daily", "2026-11-21T03:00:00Z"),
    ];
    backups[0].meta.deletion_requested_at = Some(time("2026-11-21T04:00:00Z"));
    backups[1].cluster = "cluster2".to_owned();
    let clock = compute(&live_facts("2026-11-21T10:07:00Z", &spec, &backups));

    assert_eq!(
        (
            clock.data_source,
            clock.newest_backup,
            clock.at_risk_seconds
        ),
        (ClockFrom::Cluster, None, None)
    );
    assert_eq!(clock.being_deleted, ["cron-daily-2026-11-20T03:00:00Z"]);
}

#[test]
fn finds_newest_backup_on_a_working_storage() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let mut backups = [
        successful_backup("daily", "2026-11-20T03:00:00Z"),
        successful_backup("daily", "2026-11-21T03:00:00Z"),
    ];
    backups[0].storage = "minio-b".to_owned();
    let failed = ["minio-a".to_owned()];
    let newest_on_working_storage = |failed| {
        compute(&ClockFacts {
            failed_storages: failed,
            ..live_facts("2026-11-21T10:00:00Z", &spec, &backups)
        })
        .newest_on_working_storage
    };

    assert_eq!(
        newest_on_working_storage(&failed)
            .map(|backup| backup.storage)
            .as_deref(),
        Some("minio-b")
    );
    assert_eq!(newest_on_working_storage(&[]), None);
}

#[test]
fn backup_dated_in_the_future_means_zero_risk() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let backups = [successful_backup("daily", "2026-11-21T03:00:00Z")];
    let clock = compute(&live_facts("2026-11-20T10:00:00Z", &spec, &backups));
    assert_eq!(clock.at_risk_seconds, Some(0));
    assert_eq!(clock.schedules[0].missed_runs.as_ref().unwrap().count(), 0);
}

#[test]
fn reports_restore_points_with_and_without_the_failed_storage() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_ON);
    let mut backups = [
        successful_backup("daily", "2026-11-20T03:00:00Z"),
        successful_backup("daily", "2026-11-21T03:00:00Z"),
    ];
    backups[0].storage = "minio-b".to_owned();
    backups[0].latest_restorable_time = Some(time("2026-11-20T05:00:00Z"));
    // Returns the newest restore point, the failed storage that it needs, the newest point that
    // needs none, and the binlog storage if that has failed.
    let restore_points = |failed: &[String]| {
        let clock = compute(&ClockFacts {
            failed_storages: failed,
            ..live_facts("2026-11-21T10:00:00Z", &spec, &backups)
        });
        let point = clock.restore_point.unwrap();
        let fallback = clock.restore_point_on_working_storage;
        let failed = clock.point_in_time.failed_storage;

        (
            point.at.to_string(),
            point.required_failed_storage,
            fallback.map(|point| point.at.to_string()),
            failed,
        )
    };

    let newest = "2026-11-21T03:07:00Z".to_owned();
    let name = "minio-a".to_owned();
    // The binlogs are on the failed storage, so the older backup can only be restored to its own
    // end.
    let fallback = Some("2026-11-20T03:07:00Z".to_owned());
    assert_eq!(
        restore_points(std::slice::from_ref(&name)),
        (newest.clone(), Some(name.clone()), fallback, Some(name))
    );
    assert_eq!(restore_points(&[]), (newest, None, None, None));
}
