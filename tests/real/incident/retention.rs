//! Checks which backups the operator's retention deletes at each stage of an incident, with
//! schedules that really fire.
//!
//! Both storages stay healthy, so a deleted Backup and its data disappear at once.

use std::thread::ScopedJoinHandle;

use serde_json::Value;

use super::backups::OBJECTS_PER_BACKUP;
use super::environment::{BUCKET, IncidentEnv, ScheduleSpec};
use crate::testbed::Testbed;
use crate::testbed::operator::{CLUSTER, START_TIMEOUT};
use crate::testbed::pxc_cluster::{SCHEDULE_TIMEOUT, is_from_schedule, object_name};
use crate::testbed::s3_server::S3Options;
use crate::testbed::wait::wait_until;

/// Both fire every minute. `daily` retains one successful backup, and `weekly` two.
const SCHEDULES: [ScheduleSpec; 2] = [("daily", "* * * * *", 1), ("weekly", "*/1 * * * *", 2)];

struct RetentionStep {
    stage: &'static str,
    /// How often both schedules fire in this stage.
    runs: usize,
    remaining: RemainingBackups,
}

/// The backups that remain of each schedule on the original storage A and the new storage B.
/// Each backup is written as the stage in which it was created.
#[derive(Debug, Clone, Copy)]
struct RemainingBackups {
    daily_on_a: &'static [&'static str],
    daily_on_b: &'static [&'static str],
    weekly_on_a: &'static [&'static str],
    weekly_on_b: &'static [&'static str],
}

impl RemainingBackups {
    fn matches(self, backups: &[&ScheduledBackup]) -> bool {
        let (on_b, on_a): (Vec<&ScheduledBackup>, Vec<&ScheduledBackup>) =
            backups.iter().partition(|backup| is_on_b(&backup.object));
        let stages = |backups: &[&ScheduledBackup], schedule: &str| -> Vec<&str> {
            let of_schedule = backups.iter().filter(|backup| backup.schedule == schedule);
            of_schedule.map(|backup| backup.stage).collect()
        };

        stages(&on_a, "daily") == self.daily_on_a
            && stages(&on_b, "daily") == self.daily_on_b
            && stages(&on_a, "weekly") == self.weekly_on_a
            && stages(&on_b, "weekly") == self.weekly_on_b
    }
}

const BEFORE: RetentionStep = RetentionStep {
    stage: "before",
    runs: 2,
    remaining: RemainingBackups {
        daily_on_a: &["before"],
        daily_on_b: &[],
        weekly_on_a: &["before", "before"],
        weekly_on_b: &[],
    },
};
const PROTECT: RetentionStep = RetentionStep {
    stage: "protect",
    runs: 2,
    remaining: RemainingBackups {
        daily_on_a: &["before"],
        daily_on_b: &["protect"],
        weekly_on_a: &["before", "before"],
        weekly_on_b: &["protect", "protect"],
    },
};
const RESUME: RetentionStep = RetentionStep {
    stage: "resume",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: &["before"],
        daily_on_b: &["resume"],
        weekly_on_a: &["before", "before"],
        weekly_on_b: &["protect", "resume"],
    },
};
const FAILBACK: RetentionStep = RetentionStep {
    stage: "failback",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: &["failback"],
        daily_on_b: &["resume"],
        weekly_on_a: &["before", "failback"],
        weekly_on_b: &["protect", "resume"],
    },
};
const CLEANUP: RetentionStep = RetentionStep {
    stage: "cleanup",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: &["cleanup"],
        daily_on_b: &[],
        weekly_on_a: &["failback", "cleanup"],
        weekly_on_b: &[],
    },
};

/// A successful backup that a schedule created.
struct ScheduledBackup {
    stage: &'static str,
    /// The schedule's name in [`SCHEDULES`]. A failover renames the live schedule.
    schedule: &'static str,
    /// The Backup object.
    object: Value,
    /// The key prefix of its objects.
    path: String,
}

pub(crate) fn retention_deletes_only_expired_backups_at_every_stage(testbed: &Testbed) {
    let env = IncidentEnv::start(
        testbed,
        ["pruned-a", "pruned-b"],
        S3Options::default(),
        &SCHEDULES,
    );
    let kubeconfig = env
        .pxc
        .operator
        .kubernetes
        .kubeconfig()
        .display()
        .to_string();

    let merge_stage = |stage: &str| {
        env.merge_and_reconcile(env.open_pull_request(&[
            "--stage",
            stage,
            "--kubeconfig",
            &kubeconfig,
        ]));
    };

    let mut completed = Vec::new();
    let generations = stateful_set_generations(&env);
    run_schedules(&env, &mut completed, &BEFORE);

    // Stage `protect` moves the schedules to B and turns off the binlog collector.
    env.merge_and_reconcile(env.open_pull_request(&["--storage", "minio-a", "--to", "minio-b"]));
    run_schedules(&env, &mut completed, &PROTECT);
    env.pxc
        .wait_until_deployment_deleted(&format!("{CLUSTER}-pitr"));

    merge_stage("resume");
    // Failback needs a new backup on A. This one is on demand, so retention ignores it.
    env.simulate_good_backup("at-home");
    run_schedules(&env, &mut completed, &RESUME);

    merge_stage("failback");
    run_schedules(&env, &mut completed, &FAILBACK);

    delete_backups_on_b(&env);
    merge_stage("cleanup");
    run_schedules(&env, &mut completed, &CLEANUP);
    assert_eq!(
        stateful_set_generations(&env),
        generations,
        "no stage may restart the database"
    );
}

