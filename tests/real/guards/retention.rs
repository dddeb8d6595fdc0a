//! The operator's retention counts backups by schedule name, regardless of their storage.
//! This is why leeward renames a schedule when it fails it over.
//!
//! `assert_plan_refuses` and `assert_plan_warns` take a patch for `spec.backup` in Git, the flags
//! of `leeward plan`, and the id of the expected finding.

use serde_json::{Value, json};

use super::{FAILOVER, failed_storage, healthy_storage, schedule};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::{PxcCluster, SCHEDULE_TIMEOUT, is_from_schedule, object_name};

/// Moves two schedules to new storages. The one that keeps its name deletes its last good backup on
/// the old storage.
pub(super) fn same_name(testbed: &Testbed) {
    let every_minute = "* * * * *";
    // Disable the binlog collector, so that only retention has an effect.
    let backup_patch = json!({
        "pitr": {"enabled": false},
        "schedule": [
            schedule("same", every_minute, "minio"),
            schedule("renamed", every_minute, "third"),
        ],
        "storages": {
            "third": failed_storage("third"),
            "one": healthy_storage("elsewhere/same"),
            "other": healthy_storage("elsewhere/renamed"),
        },
    });
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);

    let plan = pxc.assert_plan_warns(&json!({}), &FAILOVER, "retention-frozen");
    let changes = plan.report["clusters"][0]["changes"].as_array().unwrap();
    let moves: Vec<&Value> = changes
        .iter()
        .filter(|change| change["kind"] == "move-schedule")
        .collect();

    // leeward's own plan renames both schedules.
    assert!(
        moves.len() == 2 && moves.iter().all(|change| change["now"] != change["was"]),
        "{moves:?}"
    );

    let [backup_of_same, backup_of_renamed] =
        [("same", "minio"), ("renamed", "third")].map(|(schedule, storage)| {
            let backup = pxc.wait_for_scheduled_backup(schedule, storage);
            object_name(&pxc.complete_backup(object_name(&backup))).to_owned()
        });

    // Move both by hand, and give only `renamed` a new name. Each schedule retains one backup.
    pxc.patch_backup_spec(&json!({
        "schedule": [
            schedule("same", every_minute, "one"),
            schedule("renamed-2", every_minute, "other"),
        ],
    }));
    pxc.wait_until_reconciled();
    for (schedule, storage) in [("same", "one"), ("renamed-2", "other")] {
        pxc.complete_backup(object_name(
            &pxc.wait_for_scheduled_backup(schedule, storage),
        ));
    }

    let is_old_backup_deleted = |backups: &[Value]| {
        backups
            .iter()
            .any(|backup| object_name(backup) == backup_of_same && is_terminating(backup))
            .then_some(())
    };
    pxc.poll_backups(SCHEDULE_TIMEOUT, is_old_backup_deleted);

    // That deletion completes once the old storage is back. The renamed schedule keeps its old
    // backup.
    let backups = pxc.backups();
    let survivor = backups
        .iter()
        .find(|backup| object_name(backup) == backup_of_renamed)
        .unwrap();
    assert!(
        is_from_schedule(survivor, "renamed") && !is_terminating(survivor),
        "{survivor}"
    );
}

fn is_terminating(object: &Value) -> bool {
    object["metadata"].get("deletionTimestamp").is_some()
}
