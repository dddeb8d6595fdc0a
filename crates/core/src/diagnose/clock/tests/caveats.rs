//! Tests for the warnings, open questions and assumptions of the risk clock.
//!
//! Most use a `daily` schedule at 03:00, with backups and binlogs on the storage `minio-a`.

use super::*;

#[test]
fn git_alone_gives_due_times_and_caveats_but_no_backups() {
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
    let (warnings, due) = warnings_and_due(&[("daily", "54 9 * * 5")], false);
    assert!(
        warnings[0]
            .starts_with("cron `54 9 * * 5` of `daily`: it crashes the operator when it is due")
            && due[0],
        "{warnings:?}"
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
