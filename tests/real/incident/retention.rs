//! Checks which backups the operator's retention deletes at each stage of an incident, with
//! schedules that really fire.
//!
//! Both storages stay healthy, so a deleted Backup and its data disappear at once.

use std::thread::ScopedJoinHandle;

use serde_json::Value;

use super::backups::OBJECTS;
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
#[derive(Clone, Copy)]
struct RemainingBackups {
    daily_on_a: &'static str,
    daily_on_b: &'static str,
    weekly_on_a: &'static str,
    weekly_on_b: &'static str,
}

impl RemainingBackups {
    fn columns(self) -> [&'static str; 4] {
        [
            self.daily_on_a,
            self.daily_on_b,
            self.weekly_on_a,
            self.weekly_on_b,
        ]
    }
}

const BEFORE: RetentionStep = RetentionStep {
    stage: "before",
    runs: 2,
    remaining: RemainingBackups {
        daily_on_a: "before",
        daily_on_b: "",
        weekly_on_a: "before before",
        weekly_on_b: "",
    },
};
const PROTECT: RetentionStep = RetentionStep {
    stage: "protect",
    runs: 2,
    remaining: RemainingBackups {
        daily_on_a: "before",
        daily_on_b: "protect",
        weekly_on_a: "before before",
        weekly_on_b: "protect protect",
    },
};
const RESUME: RetentionStep = RetentionStep {
    stage: "resume",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: "before",
        daily_on_b: "resume",
        weekly_on_a: "before before",
        weekly_on_b: "protect resume",
    },
};
const FAILBACK: RetentionStep = RetentionStep {
    stage: "failback",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: "failback",
        daily_on_b: "resume",
        weekly_on_a: "before failback",
        weekly_on_b: "protect resume",
    },
};
const CLEANUP: RetentionStep = RetentionStep {
    stage: "cleanup",
    runs: 1,
    remaining: RemainingBackups {
        daily_on_a: "cleanup",
        daily_on_b: "",
        weekly_on_a: "failback cleanup",
        weekly_on_b: "",
    },
};

/// A successful backup that a schedule created.
struct ScheduledBackup {
    stage: &'static str,
    /// The index into [`RemainingBackups::columns`]. Each schedule has two: on A, then on B.
    column: usize,
    backup: Value,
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

    let mut history = Vec::new();
    let generations = stateful_set_generations(&env);
    run_schedules(&env, &mut history, &BEFORE);

    env.merge_and_reconcile(env.open_pull_request(&["--storage", "minio-a", "--to", "minio-b"]));
    run_schedules(&env, &mut history, &PROTECT);
    env.pxc
        .wait_until_deployment_deleted(&format!("{CLUSTER}-pitr"));

    merge_stage("resume");
    // Failback needs a new backup on A. This one is on demand, so retention ignores it.
    env.simulate_good_backup("at-home");
    run_schedules(&env, &mut history, &RESUME);

    merge_stage("failback");
    run_schedules(&env, &mut history, &FAILBACK);

    delete_backups_on_b(&env);
    merge_stage("cleanup");
    run_schedules(&env, &mut history, &CLEANUP);
    assert_eq!(
        stateful_set_generations(&env),
        generations,
        "no stage may restart the database"
    );
}

/// Completes the scheduled backups of a stage, and waits until exactly the expected Backups and
/// objects remain.
fn run_schedules(env: &IncidentEnv<'_>, history: &mut Vec<ScheduledBackup>, step: &RetentionStep) {
    let RetentionStep {
        stage,
        runs,
        remaining,
    } = *step;
    let remaining = remaining.columns();
    let live = env.pxc.wait_until_reconciled();
    let schedules = live["spec"]["backup"]["schedule"].as_array().unwrap();

    for _ in 0..runs {
        // Ignore Backups that started before the previous round.
        let last = history
            .iter()
            .map(|item| creation_time(&item.backup))
            .max()
            .unwrap_or_default()
            .to_owned();
        let complete_next = |schedule_index: usize| {
            let schedule = schedules[schedule_index]["name"].as_str().unwrap();
            let backup = env.pxc.poll_backups(SCHEDULE_TIMEOUT, |items| {
                let new = items.iter().filter(|item| {
                    is_from_schedule(item, schedule) && creation_time(item) > last.as_str()
                });
                new.min_by_key(|item| creation_time(item)).cloned()
            });

            ScheduledBackup {
                stage,
                column: 2 * schedule_index + usize::from(is_on_b(&backup)),
                path: complete_backup(env, &backup),
                backup,
            }
        };

        let both = std::thread::scope(|scope| {
            [0, 1]
                .map(|schedule_index| scope.spawn(move || complete_next(schedule_index)))
                .map(ScopedJoinHandle::join)
        });
        history.extend(both.map(Result::unwrap));
    }

    let settled = wait_until(SCHEDULE_TIMEOUT, || {
        let mut succeeded = env.pxc.backups();
        succeeded.retain(|item| {
            item["status"]["state"] == "Succeeded"
                && item["metadata"].get("deletionTimestamp").is_none()
        });
        let objects = [
            env.storage_a.objects(BUCKET, "")?,
            env.storage_b.objects(BUCKET, "")?,
        ]
        .concat();
        let has_all_objects = |item: &ScheduledBackup| {
            objects
                .iter()
                .filter(|(key, _)| key.starts_with(&item.path))
                .count()
                == OBJECTS.len()
        };

        let has_backup = |item: &ScheduledBackup| {
            succeeded
                .iter()
                .any(|other| object_name(other) == object_name(&item.backup))
        };
        let actual = [
            summarize(history, has_backup),
            summarize(history, has_all_objects),
        ];
        // The Backups and the stored data must both match, with no stray objects.
        let is_expected = actual.iter().all(|row| *row == remaining)
            && objects.len() == succeeded.len() * OBJECTS.len();

        if is_expected {
            Ok(())
        } else {
            Err(format!(
                "{actual:?}, {} objects of {}",
                objects.len(),
                succeeded.len()
            ))
        }
    });

    assert_eq!(settled, Ok(()), "{stage}: {remaining:?}");
}

/// Lists the backups that match `is_left`, in the format of [`RemainingBackups::columns`].
fn summarize(
    history: &[ScheduledBackup],
    is_left: impl Fn(&ScheduledBackup) -> bool,
) -> [String; 4] {
    [0, 1, 2, 3].map(|column| {
        let remaining = history
            .iter()
            .filter(|item| item.column == column && is_left(item));
        remaining
            .map(|item| item.stage)
            .collect::<Vec<_>>()
            .join(" ")
    })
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
