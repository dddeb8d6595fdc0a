//! Property tests for the risk clock (missed runs, data at risk and deadlines), with random
//! schedules and Backup histories.

use std::collections::BTreeSet;

use proptest::prelude::*;
use serde_json::json;

use super::tests::{
    PITR_OFF, PITR_ON, backup_spec, backup_with_status, first_missed_run, live_facts,
    successful_backup, time,
};
use super::*;
use crate::model::cron::Cron;
use crate::model::observed::BackupObject;

/// How long after its due time a run may take to create its Backup.
const GRACE: SignedDuration = SignedDuration::from_mins(2);
/// Frequent and rare schedules, some in time zones with daylight saving time.
const CRONS: [&str; 9] = [
    "* * * * *",
    "*/7 * * * *",
    "0 * * * *",
    "30 2 * * *",
    "CRON_TZ=Europe/Berlin 30 2 * * *",
    "CRON_TZ=Australia/Lord_Howe */20 1-2 * * *",
    "TZ=America/Sao_Paulo 0 0 * * *",
    "15 */3 * * 6",
    "0 0 31 2 *",
];
/// Start times shortly before a daylight saving change in one of those zones.
const STARTS: [&str; 3] = [
    "2026-10-24T12:00:00Z",
    "2026-04-04T06:00:00Z",
    "2018-11-03T20:00:00Z",
];

/// Returns a time some minutes and seconds after the start.
fn time_after(start: &str, minutes: i64, seconds: i64) -> String {
    time(start)
        .checked_add(SignedDuration::from_secs(minutes * 60 + seconds))
        .unwrap()
        .to_string()
}

/// A generated backup run. Its time is an offset from the start of the test period.
#[derive(Debug, Clone)]
struct ScheduledRun {
    minute: i64,
    second: i64,
    outcome: RunOutcome,
}

#[derive(Debug, Clone, Copy)]
enum RunOutcome {
    Succeeded,
    Failed,
    Running,
    OtherScheduleSucceeded,
}

fn backup_objects(start: &str, runs: &[ScheduledRun]) -> Vec<BackupObject> {
    let to_object = |run: &ScheduledRun| {
        let created = time_after(start, run.minute, run.second);
        match run.outcome {
            RunOutcome::Succeeded => successful_backup("daily", &created),
            RunOutcome::Failed => {
                backup_with_status("daily", &created, &json!({"state": "Failed"}))
            }
            RunOutcome::Running => {
                backup_with_status("daily", &created, &json!({"state": "Running"}))
            }
            RunOutcome::OtherScheduleSucceeded => backup_with_status(
                "other",
                &created,
                &json!({"state": "Succeeded", "completed": created}),
            ),
        }
    };

    runs.iter().map(to_object).collect()
}

/// Counts the due runs without a Backup by checking every minute since the last success, or since
/// the first Backup.
fn count_missed_by_brute_force(
    cron: &Cron,
    backups: &[BackupObject],
    now: Timestamp,
) -> Option<usize> {
    let mut daily: Vec<&BackupObject> = backups
        .iter()
        .filter(|backup| backup.schedule.as_deref() == Some("daily"))
        .collect();
    daily.sort_by_key(|backup| backup.meta.created_at);
    let created = |backup: &&BackupObject| backup.meta.created_at.unwrap();
    let successful = daily
        .iter()
        .filter(|backup| backup.state == crate::model::observed::BackupState::Succeeded);
    let first = daily.first().map(|backup| created(backup) - GRACE);
    let since = successful.map(created).max().or(first)?;

    // Start a little earlier, so that `due` covers the whole minute that contains `since`.
    let start = since - SignedDuration::from_mins(3);
    let due: BTreeSet<Timestamp> = cron
        .runs_after(start)
        .take_while(|run| *run <= now)
        .collect();
    let mut minute = Timestamp::from_second(since.as_second() / 60 * 60).unwrap();
    let mut missed = 0;

    while minute + GRACE <= now {
        // A run's Backup must appear within the grace period, and before the next run is due.
        let next = minute + SignedDuration::from_mins(1);
        let end = if due.contains(&next) {
            next
        } else {
            minute + GRACE
        };
        let has_backup = daily
            .iter()
            .map(created)
            .any(|time| time > since && time >= minute && time < end);
        if minute > since && due.contains(&minute) && !has_backup {
            missed += 1;
        }

        minute = next;
    }

    Some(missed)
}

