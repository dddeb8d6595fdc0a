//! Storages that are missing, misconfigured, or removed while a Backup uses them.
//!
//! `assert_plan_refuses` and `assert_plan_warns` take a patch for `spec.backup` in Git, the flags
//! of `leeward plan`, and the id of the expected finding.

use serde_json::{Value, json};

use super::{FAILOVER, healthy_storage, schedule};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::wait::wait_until;

/// A schedule on a missing storage invalidates the whole cluster, and permanently fails every
/// unfinished Backup.
pub(super) fn missing_storage(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({}));
    let bad_settings = json!({"schedule": [schedule("daily", "0 0 * * *", "gone")]});
    pxc.assert_plan_refuses(&bad_settings, &FAILOVER, "storage-dangling");

    pxc.create_backup("running", "minio");
    let pod = pxc
        .operator
        .wait_for_backup_pod(&pxc.namespace, "running")
        .unwrap();
    pxc.operator
        .wait_for_backup(&pxc.namespace, "running", "Running")
        .unwrap();

    pxc.patch_backup_spec(&bad_settings);
    let cluster = pxc.wait_for_state("error");
    let message = "validate cr: storage gone doesn't exist";
    assert_eq!(
        cluster["status"]["message"],
        json!([format!("Error: {message}")])
    );
    assert_ne!(
        cluster["status"]["observedGeneration"],
        cluster["metadata"]["generation"]
    );

    let failed_backup = pxc
        .operator
        .wait_for_backup(&pxc.namespace, "running", "Failed")
        .unwrap();
    assert_eq!(
        failed_backup["status"]["error"],
        json!(format!("wrong PXC options: {message}"))
    );

    pxc.patch_backup_spec(&json!({"schedule": [schedule("daily", "0 0 * * *", "minio")]}));
    pxc.wait_until_reconciled();
    // The Job keeps running, but its Backup stays failed, so retention never counts or deletes its
    // data.
    assert_eq!(pod_phase(&pxc, object_name(&pod)), json!("Running"));
    pxc.operator
        .wait_for_backup(&pxc.namespace, "running", "Failed")
        .unwrap();

    pxc.create_backup("late", "gone");
    let late_backup = pxc
        .operator
        .wait_for_backup(&pxc.namespace, "late", "Failed")
        .unwrap();
    assert_eq!(
        late_backup["status"]["error"],
        json!("storage gone doesn't exist")
    );
}

/// Removing the storage of a running Backup fails it. With `allowParallel: false`, it then blocks
/// all other Backups.
pub(super) fn removed_during_backup(testbed: &Testbed) {
    let backup_patch =
        json!({"allowParallel": false, "storages": {"second": healthy_storage("second")}});
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);
    pxc.assert_plan_warns(&json!({}), &FAILOVER, "backup-lease");

    pxc.create_backup("one", "second");
    let pod = pxc
        .operator
        .wait_for_backup_pod(&pxc.namespace, "one")
        .unwrap();
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Running")
        .unwrap();
    pxc.patch_backup_spec(&json!({"storages": {"second": null}}));
    let failed_backup = pxc
        .operator
        .wait_for_backup(&pxc.namespace, "one", "Failed")
        .unwrap();

    assert_eq!(
        failed_backup["status"]["error"],
        json!("storage second doesn't exist")
    );
    assert_eq!(pod_phase(&pxc, object_name(&pod)), json!("Running"));

    pxc.create_backup("two", "minio");
    pxc.wait_for_log(&[
        "Another backup is holding the lock",
        "\"name\":\"two\"",
        &pxc.log_marker(),
    ]);
    let holder = lease_holder(&pxc).unwrap();

    assert!(
        holder
            .as_str()
            .is_some_and(|holder| holder.starts_with("one-")),
        "{holder}"
    );

    let blocked_backup = pxc.poll_backups(START_TIMEOUT, |backups| {
        backups
            .iter()
            .find(|item| object_name(item) == "two")
            .cloned()
    });

    assert_eq!(
        blocked_backup["status"].get("state"),
        None,
        "{blocked_backup}"
    );

    // Deleting the failed Backup releases the lease.
    pxc.delete_backup("one");
    pxc.operator
        .wait_for_backup_pod(&pxc.namespace, "two")
        .unwrap();
}

/// With `allowParallel: false`, a stuck Backup blocks all others. The command in leeward's hint
/// ends its Job.
pub(super) fn lease_held(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"allowParallel": false, "storages": {"second": healthy_storage("second")}}),
    );
    let plan = pxc.assert_plan_warns(&json!({}), &FAILOVER, "backup-lease");

    pxc.create_backup("one", "minio");
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Running")
        .unwrap();
    pxc.create_backup("two", "second");
    pxc.wait_for_log(&[
        "Another backup is holding the lock",
        "\"name\":\"two\"",
        &pxc.log_marker(),
    ]);

    // The hint ends with a command, in which `BACKUP` stands for the stuck Backup. The plan has not read
    // the cluster, so the user fills in its context too.
    let (_, command) = plan.hint("backup-lease").unwrap().split_once("; ").unwrap();
    pxc.run_shell(&command.replace("BACKUP", "one").replace("CONTEXT", "bed"));
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Failed")
        .unwrap();
    pxc.operator
        .wait_for_backup_pod(&pxc.namespace, "two")
        .unwrap();
}

