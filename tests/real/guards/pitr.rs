//! Bad settings for point-in-time recovery. Several of them stop all backups, even those to healthy
//! storages.
//!
//! The binlog collector is the pod that uploads binlogs. Each case asserts the finding of
//! `leeward plan`, and then shows the failure on a live cluster.
//!
//! `assert_plan_refuses` and `assert_plan_warns` take a patch for `spec.backup` in Git, the flags
//! of `leeward plan`, and the id of the expected finding.

use serde_json::json;

use super::{FAILOVER, healthy_storage, schedule};
use crate::testbed::Testbed;
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::pxc_cluster::{PxcCluster, object_name};

/// A binlog storage that does not exist puts the cluster into state `error`.
pub(super) fn missing_storage(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({}));
    let bad_settings = json!({"pitr": {"storageName": "gone"}});
    pxc.assert_plan_refuses(&bad_settings, &FAILOVER, "storage-dangling");

    pxc.patch_backup_spec(&bad_settings);
    assert_cluster_error(&pxc, "validate cr: pitr storage gone doesn't exist");
}

/// A filesystem storage for binlogs blocks all backups until point-in-time recovery is disabled.
pub(super) fn filesystem_storage(testbed: &Testbed) {
    let claim =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}});
    let nas = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"storages": {"nas": nas, "second": healthy_storage("second")}}),
    );
    let bad_settings = json!({"pitr": {"storageName": "nas"}});
    pxc.assert_plan_refuses(&bad_settings, &FAILOVER, "pitr-filesystem");

    pxc.patch_backup_spec(&bad_settings);
    assert_cluster_error(&pxc, "nas storage has unsupported type filesystem");
    assert_backups_blocked(&pxc);

    // The blocked Backup starts once point-in-time recovery is off.
    pxc.patch_backup_spec(&json!({"pitr": {"enabled": false}}));
    pxc.operator
        .wait_for_backup_pod(&pxc.namespace, "one")
        .unwrap();
}

/// A failed binlog bucket blocks all backups. The test simulates the collector's crash loop.
pub(super) fn failed_bucket(testbed: &Testbed) {
    let backup_patch = json!({
        "storages": {"second": healthy_storage("second")},
        "schedule": [
            schedule("often", "* * * * *", "second"),
            schedule("daily", "0 0 * * *", "minio"),
        ],
    });
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);
    pxc.assert_plan_refuses(
        &json!({}),
        &[&FAILOVER[..], &["--only-storage"]].concat(),
        "pitr-left-behind",
    );

    pxc.create_backup("good", "minio");
    pxc.complete_backup("good");
    let collector = pxc.operator.wait_for_collector(&pxc.namespace).unwrap();
    pxc.operator.crash_collector(&collector).unwrap();
    assert_cluster_error(&pxc, "exec binlog collector pod");
    assert_backups_blocked(&pxc);
    pxc.wait_for_log(&["Scheduled backup is not created", &pxc.log_marker()]);

    pxc.patch_backup_spec(&json!({"pitr": {"enabled": false}}));
    pxc.wait_until_reconciled();
    pxc.wait_until_deployment_deleted("db-pitr");
    pxc.operator
        .wait_for_backup_pod(&pxc.namespace, "one")
        .unwrap();
}

/// The operator records a binlog gap on the storage of the newest backup, and fails if that is a
/// volume. The test simulates the gap.
pub(super) fn backups_on_volume(testbed: &Testbed) {
    let claim =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}});
    let nas = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    let storages = json!({
        "nas": nas,
        "second": healthy_storage("second"),
        "second-binlogs": healthy_storage("second/binlogs"),
    });
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"storages": storages, "pitr": {"storageName": "second-binlogs"}}),
    );
    let schedules = [
        schedule("daily", "0 0 * * *", "minio"),
        schedule("weekly", "0 0 * * 0", "nas"),
    ];
    pxc.assert_plan_warns(
        &json!({"schedule": schedules}),
        &FAILOVER,
        "filesystem-beside-pitr",
    );

    pxc.create_backup("on-a-volume", "nas");
    pxc.complete_backup("on-a-volume");
    let collector = pxc.operator.wait_for_collector(&pxc.namespace).unwrap();
    pxc.operator.report_binlog_gap(&collector).unwrap();
    assert_cluster_error(&pxc, "unknown storage type");
    assert_backups_blocked(&pxc);
}

/// If the collector's resources omit memory, the reconciler panics and creates no collector. The
/// cluster stays `ready`.
pub(super) fn missing_memory_request(testbed: &Testbed) {
    let backup_patch =
        json!({"pitr": {"enabled": false}, "storages": {"second": healthy_storage("second")}});
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);
    let bad_settings = json!({
        "pitr": {"enabled": true, "storageName": "second", "resources": {"requests": {"cpu": "1"}}},
    });
    pxc.assert_plan_warns(&bad_settings, &FAILOVER, "pitr-resources");

    pxc.patch_backup_spec(&bad_settings);
    pxc.wait_for_log(&[
        "Observed a panic",
        "nil pointer dereference",
        &pxc.log_marker(),
    ]);
    pxc.wait_until_reconciled();
    pxc.wait_until_deployment_deleted("db-pitr");
}

/// The collector ignores `s3.prefix` and writes to the root of the bucket.
pub(super) fn ignored_prefix(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"storages": {"minio-binlogs": {"s3": {"bucket": "backups", "prefix": "deep"}}}}),
    );
    pxc.assert_plan_warns(&json!({}), &FAILOVER, "pitr-prefix-ignored");

    let collector = pxc.operator.wait_for_collector(&pxc.namespace).unwrap();
    let variables = collector["spec"]["containers"][0]["env"]
        .as_array()
        .unwrap();
    let bucket = variables
        .iter()
        .find(|variable| variable["name"] == "S3_BUCKET_URL")
        .unwrap();
    assert_eq!(bucket["value"], "backups");
}

/// Waits until the cluster is in state `error`, and asserts a part of its message.
fn assert_cluster_error(pxc: &PxcCluster<'_>, message: &str) {
    let cluster = pxc.wait_for_state("error");
    assert!(
        cluster["status"]["message"].to_string().contains(message),
        "{message}: {}",
        cluster["status"]
    );
}

/// Creates the Backup `one` on a healthy storage, and asserts that it does not start.
fn assert_backups_blocked(pxc: &PxcCluster<'_>) {
    pxc.create_backup("one", "second");
    pxc.wait_for_log(&[
        "Cluster is not ready for backup",
        "\"name\":\"one\"",
        &pxc.log_marker(),
    ]);
    let backup = pxc.poll_backups(START_TIMEOUT, |backups| {
        backups
            .iter()
            .find(|backup| object_name(backup) == "one")
            .cloned()
    });

    assert_eq!(backup["status"].get("state"), None, "{backup}");
}
