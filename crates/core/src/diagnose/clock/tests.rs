//! Tests for the risk clock: missed runs, restore points, data at risk and deadlines.
//!
//! Most use a `daily` schedule at 03:00, with backups and binlogs on the storage `minio-a`.

use serde_json::{Value, json};

use super::*;
use crate::model::backup::BackupSpec;
use crate::model::binlog::BinlogExpiry;
use crate::model::observed::BackupObject;

// Whether `backup_spec` enables point-in-time recovery.
pub(super) const PITR_ON: bool = true;
pub(super) const PITR_OFF: bool = false;

pub(super) fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

/// Returns a `spec.backup` with the given `(name, cron)` schedules.
/// Each keeps two backups.
pub(super) fn backup_spec(schedules: &[(&str, &str)], pitr: bool) -> BackupSpec {
    let schedules: Vec<Value> = schedules
        .iter()
        .map(|(name, cron)| {
            let retention = json!({"type": "count", "count": 2, "deleteFromStorage": true});
            json!({"name": name, "schedule": cron, "storageName": "minio-a", "retention": retention})
        })
        .collect();
    let storage =
        json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": "https://minio.a.example:9000"}});
    let pitr = json!({"enabled": pitr, "storageName": "minio-a"});

    BackupSpec::from_value(
        &json!({"schedule": schedules, "storages": {"minio-a": storage}, "pitr": pitr}),
    )
    .unwrap()
}

/// Returns a Backup that `schedule` created at the given time.
pub(super) fn backup_with_status(schedule: &str, created: &str, status: &Value) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {"name": format!("cron-{schedule}-{created}"), "creationTimestamp": created,
            "labels": {"percona.com/backup-ancestor": format!("1a2b3-{schedule}")}},
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-a"},
        "status": status,
    }))
}

/// Returns a Backup that succeeded seven minutes after it was made.
pub(super) fn successful_backup(schedule: &str, created: &str) -> BackupObject {
    let completed = time(created)
        .checked_add(SignedDuration::from_mins(7))
        .unwrap()
        .to_string();
    backup_with_status(
        schedule,
        created,
        &json!({"state": "Succeeded", "completed": completed}),
    )
}

/// Returns the clock's input for a live cluster with these Backups.
pub(super) fn live_facts<'a>(
    now: &str,
    spec: &'a BackupSpec,
    backups: &'a [BackupObject],
) -> ClockFacts<'a> {
    let live = LiveBackupState {
        cluster: "cluster1",
        backups,
        schedule_starts: [].into(),
        is_paused: false,
    };
    ClockFacts {
        live: Some(live),
        ..ClockFacts::from_git(time(now), spec, BinlogExpiry::from_cluster(&Value::Null))
    }
}

impl RiskClock {
    /// Returns the schedules that missed runs, each with what it missed.
    pub(super) fn missed_runs(&self) -> impl Iterator<Item = (&ScheduleClock, &MissedRuns)> {
        let schedules = self
            .schedules
            .iter()
            .filter_map(|schedule| Some((schedule, schedule.missed_runs.as_ref()?)));
        schedules.filter(|(_, missed)| missed.count() > 0)
    }
}

/// Returns the time of the first skipped or failed run.
pub(super) fn first_missed_run(clock: &RiskClock) -> Option<Timestamp> {
    clock
        .missed_runs()
        .flat_map(|(_, missed)| [missed.first_skipped_at, missed.first_failed_at])
        .flatten()
        .min()
}

#[test]
fn counts_skipped_failed_and_unfinished_runs() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_ON);
    let mut backups = vec![
        successful_backup("daily", "2026-11-19T03:00:12Z"),
        successful_backup("daily", "2026-11-20T03:00:12Z"),
        backup_with_status("daily", "2026-11-21T03:00:12Z", &json!({"state": "Failed"})),
        backup_with_status(
            "daily",
            "2026-11-24T03:00:12Z",
            &json!({"state": "Running"}),
        ),
    ];

    backups[1].latest_restorable_time = Some(time("2026-11-21T03:01:00Z"));

    let clock = compute(&live_facts("2026-11-24T10:13:00Z", &spec, &backups));

    let missed = clock.schedules[0].missed_runs.as_ref().unwrap();
    let span = (
        Some(time("2026-11-22T03:00:00Z")),
        Some(time("2026-11-23T03:00:00Z")),
    );
    assert_eq!((missed.first_skipped_at, missed.last_skipped_at), span);
    assert_eq!(
        (
            missed.skipped_count,
            missed.failed_count,
            missed.unfinished_count
        ),
        (2, 1, 1)
    );
    assert_eq!(missed.first_failed_at, Some(time("2026-11-21T03:00:12Z")));
    assert_eq!(first_missed_run(&clock), Some(time("2026-11-21T03:00:12Z")));
    assert_eq!(
        clock
            .missed_runs()
            .map(|(schedule, missed)| (schedule.name.as_str(), missed.count()))
            .collect::<Vec<_>>(),
        [("daily", 3)]
    );
    // The latest restorable time was 3 days, 7 hours and 12 minutes ago.
    assert_eq!(clock.at_risk_seconds, Some(60 * (3 * 1440 + 7 * 60 + 12)));

    let point = clock.restore_point.as_ref().unwrap();
    assert_eq!(
        (point.at, point.replays_binlogs),
        (time("2026-11-21T03:01:00Z"), true)
    );

    let pitr = &clock.point_in_time;
    assert_eq!(
        (pitr.state, pitr.restorable_until),
        (
            PitrState::RestorableUntil,
            Some(time("2026-11-21T03:01:00Z"))
        )
    );
    assert_eq!(
        clock.schedules[0].next_run_at,
        Some(time("2026-11-25T03:00:00Z"))
    );
    assert_eq!(
        clock.schedules[0].next_pruned_backup.as_deref(),
        Some("cron-daily-2026-11-19T03:00:12Z")
    );
}

