//! When no backup has failed, `diagnose` reports `Healthy` only if the next backup is likely to
//! succeed.
//!
//! The clock is at 10:00 on 2026-11-22. The collector is the pod that uploads binlogs.

use serde_json::{Value, json};

use crate::support::diagnose::live::{cause_and_confidence, diagnosed_cause, field, finding_ids};
use crate::support::exit_code::EXTERNAL;
use crate::support::live_cluster::{
    COLLECTOR_POD, ContainerLog, LiveCluster, backup_job, backup_lease, backup_pod,
    scheduled_backup,
};

/// Returns a cluster whose newest backup succeeded at 08:07, two hours ago.
fn healthy_cluster() -> LiveCluster {
    let mut live = LiveCluster::during_outage();
    live.set_ready();
    live.backups = vec![scheduled_backup(
        "good",
        "minio-a",
        "2026-11-22T08:00:00Z",
        "Succeeded",
    )];

    live.clear_jobs_and_logs();
    live.logs.push(ContainerLog::new(
        COLLECTOR_POD,
        "pitr",
        "successfully wrote binlog file binlog.000007\n",
    ));

    live
}

/// Returns a cluster with yesterday's successful Backup and an unfinished one named `long`.
fn cluster_with_running_backup(created: &str, state: &str) -> LiveCluster {
    let mut live = healthy_cluster();
    live.backups = vec![scheduled_backup(
        "before",
        "minio-a",
        "2026-11-21T08:00:00Z",
        "Succeeded",
    )];
    live.backups
        .push(scheduled_backup("long", "minio-a", created, state));
    live.jobs = vec![backup_job("long", None)];
    live.backup_pods = vec![backup_pod(
        "xb-long-1",
        "long",
        created,
        "Running",
        &json!({"restartCount": 0, "state": {"running": {}}}),
    )];

    live.logs.push(ContainerLog::new(
        "xb-long-1",
        "xtrabackup",
        "[INFO] Garbd was started\n",
    ));
    live
}

#[test]
fn a_backup_that_was_not_read_makes_a_cluster_only_likely_healthy() {
    assert_eq!(diagnosed_cause(&healthy_cluster()), "Healthy (likely)");
}

#[test]
fn a_paused_cluster_is_not_reported_as_healthy() {
    let mut live = healthy_cluster();
    live.cluster["spec"]["pause"] = true.into();
    let run = live.diagnose_json();
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(
        cause_and_confidence(&run),
        "CannotTell (possible)",
        "{run:?}"
    );
    assert_eq!(finding_ids(&live), ["paused"]);
}

#[test]
fn a_cluster_without_a_schedule_is_only_possibly_healthy() {
    let mut live = healthy_cluster();
    live.cluster["spec"]["backup"]["schedule"] = json!([]);
    let run = live.diagnose_json();
    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(cause_and_confidence(&run), "Healthy (possible)", "{run:?}");
    assert_eq!(finding_ids(&live), ["no-schedule"]);
}

#[test]
fn an_unusually_long_backup_is_reported_as_possibly_hanging() {
    // The previous backup took seven minutes, but leeward allows every backup at least two hours.
    assert_eq!(
        finding_ids(&cluster_with_running_backup(
            "2026-11-22T08:30:00Z",
            "Running"
        )),
        Vec::<String>::new()
    );

    for state in ["Running", "Starting"] {
        let live = cluster_with_running_backup("2026-11-22T07:30:00Z", state);
        let run = live.diagnose_json();
        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert_eq!(
            cause_and_confidence(&run),
            "CannotTell (possible)",
            "{run:?}"
        );
        assert_eq!(finding_ids(&live), ["backup-endless"]);
        assert_eq!(
            field(&run, "/site/findings/0/fact"),
            format!(
                "Backup `long` on `minio-a` has been {state} for 2 h 30 min, and the longest successful one took 7 min: it may hang"
            )
        );
        assert_eq!(field(&run, "/site/since/unfinished"), 1);
        assert_eq!(field(&run, "/site/since/failed"), 0);
    }

    // The log of such a backup is read, and may name the cause.
    let mut live = cluster_with_running_backup("2026-11-22T07:30:00Z", "Running");
    let storage_full = "xbcloud: S3 error message: XMinioStorageFull\n";
    live.logs.last_mut().unwrap().text = storage_full.to_owned();
    let run = live.diagnose_json();
    assert_eq!(
        cause_and_confidence(&run),
        "StorageFull (certain)",
        "{run:?}"
    );
}

#[test]
fn no_hint_suggests_ending_a_backup_that_may_still_succeed() {
    let mut live = cluster_with_running_backup("2026-11-22T07:30:00Z", "Running");
    live.cluster["spec"]["backup"]["allowParallel"] = false.into();
    live.lease = Some(backup_lease("long-uid-long"));
    let run = live.diagnose_json();
    assert_eq!(
        finding_ids(&live),
        ["lease-held", "backup-endless"],
        "{run:?}"
    );
    assert_eq!(field(&run, "/site/findings/0/hint"), Value::Null);
}

#[test]
fn a_cluster_error_is_not_blamed_on_the_database_if_the_collector_is_missing() {
    let mut live = healthy_cluster();
    live.cluster["status"]["state"] = "error".into();
    live.collector_pods.clear();
    live.logs.clear();
    let run = live.diagnose_json();
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(
        cause_and_confidence(&run),
        "CannotTell (possible)",
        "{run:?}"
    );
    assert_eq!(finding_ids(&live), ["collector-gone", "not-ready"]);

    // Without point-in-time recovery, no collector is expected, so the error points to the
    // database.
    live.cluster["spec"]["backup"]["pitr"]["enabled"] = false.into();
    assert_eq!(diagnosed_cause(&live), "DatabaseSide (likely)");
}

#[test]
fn operator_errors_about_other_hosts_are_only_notes() {
    let mut live = healthy_cluster();
    let line = |error: &str| {
        format!(
            "2026-11-22T09:00:00.000Z ERROR x {{\"namespace\": \"pxc\", \"name\": \"cluster1\", \"error\": \"{error}\"}}\n"
        )
    };
    let log = line(
        "failed to check version: Post \\\"https://check.percona.com/versions/v1\\\": dial tcp: lookup check.percona.com: no such host",
    ) + &line(
        "Get \\\"https://hooks.corp/v1\\\": dial tcp: lookup hooks.corp: no such host",
    );
    live.add_operator(&log);
    let run = live.diagnose_json();

    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(cause_and_confidence(&run), "Healthy (likely)", "{run:?}");
    assert_eq!(field(&run, "/next"), Value::Null);

    let notes = field(&run, "/notes").to_string();
    assert!(
        notes.contains("`check.percona.com:443`") && notes.contains("`hooks.corp:443`"),
        "{notes}"
    );
}
