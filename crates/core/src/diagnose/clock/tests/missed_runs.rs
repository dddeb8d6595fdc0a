//! Tests for counting the scheduled runs that produced no backup.
//!
//! Most use a `daily` schedule at 03:00, with backups and binlogs on the storage `minio-a`.

use super::*;

#[test]
fn an_outage_shows_missed_runs_data_at_risk_and_the_next_run() {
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

    // The run of the 21st failed, and those of the 22nd and 23rd were skipped. That of the 24th is
    // still running, so it does not count as missed.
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
    let summarize = |backups: &[BackupObject]| {
        let mut facts = live_facts("2026-11-26T10:00:00Z", &spec, backups);
        facts.live.as_mut().unwrap().schedule_starts =
            [("daily-x".to_owned(), replaced.replaced_at)].into();
        let clock = compute(&ClockFacts {
            replaced_schedules: vec![replaced.clone()],
            ..facts
        });
        let name_and_count = |(schedule, missed): (&ScheduleClock, &MissedRuns)| {
            (schedule.name.clone(), missed.count())
        };

        (
            clock.missed_runs().map(name_and_count).collect::<Vec<_>>(),
            first_missed_run(&clock),
        )
    };

    let old = successful_backup("daily", "2026-11-23T03:00:12Z");
    let new = successful_backup("daily-x", "2026-11-26T03:00:12Z");
    // `daily` missed the 24th and the 25th before it was replaced, and `daily-x` the 26th.
    let since = Some(time("2026-11-24T03:00:00Z"));
    assert_eq!(
        summarize(std::slice::from_ref(&old)),
        (
            vec![("daily-x".to_owned(), 1), ("daily".to_owned(), 2)],
            since
        )
    );
    assert_eq!(summarize(&[old, new]), (Vec::new(), None));
}
