//! The `lock` check. With `allowParallel: false`, a Backup holds a Lease while it runs, and other
//! Backups wait.
//!
//! leeward may suggest deleting the Lease only after it has confirmed that the holder no longer
//! runs.
//!
//! The fixture is a failover from the failed storage `minio-a` to `minio-b-daily` and
//! `minio-b-weekly`, merged at [`MERGE_TIME`].

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::verify::helpers::fixture_with_backup_lock;

const LEASE_PATH: &str =
    "/apis/coordination.k8s.io/v1/namespaces/pxc-a/leases/pxc-cluster1-backup-lock";
const BACKUPS_PATH: &str = "/apis/pxc.percona.com/v1/namespaces/pxc-a/perconaxtradbclusterbackups";

const MERGE_TIME: &str = "2026-11-22T10:00:00Z";

/// Returns a Backup on the failed storage.
fn backup(name: &str, state: &str) -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": name, "namespace": "pxc-a", "uid": "u-1"},
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-a"},
        "status": {"state": state},
    })
}

/// Returns the lock. The holder is the name of a Backup, followed by its UID.
fn lease(holder: &str) -> Value {
    json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"name": "pxc-cluster1-backup-lock", "namespace": "pxc-a"},
        "spec": {"holderIdentity": holder},
    })
}

#[test]
fn a_backup_that_holds_the_lock_is_named_and_waited_for() {
    let fixture = fixture_with_backup_lock();
    fixture
        .check("lock", &[])
        .assert_summary("passed: no other backup holds the lock");

    // The holder is on the failed storage and cannot finish, so the hint ends its Job.
    fixture.api.put(backup("cron-old", "Running"));
    fixture.api.put(lease("cron-old-u-1"));
    let expected = "waiting: backup `cron-old` on `minio-a` is Running and holds the backup lock, so a new backup has to wait; you can end its Job, but never delete the backup";
    let hint = r#"kubectl patch job xb-cron-old -n pxc-a --type merge -p '{"spec":{"activeDeadlineSeconds":1}}'"#;
    fixture
        .check("lock", &["--test-backup"])
        .assert_summary(expected)
        .assert_kubectl_hint(hint)
        .assert_exit_code(FOUND);

    assert_eq!(
        fixture.api.writes(),
        Vec::<String>::new(),
        "no test backup is created while the lock is held"
    );

    // A backup on a working storage can finish, so there is no hint to end it.
    let path = "/apis/pxc.percona.com/v1/namespaces/pxc-a/perconaxtradbclusterbackups/cron-old";
    fixture.api.change(path, |backup| {
        backup["spec"]["storageName"] = "minio-b-daily".into();
    });
    let expected = "waiting: backup `cron-old` on `minio-b-daily` is Running and holds the backup lock, so a new backup has to wait";
    let flags = ["--test-backup", "--test-storage", "minio-b-weekly"];
    fixture
        .check("lock", &flags)
        .assert_summary(expected)
        .assert_no_hint()
        .assert_exit_code(FOUND);
}

#[test]
fn the_backup_that_verify_follows_may_hold_the_lock() {
    let fixture = fixture_with_backup_lock();
    let started_since_merge = |name: &str| {
        let mut backup = backup(name, "Running");
        backup["metadata"]["creationTimestamp"] = MERGE_TIME.into();
        backup["spec"]["storageName"] = "minio-b-daily".into();
        backup
    };

    // Without `--test-backup`, `verify` follows a scheduled backup on the new storage.
    fixture.api.put(started_since_merge("cron-old"));
    fixture.api.put(lease("cron-old-u-1"));
    let expected = "passed: `cron-old` holds the lock itself";
    fixture.check("lock", &[]).assert_summary(expected);

    // With the flag, it follows the test backup of an earlier run.
    let mut test_backup = started_since_merge("leeward-minio-a-1122-1");
    test_backup["metadata"]["labels"] =
        json!({"leeward/incident": "minio-a-1122", "leeward/stage": "protect"});
    fixture.api.put(test_backup);
    fixture.api.put(lease("leeward-minio-a-1122-1-u-1"));
    let expected = "passed: `leeward-minio-a-1122-1` holds the lock itself";

    fixture
        .check("lock", &["--test-backup"])
        .assert_summary(expected);
}

#[test]
fn an_unreadable_backup_list_does_not_mean_that_the_holder_is_gone() {
    let fixture = fixture_with_backup_lock();
    fixture.api.put(backup("cron-old", "Running"));
    fixture.api.put(lease("cron-old-u-1"));
    fixture.api.deny("list", "perconaxtradbclusterbackups");
    let expected = "cannot-tell: `cron-old-u-1` holds the backup lock; the list of backups was not read: user `ci` may not `list` `perconaxtradbclusterbackups.pxc.percona.com` in namespace `pxc-a`";
    let hint =
        "grant verb `list` on `perconaxtradbclusterbackups.pxc.percona.com` in namespace `pxc-a`";

    fixture
        .check("lock", &["--test-backup"])
        .assert_summary(expected)
        .assert_hint(hint)
        .assert_exit_code(EXTERNAL);
}