#[test]
fn a_run_has_two_minutes_to_make_its_backup() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let backups = [successful_backup("daily", "2026-11-21T03:00:12Z")];
    let missed = |now: &str| {
        compute(&live_facts(now, &spec, &backups)).schedules[0]
            .missed_runs
            .clone()
            .unwrap()
            .count()
    };

    assert_eq!(
        [
            "2026-11-22T03:00:30Z",
            "2026-11-22T03:01:59Z",
            "2026-11-22T03:02:00Z"
        ]
        .map(missed),
        [0, 0, 1]
    );
}

#[test]
fn git_alone_gives_due_times_but_no_backups() {
    let spec = backup_spec(
        &[
            ("daily", "CRON_TZ=Europe/Berlin 0 3 * * *"),
            ("odd", "@every 1h"),
        ],
        PITR_ON,
    );
    let clock = compute(&ClockFacts::from_git(
        time("2026-11-24T10:00:00Z"),
        &spec,
        BinlogExpiry::from_cluster(&Value::Null),
    ));

    assert_eq!(
        (
            clock.data_source,
            &clock.newest_backup,
            &clock.restore_point
        ),
        (ClockFrom::Git, &None, &None)
    );
    assert_eq!(
        (clock.point_in_time.state, clock.act_before, clock.lifecycle),
        (PitrState::On, None, None)
    );
    assert_eq!(
        clock.schedules[0].next_run_at,
        Some(time("2026-11-25T02:00:00Z"))
    );
    assert_eq!(
        (
            clock.schedules[0].missed_runs.clone(),
            clock.schedules[1].next_run_at
        ),
        (None, None)
    );
    assert_eq!(
        clock.open_questions,
        [
            "which backups exist and which were missed: Git does not show it, and no cluster was read (`--context NAME`)",
            "whether lifecycle rules of a bucket delete old backups",
        ]
    );
    assert_eq!(
        clock.assumptions,
        [
            "the operator's container knows the time zones of the crons",
            "`binlog_expire_logs_seconds` is 2592000, the default of MySQL 8: nothing in `spec.pxc.configuration` sets it",
            "no node lost its binlogs through a full volume or by hand",
        ]
    );
}

#[test]
fn warns_about_bad_crons_a_paused_cluster_and_no_schedule() {
    // Returns the warnings and, for each schedule, whether it has a next run.
    let warnings_and_due = |crons: &[(&str, &str)], is_paused: bool| {
        let spec = backup_spec(crons, PITR_OFF);
        let facts = ClockFacts::from_git(
            time("2026-11-24T10:00:00Z"),
            &spec,
            BinlogExpiry::from_cluster(&Value::Null),
        );
        let clock = compute(&ClockFacts { is_paused, ..facts });

        (
            clock.warnings,
            clock
                .schedules
                .iter()
                .map(|schedule| schedule.next_run_at.is_some())
                .collect::<Vec<_>>(),
        )
    };

    let unreadable = "the operator cannot read it, and makes no backup for it";
    for (cron, reason) in [
        (
            "@every 1h",
            "it crashes the operator, and no later schedule runs",
        ),
        ("0 0 * * 7", unreadable),
        ("0 0 * * * *", unreadable),
        ("CRON_TZ=Nowhere/Land 0 0 * * *", unreadable),
        ("0 0 30 2 *", "that day does not exist"),
    ] {
        assert_eq!(
            warnings_and_due(&[("daily", cron)], false),
            (
                vec![format!("cron `{cron}` of `daily`: {reason}")],
                vec![false]
            )
        );
    }

    // This cron is valid, but its checksum is too short for the operator.
    let (short, due) = warnings_and_due(&[("daily", "54 9 * * 5")], false);
    assert!(
        short[0]
            .starts_with("cron `54 9 * * 5` of `daily`: it crashes the operator when it is due")
            && due[0],
        "{short:?}"
    );

    let paused = "the cluster is paused (`spec.pause`): no backup runs".to_owned();
    assert_eq!(
        warnings_and_due(&[("daily", "0 3 * * *")], true),
        (vec![paused], vec![false])
    );

    let none = "there is no schedule: no backup will run by itself".to_owned();
    assert_eq!(warnings_and_due(&[], false), (vec![none], vec![]));
    assert_eq!(
        warnings_and_due(&[("daily", "0 3 * * *")], false),
        (vec![], vec![true])
    );
}

