//! Schedules whose backups overwrite each other, get lost, or never run.
//!
//! `assert_plan_refuses` and `assert_plan_warns` take a patch for `spec.backup` in Git, the flags
//! of `leeward plan`, and the id of the expected finding.

use serde_json::{Value, json};

use super::{FAILOVER, failed_storage, healthy_storage, schedule};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::{PxcCluster, SCHEDULE_TIMEOUT, is_from_schedule};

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
    pxc.assert_plan_warns(&json!({}), &FAILOVER, "place-shared");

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
    let [storage_of_a, storage_of_b] = ["a", "b"].map(|name| format!("{target}-{name}"));
    let storages = json!({
        &storage_of_a: healthy_storage("a"),
        &storage_of_b: healthy_storage("b"),
        target: healthy_storage("second"),
        "third": failed_storage("third"),
    });
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"pitr": {"enabled": false}, "storages": storages}),
    );

    // leeward refuses this failover, because it would create the two storages above. They are not
    // in Git yet.
    let schedules = [
        schedule("a", every_minute, "minio"),
        schedule("b", every_minute, "third"),
    ];
    let in_git =
        json!({"schedule": schedules, "storages": {&storage_of_a: null, &storage_of_b: null}});
    pxc.assert_plan_refuses(
        &in_git,
        &["--storage", "minio", "--to", target],
        "backup-name-shared",
    );

    // Apply that failover by hand.
    let bad_settings = [
        schedule("a-inc", every_minute, &storage_of_a),
        schedule("b-inc", every_minute, &storage_of_b),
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
    let longest_valid_name = "a".repeat(57);
    let too_long_name = "b".repeat(58);
    let in_git = json!({"schedule": [schedule(&too_long_name, "* * * * *", "minio")]});
    pxc.assert_plan_refuses(&in_git, &FAILOVER, "schedule-name-long");
    pxc.patch_backup_spec(&json!({
        "schedule": [
            schedule(&longest_valid_name, "* * * * *", "minio"),
            schedule(&too_long_name, "* * * * *", "minio-binlogs"),
        ],
    }));
    pxc.wait_until_reconciled();
    pxc.wait_for_scheduled_backup(&longest_valid_name, "minio");
    pxc.wait_for_log(&[
        "failed to create backup",
        "must be no more than 63",
        &pxc.log_marker(),
    ]);
    let backups = pxc.backups();

    assert!(
        backups
            .iter()
            .all(|backup| is_from_schedule(backup, &longest_valid_name)),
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
    pxc.assert_plan_warns(&bad_settings, &FAILOVER, "cron-hazard");

    pxc.patch_backup_spec(&bad_settings);
    pxc.wait_for_log(&[
        "Observed a panic",
        "cron.ConstantDelaySchedule",
        &pxc.log_marker(),
    ]);
    pxc.wait_until_reconciled();

    let mut offset = 0;
    let log = pxc.operator.read_log_from(&mut offset).unwrap();
    let mut registrations = log
        .lines()
        .filter(|line| line.contains("updating backup job") && line.contains(&pxc.log_marker()));
    assert!(
        !registrations.any(|line| line.contains("-next\"")),
        "the schedule `next` was registered"
    );
}