fn runs() -> impl Strategy<Value = Vec<ScheduledRun>> {
    let outcomes = vec![
        RunOutcome::Succeeded,
        RunOutcome::Failed,
        RunOutcome::Running,
        RunOutcome::OtherScheduleSucceeded,
    ];
    let run = (0_i64..1500, 0_i64..60, proptest::sample::select(outcomes)).prop_map(
        |(minute, second, outcome)| ScheduledRun {
            minute,
            second,
            outcome,
        },
    );

    proptest::collection::vec(run, 0..12)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn missed_runs_match_a_brute_force_count(
        cron in proptest::sample::select(&CRONS[..]),
        start in proptest::sample::select(&STARTS[..]),
        runs in runs(),
        minutes in 0_i64..2000,
    ) {
        // Backups at random times would suggest a time zone of the operator.
        let zoned = if cron.contains("TZ=") { cron.to_owned() } else { format!("TZ=UTC {cron}") };
        let spec = backup_spec(&[("daily", &zoned)], PITR_OFF);
        let backups = backup_objects(start, &runs);
        let now = time_after(start, minutes, 30);

        let clock = compute(&live_facts(&now, &spec, &backups));
        let missed = clock.schedules[0]
            .missed_runs
            .as_ref()
            .map(|missed| missed.skipped_count as usize);
        prop_assert_eq!(
            missed,
            count_missed_by_brute_force(&Cron::parse(cron).unwrap(), &backups, time(&now))
        );
    }

    #[test]
    fn missed_runs_and_risk_never_decrease_over_time(
        cron in proptest::sample::select(&CRONS[..]),
        runs in runs(),
        minutes in 0_i64..2000,
        more in 0_i64..2000,
    ) {
        let runs: Vec<_> = runs
            .into_iter()
            .filter(|run| run.minute <= minutes)
            .collect();
        let spec = backup_spec(&[("daily", cron)], PITR_ON);
        let backups = backup_objects(STARTS[0], &runs);
        let clock_at = |minutes| {
            compute(&live_facts(
                &time_after(STARTS[0], minutes, 0),
                &spec,
                &backups,
            ))
        };
        let earlier = clock_at(minutes);
        let later = clock_at(minutes + more);

        let missed = |clock: &RiskClock| {
            clock
                .missed_runs()
                .map(|(_, missed)| missed.count())
                .sum::<u32>()
        };
        prop_assert!(missed(&earlier) <= missed(&later));
        prop_assert!(earlier.at_risk_seconds <= later.at_risk_seconds);
        prop_assert!(
            earlier.schedules[0].next_run_at <= later.schedules[0].next_run_at
                || later.schedules[0].next_run_at.is_none()
        );
        if missed(&earlier) > 0 {
            prop_assert_eq!(first_missed_run(&earlier), first_missed_run(&later));
        }
        prop_assert_eq!(&earlier.newest_backup, &later.newest_backup);
        prop_assert_eq!(&earlier.restore_point, &later.restore_point);
        prop_assert_eq!(earlier.binlogs, later.binlogs);
        let deadline = |clock: &RiskClock| clock.act_before.map(|deadline| deadline.at);
        prop_assert_eq!(deadline(&earlier), deadline(&later));
    }

    #[test]
    fn the_order_of_backups_does_not_matter(runs in runs(), seed in any::<prop::sample::Index>()) {
        let spec = backup_spec(&[("daily", "*/7 * * * *")], PITR_ON);
        let mut backups = backup_objects(STARTS[0], &runs);
        let now = time_after(STARTS[0], 1600, 0);
        let before = compute(&live_facts(&now, &spec, &backups.clone()));

        let offset = if backups.is_empty() {
            0
        } else {
            seed.index(backups.len())
        };
        backups.rotate_left(offset);
        prop_assert_eq!(&compute(&live_facts(&now, &spec, &backups)), &before);
        backups.reverse();
        prop_assert_eq!(&compute(&live_facts(&now, &spec, &backups)), &before);
    }
}