#[test]
fn reports_a_failed_read_as_the_reason_for_unknown_backups() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let facts = ClockFacts::from_git(
        time("2026-11-24T10:00:00Z"),
        &spec,
        BinlogExpiry::from_cluster(&Value::Null),
    );
    let clock = compute(&ClockFacts {
        read_failed: true,
        ..facts
    });
    let expected = "which backups exist and which were missed: Git does not show it, and the cluster could not be read";

    assert_eq!(clock.open_questions[0], expected);
}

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
    let first = ActBefore {
        at: time("2026-11-23T00:00:00Z"),
        reason: FirstLoss::NewestExpires,
        is_past: false,
    };

    assert_eq!(clock.act_before, Some(first));
}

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
    let elsewhere = |failed| {
        compute(&ClockFacts {
            failed_storages: failed,
            ..live_facts("2026-11-21T10:00:00Z", &spec, &backups)
        })
        .newest_on_working_storage
    };

    assert_eq!(
        elsewhere(&failed).map(|backup| backup.storage).as_deref(),
        Some("minio-b")
    );
    assert_eq!(elsewhere(&[]), None);
}

#[test]
fn missed_runs_are_unknown_without_a_backup_or_a_start_time() {
    let spec = backup_spec(&[("daily", "0 3 * * *")], PITR_OFF);
    let mut facts = live_facts("2026-11-24T10:00:00Z", &spec, &[]);
    let clock = compute(&facts);
    assert_eq!(clock.schedules[0].missed_runs, None);
    assert_eq!(
        clock.open_questions[0],
        "which backups `daily` missed: it has made none yet, and its start is not known"
    );

    // With a start time, the runs of the 23rd and the 24th count as missed.
    let live = facts.live.as_mut().unwrap();
    live.schedule_starts = [("daily".to_owned(), time("2026-11-22T12:00:00Z"))].into();
    assert_eq!(
        compute(&facts).schedules[0]
            .missed_runs
            .as_ref()
            .unwrap()
            .skipped_count,
        2
    );

    // A paused cluster misses no runs.
    facts.live.as_mut().unwrap().is_paused = true;
    let clock = compute(&facts);
    assert_eq!(clock.schedules[0].missed_runs.as_ref().unwrap().count(), 0);
    assert_eq!(
        clock.open_questions[0],
        "when the next backup runs: the cluster is paused, and the operator makes none"
    );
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
fn missed_runs_of_a_replaced_schedule_count_until_the_replacement_succeeds() {
    let spec = backup_spec(&[("daily-x", "0 3 * * *")], PITR_OFF);
    let original = Schedule {
        name: "daily".to_owned(),
        ..spec.schedules[0].clone()
    };
    let replaced = ReplacedSchedule {
        original,
        replacement: "daily-x".to_owned(),
        replaced_at: time("2026-11-25T09:00:00Z"),
    };
    let missed_runs = |backups: &[BackupObject]| {
        let mut facts = live_facts("2026-11-26T10:00:00Z", &spec, backups);
        facts.live.as_mut().unwrap().schedule_starts =
            [("daily-x".to_owned(), replaced.replaced_at)].into();
        let clock = compute(&ClockFacts {
            replaced_schedules: vec![replaced.clone()],
            ..facts
        });
        let missed = |(schedule, missed): (&ScheduleClock, &MissedRuns)| {
            (schedule.name.clone(), missed.count())
        };

        (
            clock.missed_runs().map(missed).collect::<Vec<_>>(),
            first_missed_run(&clock),
        )
    };

    let old = successful_backup("daily", "2026-11-23T03:00:12Z");
    let new = successful_backup("daily-x", "2026-11-26T03:00:12Z");
    let since = Some(time("2026-11-24T03:00:00Z"));
    assert_eq!(
        missed_runs(std::slice::from_ref(&old)),
        (
            vec![("daily-x".to_owned(), 1), ("daily".to_owned(), 2)],
            since
        )
    );
    assert_eq!(missed_runs(&[old, new]), (Vec::new(), None));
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