/// Deleting an unfinished Backup leaves its Job terminating forever.
pub(super) fn backup_deleted_while_running(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({}));
    pxc.create_backup("one", "minio");
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Running")
        .unwrap();
    pxc.delete_backup("one");
    let job = wait_until(START_TIMEOUT, || {
        let jobs = pxc.list("/apis/batch/v1", "jobs")?;
        let is_terminating = |job: &&Value| {
            object_name(job) == "xb-one" && job["metadata"].get("deletionTimestamp").is_some()
        };
        jobs.iter()
            .find(is_terminating)
            .cloned()
            .ok_or(format!("{}", json!(jobs)))
    });

    assert!(pxc.backups().is_empty());
    assert_eq!(
        job.unwrap()["metadata"]["finalizers"],
        json!(["internal.percona.com/keep-job"])
    );
}

/// A Backup cannot be deleted once the Secret of its storage is gone.
pub(super) fn secret_deleted(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"pitr": {"enabled": false}, "schedule": [schedule("often", "* * * * *", "minio")]}),
    );
    let rotate = [
        "--action",
        "rotate",
        "--storage",
        "minio",
        "--credentials-secret",
        "new-keys",
    ];

    pxc.assert_plan_warns(&json!({}), &rotate, "old-secret");

    let backup = pxc.wait_for_scheduled_backup("often", "minio");
    pxc.complete_backup(object_name(&backup));
    pxc.operator
        .kubernetes
        .kubectl(&["delete", "secret", "keys", "-n", &pxc.namespace])
        .unwrap();
    pxc.delete_backup(object_name(&backup));

    pxc.wait_for_log(&["failed to delete backup", "Secret \\\"keys\\\" not found"]);
    let backups = pxc.backups();
    let stuck_backup = backups
        .iter()
        .find(|item| object_name(item) == object_name(&backup))
        .unwrap();
    assert!(
        stuck_backup["metadata"].get("deletionTimestamp").is_some(),
        "{stuck_backup}"
    );
}

/// The operator accepts an empty bucket, a prefix with a leading slash and a volume without a
/// claim, but mishandles each.
pub(super) fn mishandled_settings(testbed: &Testbed) {
    let storage_with = |patch: Value| {
        let mut storage = healthy_storage("b");
        merge_patch(&mut storage["s3"], &patch);
        storage
    };
    let storages = json!({
        "no-bucket": storage_with(json!({"bucket": null})), "slash": storage_with(json!({"prefix": "/c1"})),
        "no-claim": {"type": "filesystem", "volume": {"emptyDir": {}}},
    });
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"pitr": {"enabled": false}, "storages": storages}),
    );

    for (storage, finding) in [
        ("no-bucket", "bucket-empty"),
        ("slash", "prefix-slash"),
        ("no-claim", "volume-unusable"),
    ] {
        pxc.assert_plan_refuses(
            &json!({}),
            &["--storage", "minio", "--to", storage],
            finding,
        );
        // Each Backup is named after its storage.
        pxc.create_backup(storage, storage);
    }

    let destination = |storage: &str| {
        pxc.operator
            .wait_for_backup(&pxc.namespace, storage, "Running")
            .unwrap()["status"]["destination"]
            .clone()
    };
    let destination_starts_with = |storage: &str, start: &str| {
        destination(storage)
            .as_str()
            .is_some_and(|url| url.starts_with(start))
    };

    // With an empty bucket, the backup script writes into the pod and reports success
    // (docs/internals/operator.md 1).
    assert!(destination_starts_with("no-bucket", "s3:///db-"));
    assert_eq!(
        pod_variable(&pxc, "no-bucket", "S3_BUCKET").get("value"),
        None
    );

    // The recorded destination differs from the path that the Job uploads to.
    assert!(destination_starts_with("slash", "s3://b/c1/db-"));
    let path = pod_variable(&pxc, "slash", "S3_BUCKET_PATH");
    assert!(
        path["value"].as_str().unwrap().starts_with("/c1/db-"),
        "{path}"
    );

    pxc.wait_for_log(&[
        "Observed a panic",
        "nil pointer dereference",
        "\"name\":\"no-claim\"",
        &pxc.log_marker(),
    ]);
}

/// Returns an entry of `env` in a Backup's pod.
fn pod_variable(pxc: &PxcCluster<'_>, backup: &str, name: &str) -> Value {
    let pod = pxc
        .operator
        .wait_for_backup_pod(&pxc.namespace, backup)
        .unwrap();
    let variables = pod["spec"]["containers"][0]["env"].as_array().unwrap();
    variables
        .iter()
        .find(|variable| variable["name"] == name)
        .unwrap()
        .clone()
}

fn pod_phase(pxc: &PxcCluster<'_>, pod: &str) -> Value {
    let pods = pxc.list("/api/v1", "pods").unwrap();
    pods.iter().find(|item| object_name(item) == pod).unwrap()["status"]["phase"].clone()
}

/// Returns the holder of the lease that serializes backups.
fn lease_holder(pxc: &PxcCluster<'_>) -> Result<Value, String> {
    wait_until(START_TIMEOUT, || {
        let leases = pxc.list("/apis/coordination.k8s.io/v1", "leases")?;
        let lease = leases
            .iter()
            .find(|lease| object_name(lease) == "pxc-db-backup-lock");
        lease
            .map(|lease| lease["spec"]["holderIdentity"].clone())
            .ok_or(format!("{}", json!(leases)))
    })
}