#[test]
fn a_transient_list_error_is_retried() {
    let fixture = fixture_with_backup_lock();
    fixture.api.put(backup("cron-old", "Running"));
    fixture.api.put(lease("cron-old-u-1"));
    let mut list_count = 0;
    fixture.api.before_request(move |line, objects| {
        if line == format!("GET {BACKUPS_PATH}") {
            list_count += 1;
        }

        if list_count == 1 {
            // An entry at the collection's own path replaces the list, so the response is
            // malformed.
            objects.insert(BACKUPS_PATH.to_owned(), json!("not an object"));
        } else if list_count <= 2 {
            objects.remove(BACKUPS_PATH);
        } else {
            // Release the lock, so that the run can end.
            objects.remove(LEASE_PATH);
        }
    });

    let run = fixture.verify(&["--format", "json"]);
    assert_eq!(run.stderr.matches("asking again: ").count(), 1, "{run:?}");
    assert!(
        run.stderr.contains(
            "\nlock: backup `cron-old` on `minio-a` is Running and holds the backup lock"
        ),
        "{run:?}"
    );
    assert!(
        run.stdout.contains("no other backup holds the lock"),
        "{run:?}"
    );
    assert!(!format!("{run:?}").contains("delete lease"), "{run:?}");
}

#[test]
fn a_backup_that_takes_the_lock_during_the_check_is_found() {
    let fixture = fixture_with_backup_lock();
    fixture.api.before_request(|line, objects| {
        if line == format!("GET {LEASE_PATH}") {
            let mut new = backup("cron-new", "Starting");
            new["spec"]["storageName"] = "minio-b-weekly".into();
            objects.insert(format!("{BACKUPS_PATH}/cron-new"), new);
            objects.insert(LEASE_PATH.to_owned(), lease("cron-new-u-1"));
        }
    });

    let expected = "waiting: backup `cron-new` on `minio-b-weekly` is Starting and holds the backup lock, so a new backup has to wait";
    fixture
        .check("lock", &["--test-backup"])
        .assert_summary(expected)
        .assert_no_hint()
        .assert_exit_code(FOUND);
}

#[test]
fn deleting_the_lease_is_suggested_only_if_it_outlives_its_holder() {
    let fixture = fixture_with_backup_lock();
    fixture.api.put(lease("cron-old-u-1"));
    let hint = "kubectl delete lease pxc-cluster1-backup-lock -n pxc-a";
    let expected = "failed: `cron-old-u-1` holds the backup lock, but is not an existing backup";
    fixture
        .check("lock", &[])
        .assert_summary(expected)
        .assert_kubectl_hint(hint)
        .assert_exit_code(FOUND);

    // The holder releases the lock and is deleted after leeward reads the Lease, but before leeward
    // lists Backups. A released Lease has an empty holder.
    fixture.api.before_request(|line, objects| {
        if line == format!("GET {BACKUPS_PATH}") {
            objects.insert(LEASE_PATH.to_owned(), lease(""));
        }
    });
    let expected = "waiting: `cron-old-u-1` released the backup lock during the check";

    fixture
        .check("lock", &[])
        .assert_summary(expected)
        .assert_no_hint()
        .assert_exit_code(FOUND);
}

#[test]
fn the_job_of_a_failed_backup_must_end_before_the_lease_is_deleted() {
    let fixture = fixture_with_backup_lock();
    fixture.api.put(backup("cron-old", "Failed"));
    fixture.api.put(lease("cron-old-u-1"));
    let job = |status: Value| {
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": "xb-cron-old", "namespace": "pxc-a"},
            "spec": {"backoffLimit": 10},
            "status": status,
        })
    };

    fixture.api.put(job(json!({"active": 1})));
    let expected = "failed: backup `cron-old` is Failed and still holds the backup lock; its Job still runs: end it first, then release the lock";
    let hint = r#"kubectl patch job xb-cron-old -n pxc-a --type merge -p '{"spec":{"activeDeadlineSeconds":1}}'"#;
    fixture
        .check("lock", &[])
        .assert_summary(expected)
        .assert_kubectl_hint(hint)
        .assert_exit_code(FOUND);

    fixture.api.put(job(
        json!({"conditions": [{"type": "Failed", "status": "True", "reason": "DeadlineExceeded"}]}),
    ));
    let expected = "failed: backup `cron-old` is Failed and still holds the backup lock, and nothing releases it";
    let hint = "kubectl delete lease pxc-cluster1-backup-lock -n pxc-a";
    fixture
        .check("lock", &[])
        .assert_summary(expected)
        .assert_kubectl_hint(hint)
        .assert_exit_code(FOUND);

    fixture.api.deny("get", "jobs");
    let expected = "cannot-tell: backup `cron-old` is Failed and still holds the backup lock; its Job was not read: user `ci` may not `get` `jobs.batch` in namespace `pxc-a`";
    let hint = "grant verb `get` on `jobs.batch` in namespace `pxc-a`";
    fixture
        .check("lock", &[])
        .assert_summary(expected)
        .assert_hint(hint)
        .assert_exit_code(EXTERNAL);
}