/// Completes the scheduled backups of a stage, and waits until exactly the expected Backups and
/// objects remain.
fn run_schedules(
    env: &IncidentEnv<'_>,
    completed: &mut Vec<ScheduledBackup>,
    step: &RetentionStep,
) {
    let live = env.pxc.wait_until_reconciled();
    let live_schedules = live["spec"]["backup"]["schedule"].as_array().unwrap();

    for _ in 0..step.runs {
        // Only Backups that are newer than all completed ones belong to this run.
        let previous_run_time = completed
            .iter()
            .map(|backup| creation_time(&backup.object))
            .max()
            .unwrap_or_default()
            .to_owned();
        let complete_next = |schedule_index: usize| {
            let (schedule, _, _) = SCHEDULES[schedule_index];
            let live_name = live_schedules[schedule_index]["name"].as_str().unwrap();
            let object = env.pxc.poll_backups(SCHEDULE_TIMEOUT, |items| {
                let new = items.iter().filter(|item| {
                    is_from_schedule(item, live_name)
                        && creation_time(item) > previous_run_time.as_str()
                });
                new.min_by_key(|item| creation_time(item)).cloned()
            });

            ScheduledBackup {
                stage: step.stage,
                schedule,
                path: complete_backup(env, &object),
                object,
            }
        };

        // Both schedules fire in the same minute, so complete their backups in parallel.
        let new_backups = std::thread::scope(|scope| {
            [0, 1]
                .map(|schedule_index| scope.spawn(move || complete_next(schedule_index)))
                .map(ScopedJoinHandle::join)
        });
        completed.extend(new_backups.map(Result::unwrap));
    }

    let settled = wait_until(SCHEDULE_TIMEOUT, || {
        check_remaining(env, completed, step.remaining)
    });
    assert_eq!(settled, Ok(()), "{}: {:?}", step.stage, step.remaining);
}

/// Checks that the Backups and the stored data both match `expected`, with no stray objects.
fn check_remaining(
    env: &IncidentEnv<'_>,
    completed: &[ScheduledBackup],
    expected: RemainingBackups,
) -> Result<(), String> {
    let mut live_backups = env.pxc.backups();
    live_backups.retain(|item| {
        item["status"]["state"] == "Succeeded"
            && item["metadata"].get("deletionTimestamp").is_none()
    });
    let stored_objects = [
        env.storage_a.objects(BUCKET, "")?,
        env.storage_b.objects(BUCKET, "")?,
    ]
    .concat();

    let is_live = |backup: &&ScheduledBackup| {
        live_backups
            .iter()
            .any(|live| object_name(live) == object_name(&backup.object))
    };
    let has_all_data = |backup: &&ScheduledBackup| {
        let own_objects = stored_objects
            .iter()
            .filter(|(key, _)| key.starts_with(&backup.path));
        own_objects.count() == OBJECTS_PER_BACKUP
    };
    let still_live: Vec<_> = completed.iter().filter(is_live).collect();
    let still_stored: Vec<_> = completed.iter().filter(has_all_data).collect();

    if expected.matches(&still_live)
        && expected.matches(&still_stored)
        && stored_objects.len() == live_backups.len() * OBJECTS_PER_BACKUP
    {
        return Ok(());
    }
    Err(format!(
        "live: {:?}, stored: {:?}, {} objects for {} Backups",
        describe(&still_live),
        describe(&still_stored),
        stored_objects.len(),
        live_backups.len()
    ))
}

fn describe(backups: &[&ScheduledBackup]) -> Vec<String> {
    backups
        .iter()
        .map(|backup| format!("{} from {}", object_name(&backup.object), backup.stage))
        .collect()
}

/// Simulates a Backup's success and returns the key prefix of its objects.
fn complete_backup(env: &IncidentEnv<'_>, backup: &Value) -> String {
    let destination = env.upload_backup(
        if is_on_b(backup) {
            &env.storage_b
        } else {
            &env.storage_a
        },
        object_name(backup),
    );

    env.pxc.complete_backup(object_name(backup));
    destination
        .strip_prefix(&format!("s3://{BUCKET}/"))
        .unwrap()
        .to_owned()
}

/// Deletes all Backups on B, as a user does before `cleanup`. Running ones are completed first.
fn delete_backups_on_b(env: &IncidentEnv<'_>) {
    let on_b: Vec<Value> = env.pxc.backups().into_iter().filter(is_on_b).collect();
    for backup in on_b
        .iter()
        .filter(|item| item["status"]["state"] != "Succeeded")
    {
        complete_backup(env, backup);
    }

    let delete = [
        "delete",
        "-n",
        &env.pxc.namespace,
        "pxc-backup",
        "--timeout=120s",
    ];
    let names: Vec<&str> = on_b.iter().map(object_name).collect();

    env.pxc
        .operator
        .kubernetes
        .kubectl(&[&delete[..], &names].concat())
        .unwrap();
}

/// Returns the creation time, in a format that sorts chronologically.
fn creation_time(backup: &Value) -> &str {
    backup["metadata"]["creationTimestamp"].as_str().unwrap()
}

fn is_on_b(backup: &Value) -> bool {
    backup["spec"]["storageName"]
        .as_str()
        .unwrap()
        .starts_with("minio-b")
}

/// Returns the generation of each `StatefulSet`, once the controller has seen it.
fn stateful_set_generations(env: &IncidentEnv<'_>) -> Vec<(String, Value)> {
    let observed = wait_until(START_TIMEOUT, || {
        let items = env.pxc.list("/apis/apps/v1", "statefulsets")?;
        let is_seen = items
            .iter()
            .all(|set| set["status"]["observedGeneration"] == set["metadata"]["generation"]);
        if is_seen {
            Ok(items)
        } else {
            Err(format!("{items:?}"))
        }
    });

    observed
        .unwrap()
        .iter()
        .map(|set| {
            (
                object_name(set).to_owned(),
                set["metadata"]["generation"].clone(),
            )
        })
        .collect()
}
