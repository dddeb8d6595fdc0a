//! Tests of the text of the risk clock.

use serde_json::json;

use super::*;
use crate::diagnose::clock::{BinlogClock, PitrCoverage};
use crate::model::binlog::BinlogExpiry;

/// Returns the clock of an outage.
fn clock() -> ClockReport {
    serde_json::from_value(json!({
        "cluster": "pxc/cluster1", "at": "2026-11-22T10:13:00Z", "from": "cluster",
        "newest_backup": {"name": "cron-a", "schedule": "daily", "storage": "minio-a", "at": "2026-11-21T03:07:00Z"},
        "oldest_backup": {"name": "cron-0", "schedule": null, "storage": "minio-b", "at": "2026-11-19T03:07:00Z"},
        "newest_elsewhere": {"name": "cron-0", "schedule": null, "storage": "minio-b", "at": "2026-11-19T03:07:00Z"},
        "point_in_time": {"state": "until", "until": "2026-11-22T03:01:00Z", "backup": null},
        "restorable": {"at": "2026-11-22T03:01:00Z", "backup": "cron-a", "by_binlogs": true},
        "at_risk_seconds": 25920,
        "schedules": [{"name": "daily", "storage": "minio-a", "cron": "0 */3 * * *", "next": "2026-11-22T12:00:00Z",
            "last_good": "2026-11-21T03:07:00Z", "keeps": 7, "deletes_data": true, "evicts": null,
            "missed": {"since": "2026-11-21T03:00:00Z", "without_backup": 2, "first_without": "2026-11-22T06:00:00Z",
                "last_without": "2026-11-22T09:00:00Z", "failed": 1, "first_failed": "2026-11-22T03:00:12Z",
                "last_failed": "2026-11-22T03:00:12Z", "unfinished": 0}}],
        "being_deleted": ["cron-b"],
        "lifecycle": {"days": 30, "oldest": "2026-12-20T00:00:00Z", "newest": "2026-12-22T00:00:00Z"},
        "binlogs": {"seconds": 604_800, "from": "configuration", "safe_until": "2026-11-29T03:01:00Z"},
        "act_before": {"at": "2026-11-29T03:01:00Z", "reason": "binlogs-purged", "is_past": false},
        "unknown": ["this | that"], "assumptions": ["one", "two"],
    }))
    .unwrap()
}

#[test]
fn a_cluster_without_a_backup_comes_before_the_nearest_deadline() {
    let mut unprotected = ClockReport {
        cluster: "eu:shop/db".to_owned(),
        ..clock()
    };
    unprotected.clock.restore_point = None;
    unprotected.clock.act_before = None;

    let mut writer = TextWriter::default();
    write_summary(&mut writer, [&clock(), &unprotected]);

    let text = writer.finish().to_string();
    assert!(
        text.lines()
            .next()
            .unwrap()
            .contains("eu:shop/db: all data"),
        "{text}"
    );
}

#[test]
fn the_summary_shows_a_deadline_only_if_it_is_near_and_does_not_move() {
    let is_shown = |days: i64, failed_storage: Option<&str>| {
        let mut report = clock();
        let clock = &mut report.clock;
        clock.point_in_time.failed_storage = failed_storage.map(str::to_owned);
        clock.act_before.as_mut().unwrap().at =
            clock.computed_at + SignedDuration::from_hours(24 * days);

        let mut writer = TextWriter::default();
        write_summary(&mut writer, [&report]);
        writer.finish().to_string().contains("  deadline ")
    };

    assert!(is_shown(3, Some("minio-a")));
    assert!(!is_shown(30, Some("minio-a")));
    assert!(!is_shown(3, None), "each upload postpones it");
}

#[test]
fn details_start_with_the_deadline_and_end_with_assumptions() {
    assert_eq!(
        detail_lines(&clock()),
        [
            "deadline: from 2026-11-29 03:01 UTC, the database may purge binlogs that were not uploaded. You could then not restore to the times that they cover",
            "at risk now: the changes of the last 7 h 12 min. The operator reports a restore point at 2026-11-22 03:01 UTC (binlogs after `cron-a`)",
            "not checked: whether that restore works: `leeward backups --verify --read-secrets` checks it",
            "newest backup: 2026-11-21 03:07 UTC (`daily` on `minio-a`); the newest on another storage 2026-11-19 03:07 UTC (on `minio-b`)",
            "point in time: the operator reports binlogs until 2026-11-22 03:01 UTC",
            "missed: `daily`: 1 backup failed (first 2026-11-22 03:00 UTC), 2 runs did not start (first 2026-11-22 06:00 UTC)",
            "due next: `daily` 2026-11-22 12:00 UTC",
            "being deleted: `cron-b`: the data is lost once the storage answers",
            "retention: deletes nothing while backups fail",
            "lifecycle: after 30 days: the newest good backup not before 2026-12-22 00:00 UTC",
            "binlogs: the nodes keep them for 7 d, the ones that are needed until 2026-11-29 03:01 UTC",
            "not known: this | that",
            "assumed: one",
            "assumed: two",
        ]
    );
}

