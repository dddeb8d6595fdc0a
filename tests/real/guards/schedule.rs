//! Schedules whose backups overwrite each other, get lost, or never run.

use serde_json::{Value, json};

use super::{failed_storage, healthy_storage, schedule};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::{PxcCluster, SCHEDULE_TIMEOUT, is_from_schedule};

/// Selects the failed storage for `leeward plan`.
const STORAGE: [&str; 2] = ["--storage", "minio"];

/// Two schedules that fire in the same minute on one location create two Backups with the same
/// destination.
pub(super) fn same_destination(testbed: &Testbed) {
    let schedules = [
        schedule("daily", "0 0 * * *", "minio"),
        schedule("one", "* * * * *", "second"),
        schedule("other", "*/1 * * * *", "second"),
    ];
    let backup_patch = json!({
        "pitr": {"enabled": false},
        "storages": {"second": healthy_storage("second")},
        "schedule": schedules,
    });
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);
    pxc.assert_plan_warns(
        &json!({}),
        &[&STORAGE[..], &["--to", "minio-b"]].concat(),
        "place-shared",
    );

    // The destination includes the time in seconds. The two runs can fall into different seconds,
    // so wait for any pair.
    pxc.poll_backups(SCHEDULE_TIMEOUT, |backups| {
        let destinations = |schedule: &str| -> Vec<&Value> {
            let scheduled = backups
                .iter()
                .filter(|backup| is_from_schedule(backup, schedule));
            scheduled
                .filter_map(|backup| backup["status"].get("destination"))
                .collect()
        };

        let others = destinations("other");
        destinations("one")
            .into_iter()
            .find(|destination| others.contains(destination))
            .cloned()
    });
}

/// With the same cron expression and storage names that start alike, two Backups get the same name,
/// and one is lost.
pub(super) fn same_backup_name(testbed: &Testbed) {
    let every_minute = "* * * * *";
    let target = "the-second-data-centre";
    let [first, second] = ["a", "b"].map(|name| format!("{target}-{name}"));
    let storages = json!({
        &first: healthy_storage("a"),
        &second: healthy_storage("b"),
        target: healthy_storage("second"),
        "third": failed_storage("third"),
    });
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"pitr": {"enabled": false}, "storages": storages}),
    );

    // leeward refuses a failover that would give these schedules the storages `first` and `second`.
    let schedules = [
        schedule("a", every_minute, "minio"),
        schedule("b", every_minute, "third"),
    ];
    let in_git = json!({"schedule": schedules, "storages": {&first: null, &second: null}});
    pxc.assert_plan_refuses(
        &in_git,
        &[&STORAGE[..], &["--to", target]].concat(),
        "backup-name-shared",
    );

    // Apply that failover by hand.
    let bad_settings = [
        schedule("a-inc", every_minute, &first),
        schedule("b-inc", every_minute, &second),
    ];
    pxc.patch_backup_spec(&json!({"schedule": bad_settings}));
    pxc.wait_for_log(&[
        "failed to create backup",
        "already exists",
        &pxc.log_marker(),
    ]);
}

/// A schedule whose name is too long for a label is accepted, but never creates a Backup.
pub(super) fn name_too_long(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({"pitr": {"enabled": false}}));
    // A label value has at most 63 characters, and the operator adds a prefix of 6.
    let fits = "a".repeat(57);
    let long = "b".repeat(58);
    let in_git = json!({"schedule": [schedule(&long, "* * * * *", "minio")]});
    pxc.assert_plan_refuses(
        &in_git,
        &[&STORAGE[..], &["--to", "minio-b"]].concat(),
        "schedule-name-long",
    );
    pxc.patch_backup_spec(&json!({
        "schedule": [
            schedule(&fits, "* * * * *", "minio"),
            schedule(&long, "* * * * *", "minio-binlogs"),
        ],
    }));
    pxc.wait_until_reconciled();
    pxc.wait_for_scheduled_backup(&fits, "minio");
    pxc.wait_for_log(&[
        "failed to create backup",
        "must be no more than 63",
        &pxc.log_marker(),
    ]);
    let backups = pxc.backups();

    assert!(
        backups.iter().all(|backup| is_from_schedule(backup, &fits)),
        "{}",
        json!(backups)
    );
}

/// With `@every`, the reconciler panics before it registers the next schedule. The cluster still
/// reports `ready` and the latest `observedGeneration`.
pub(super) fn every_syntax(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({"pitr": {"enabled": false}}));
    let bad_settings = json!({
        "schedule": [
            schedule("every", "@every 1m", "minio"),
            schedule("next", "* * * * *", "minio"),
        ],
    });
    pxc.assert_plan_warns(
        &bad_settings,
        &[&STORAGE[..], &["--to", "minio-b"]].concat(),
        "cron-hazard",
    );

    pxc.patch_backup_spec(&bad_settings);
    pxc.wait_for_log(&[
        "Observed a panic",
        "cron.ConstantDelaySchedule",
        &pxc.log_marker(),
    ]);
    pxc.wait_until_reconciled();

    let log = pxc.operator.read_log_from(&mut 0).unwrap();
    let mut registered = log
        .lines()
        .filter(|line| line.contains("updating backup job") && line.contains(&pxc.log_marker()));
    assert!(
        !registered.any(|line| line.contains("-next\"")),
        "the schedule `next` was registered"
    );
}
