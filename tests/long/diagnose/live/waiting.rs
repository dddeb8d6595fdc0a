//! The default output names the state in which a Backup waits, and what ends it.

use serde_json::json;

use crate::support::diagnose::live::{field, finding_ids, ready_cluster_with_failed_backup};
use crate::support::live_cluster::{LiveCluster, backup_job, backup_lease, scheduled_backup};
use crate::support::text::one_line;

/// Returns a ready cluster whose Backup `one` has been in `state` since 03:00, without a Job.
fn cluster_with_backup(state: &str) -> LiveCluster {
    let mut live = ready_cluster_with_failed_backup();
    live.clear_jobs_and_logs();
    live.backups[1] = scheduled_backup("one", "minio-a", "2026-11-22T03:00:00Z", state);
    live
}

#[track_caller]
fn assert_prints(live: &LiveCluster, phrases: &[&str]) {
    let text = one_line(&live.diagnose(&[]).stdout);
    for phrase in phrases {
        assert!(text.contains(phrase), "{phrase}: {text}");
    }
}

#[test]
fn a_new_backup_waits_for_the_cluster_the_lock_or_the_operator() {
    let mut live = cluster_with_backup("");
    assert_prints(&live, &["`one` has not started", "waits for the operator"]);

    live.cluster["spec"]["backup"]["allowParallel"] = false.into();
    live.cluster["spec"]["backup"]["startingDeadlineSeconds"] = 28800.into();
    live.lease = Some(backup_lease("other-uid"));
    assert_prints(
        &live,
        &[
            "`other-uid` to release the backup lock",
            "`startingDeadlineSeconds` sets its deadline to 2026-11-22 11:00 UTC",
        ],
    );

    live.cluster["status"]["state"] = "initializing".into();
    assert_prints(
        &live,
        &[
            "from `initializing` to `ready`",
            "to do look at the database",
        ],
    );
}

#[test]
fn a_backup_without_a_pod_is_told_from_one_without_a_job() {
    let mut live = cluster_with_backup("Starting");
    assert_prints(&live, &["`one` is Starting: its Job no longer exists"]);

    live.jobs = vec![backup_job("one", None)];
    assert_prints(&live, &["waits for its Job to create a pod"]);
}

#[test]
fn a_cluster_that_a_restore_has_paused_is_not_to_be_resumed() {
    let mut live = cluster_with_backup("Suspended");
    live.cluster["spec"]["pause"] = true.into();
    live.cluster["status"]["state"] = "paused".into();
    let restore = |name: &str, cluster: &str, state: &str| {
        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterRestore",
            "metadata": {"name": name, "namespace": "pxc"},
            "spec": {"pxcCluster": cluster},
            "status": {"state": state},
        })
    };

    live.restores = vec![
        restore("done", "cluster1", "Succeeded"),
        restore("other", "cluster2", "Restoring"),
    ];
    assert_eq!(finding_ids(&live), ["paused", "backup-waiting"]);

    live.restores.push(restore("now", "cluster1", "Restoring"));
    assert_eq!(finding_ids(&live), ["restore-running", "backup-waiting"]);
    assert_eq!(field(&live.diagnose_json(), "/calls_for"), "wait");
    assert_prints(
        &live,
        &["`one` is Suspended: it waits for restore `now` to end"],
    );
}

#[test]
fn a_failed_restore_explains_the_pause() {
    let mut live = cluster_with_backup("Suspended");
    live.backups.clear();
    live.cluster["spec"]["pause"] = true.into();
    live.restores = vec![json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "r", "namespace": "pxc"},
        "spec": {"pxcCluster": "cluster1"},
        "status": {"state": "Failed", "comments": "job restore-job-r-cluster1 failed: Job has reached the specified backoff limit"},
    })];

    let report = live.diagnose_json();
    assert_eq!(field(&report, "/job"), "restore");
    assert_prints(&live, &["kubectl logs job/restore-job-r-cluster1"]);
}

#[test]
fn the_deadline_that_ended_a_backup_is_named() {
    let mut live = cluster_with_backup("Failed");
    live.jobs = vec![backup_job("one", Some("DeadlineExceeded"))];
    assert_prints(&live, &["`activeDeadlineSeconds` ended Backup `one`"]);

    live.backups[1]["status"]["error"] =
        "running deadline seconds exceeded: deadline exceeded".into();
    assert_prints(&live, &["`runningDeadlineSeconds` ended Backup `one`"]);
}

#[test]
fn a_hanging_deletion_names_its_finalizer() {
    let mut live = cluster_with_backup("Succeeded");
    live.backups[0]["metadata"]["deletionTimestamp"] = "2026-11-22T03:08:00Z".into();
    live.backups[0]["status"]["s3"] = json!({"credentialsSecret": "old-keys"});
    assert_prints(
        &live,
        &[
            "finalizer `percona.com/delete-backup`",
            "with Secret `old-keys`",
        ],
    );

    live.backups[0]["metadata"]["finalizers"] = json!(["example.com/hold"]);
    assert_prints(&live, &["finalizer `example.com/hold`"]);
}