#[test]
fn a_duration_has_its_two_largest_units() {
    for (seconds, expected) in [
        (-5, "less than a minute"),
        (59, "less than a minute"),
        (60, "1 min"),
        (2_460, "41 min"),
        (3_600, "1 h"),
        (25_920, "7 h 12 min"),
        (86_400, "1 d"),
        (285_120, "3 d 7 h"),
        (31_536_000, "365 d"),
    ] {
        assert_eq!(format_duration(seconds), expected);
    }
}

#[test]
fn all_data_is_at_risk_without_a_backup_unless_only_git_was_read() {
    let report = |clock: RiskClock| ClockReport::new(&clock, "pxc/cluster1");
    let without_backup = RiskClock {
        restore_point: None,
        at_risk_seconds: None,
        newest_backup: None,
        act_before: None,
        ..clock().clock
    };

    assert_eq!(
        detail_lines(&report(without_backup.clone()))[0],
        "at risk now: all data: there is no usable backup"
    );

    let git = RiskClock {
        data_source: ClockFrom::Git,
        binlogs: None,
        lifecycle: None,
        ..without_backup
    };

    assert_eq!(
        detail_lines(&report(git))[0],
        "point in time: the operator reports binlogs until 2026-11-22 03:01 UTC"
    );
}

#[test]
fn describes_passed_deadlines_gaps_and_disabled_expiry() {
    let mut clock = clock();
    let deadline = clock.clock.act_before.as_mut().unwrap();
    deadline.is_past = true;
    assert!(
        detail_lines(&clock)[0].contains("the database may have purged binlogs"),
        "{}",
        detail_lines(&clock)[0]
    );

    clock.clock.act_before.as_mut().unwrap().reason = FirstLoss::NewestExpires;
    assert!(detail_lines(&clock)[0].ends_with(
        "the bucket's lifecycle rule may have deleted the newest good backup or its binlogs"
    ));

    let state = PitrState::Gap;
    let backup = Some("cron-a".to_owned());
    clock.clock.point_in_time = PitrCoverage {
        state,
        restorable_until: None,
        is_checked: false,
        backup_before_gap: backup,
        failed_storage: None,
    };

    assert!(detail_lines(&clock).contains(
        &"point in time: binlogs after `cron-a` have a gap: it does not work until the next full backup".to_owned()
    ));

    // An expiry of zero seconds turns purging off.
    clock.clock.binlogs = Some(BinlogClock {
        expiry: BinlogExpiry::from_user(0),
        safe_until: None,
    });
    assert!(
        detail_lines(&clock).contains(&"binlogs: the nodes never purge them by age".to_owned())
    );
}

#[test]
fn a_backup_on_a_failed_storage_is_restorable_only_once_it_is_back() {
    let mut clock = clock();
    let point = |at: &str, needs: Option<&str>| RestorePoint {
        at: at.parse().unwrap(),
        backup: "cron-a".to_owned(),
        replays_binlogs: false,
        required_failed_storage: needs.map(str::to_owned),
        is_checked: false,
    };
    clock.clock.restore_point = Some(point("2026-11-22T03:01:00Z", Some("minio-a")));
    clock.clock.restore_point_on_working_storage = Some(point("2026-11-19T03:07:00Z", None));
    clock.clock.point_in_time.failed_storage = Some("minio-a-binlogs".to_owned());
    let risk = "at risk now: the changes of the last 7 h 12 min. The operator reports a restore point at 2026-11-22 03:01 UTC (end of `cron-a`), which needs `minio-a`. Until that is back, ";

    assert_eq!(
        detail_lines(&clock)[1],
        format!("{risk}the operator reports only 2026-11-19 03:07 UTC (end of `cron-a`)")
    );
    assert_eq!(
        detail_lines(&clock)[4],
        "point in time: the operator reports binlogs until 2026-11-22 03:01 UTC, into `minio-a-binlogs`, which failed"
    );

    // No other storage has a backup.
    clock.clock.restore_point_on_working_storage = None;
    clock.clock.newest_on_working_storage = None;
    assert_eq!(
        detail_lines(&clock)[1],
        format!("{risk}nothing can be restored")
    );

    let newest =
        "newest backup: 2026-11-21 03:07 UTC (`daily` on `minio-a`); none on another storage";
    assert_eq!(detail_lines(&clock)[3], newest);
}
