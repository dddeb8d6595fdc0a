//! How `diagnose` derives one cause from the Backups, Jobs, pods, events and logs of a cluster.
//!
//! In the JSON report, `over` lists resolved errors, `elsewhere` the failures of other storages,
//! `site.not` the causes that were ruled out, and `site.since` the backups since the outage began.
//!
//! `LiveCluster::during_outage` has an unreachable storage `minio-a`, a failed nightly backup, and
//! a crashing binlog collector (the container `pitr`). The clock is at 10:00 on 2026-11-22.

use serde_json::{Value, json};

use crate::support::diagnose::live::{
    cause_and_confidence, cause_name, diagnosed_cause, field, finding_ids,
    ready_cluster_with_failed_backup,
};
use crate::support::exit_code::EXTERNAL;
use crate::support::live_cluster::{
    ContainerLog, FAILED_BACKUP, LiveCluster, backup_job, backup_pod, collector_pod,
    failed_container, scheduled_backup,
};

#[test]
fn the_report_shows_the_cause_its_start_and_the_data_at_risk() {
    let run = LiveCluster::during_outage().diagnose(&[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    insta::assert_snapshot!("incident", run.stdout);

    let run = LiveCluster::during_outage().diagnose(&["--format", "markdown"]);
    insta::assert_snapshot!("incident_markdown", run.stdout);

    let run = LiveCluster::during_outage().diagnose_json();
    assert_eq!(cause_and_confidence(&run), "EndpointUnreachable (certain)");
    assert_eq!(field(&run, "/site/since/at"), "2026-11-22T03:00:00Z");
    assert_eq!(
        field(&run, "/site/storages"),
        json!(["minio-a", "minio-a-binlogs"])
    );
    assert_eq!(
        field(&run, "/site/last_good/name"),
        "cron-cluster1-minio-a-20261121300-372f8"
    );
    // A source reads `pod NAME, container NAME`.
    let source = field(&run, "/evidence/0/source");
    assert_eq!(
        source.as_str().unwrap().split(", ").nth(1),
        Some("container pitr")
    );
}

#[test]
fn a_later_successful_backup_marks_older_errors_as_resolved() {
    let mut live = ready_cluster_with_failed_backup();
    live.backups.push(scheduled_backup(
        "again",
        "minio-a",
        "2026-11-22T08:00:00Z",
        "Succeeded",
    ));
    let run = live.diagnose_json();

    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(cause_and_confidence(&run), "Healthy (likely)", "{run:?}");
    assert_eq!(field(&run, "/over/0/cause"), "EndpointUnreachable");
    assert_eq!(field(&run, "/site/since"), Value::Null);
    assert_eq!(field(&run, "/next"), Value::Null);

    // A success on another storage does not resolve them.
    let mut live = ready_cluster_with_failed_backup();
    live.backups.push(scheduled_backup(
        "elsewhere",
        "minio-b",
        "2026-11-22T08:00:00Z",
        "Succeeded",
    ));
    let run = live.diagnose_json();
    assert_eq!(cause_and_confidence(&run), "EndpointUnreachable (likely)");

    let ruled_out = "storage `minio-b`: a backup succeeded there at 2026-11-22T08:07:00Z";
    assert!(
        field(&run, "/site/not")
            .as_array()
            .unwrap()
            .contains(&ruled_out.into()),
        "{run:?}"
    );
}

#[test]
fn a_successful_backup_resolves_collector_errors_only_if_the_collector_runs_again() {
    let cause_with_collector_state = |state: &Value| {
        let mut live = LiveCluster::during_outage();

        // This backup to the same endpoint finished at 08:07, after the collector's last crash.
        live.backups = vec![scheduled_backup(
            "again",
            "minio-a",
            "2026-11-22T08:00:00Z",
            "Succeeded",
        )];
        live.jobs.clear();
        live.backup_pods.clear();
        let ended = json!({
            "terminated": {"exitCode": 1, "reason": "Error", "finishedAt": "2026-11-22T08:05:00Z"},
        });
        live.collector_pods = vec![collector_pod(
            &json!({"restartCount": 12, "state": state, "lastState": ended}),
        )];

        diagnosed_cause(&live)
    };

    let crash_loop = json!({"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 5m0s"}});
    assert_eq!(
        cause_with_collector_state(&crash_loop),
        "EndpointUnreachable (certain)"
    );
    assert!(
        !cause_with_collector_state(&json!({"running": {}})).starts_with("EndpointUnreachable")
    );
}

#[test]
fn a_collector_that_runs_again_is_no_reason_to_turn_it_off() {
    let hint_for_state = |state: Value| {
        let ended = json!({"terminated": {"exitCode": 1, "finishedAt": "2026-11-22T09:59:00Z"}});
        let mut live = LiveCluster::during_outage();
        live.collector_pods = vec![collector_pod(
            &json!({"restartCount": 12, "state": state, "lastState": ended}),
        )];

        let findings = field(&live.diagnose_json(), "/site/findings");
        let mut findings = findings.as_array().unwrap().iter();
        let finding = findings.find(|finding| finding["id"] == "collector-down");
        finding.unwrap()["hint"].clone()
    };

    assert_eq!(
        hint_for_state(json!({"waiting": {"reason": "CrashLoopBackOff"}})),
        "spec.backup.pitr.enabled: false"
    );
    assert_eq!(hint_for_state(json!({"running": {}})), Value::Null);
}

#[test]
fn the_latest_failed_backup_decides_the_cause() {
    let mut live = ready_cluster_with_failed_backup();
    live.backups.push(scheduled_backup(
        "later",
        "minio-a",
        "2026-11-22T08:00:00Z",
        "Failed",
    ));
    live.jobs
        .push(backup_job("later", Some("BackoffLimitExceeded")));
    live.backup_pods.push(backup_pod(
        "xb-later-1",
        "later",
        "2026-11-22T08:00:02Z",
        "Failed",
        &failed_container("2026-11-22T08:01:00Z"),
    ));

    let full = "An error occurred (XMinioStorageFull) when calling the PutObject operation: full\n";
    live.logs
        .push(ContainerLog::new("xb-later-1", "xtrabackup", full));
    let run = live.diagnose_json();
    assert_eq!(cause_and_confidence(&run), "StorageFull (certain)");
    assert_eq!(field(&run, "/over/0/cause"), "EndpointUnreachable");
    assert_eq!(field(&run, "/site/since/failed"), 2);
}

/// Returns a cluster with the single Backup `b`, its Job, and neither pods nor logs.
fn cluster_with_backup(state: &str) -> LiveCluster {
    let mut live = ready_cluster_with_failed_backup();
    live.backups = vec![scheduled_backup(
        "b",
        "minio-a",
        "2026-11-22T09:00:00Z",
        state,
    )];
    live.clear_jobs_and_logs();
    live.jobs.push(backup_job("b", None));
    live
}

/// Returns a cluster whose Backup `b` is starting, and has a pod with this container status.
fn cluster_with_pending_pod(container_status: &Value) -> LiveCluster {
    let mut live = cluster_with_backup("Starting");
    live.backup_pods.push(backup_pod(
        "xb-b-1",
        "b",
        "2026-11-22T09:00:00Z",
        "Pending",
        container_status,
    ));
    live
}

#[test]
fn object_statuses_and_events_count_as_evidence() {
    let waiting = |reason: &str, message: &str| {
        json!({
            "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": message}},
        })
    };

    let missing_secret = waiting("CreateContainerConfigError", "secret \"keys\" not found");
    assert_eq!(
        diagnosed_cause(&cluster_with_pending_pod(&missing_secret)),
        "SecretMissing (certain)"
    );

    let missing_image = waiting("ImagePullBackOff", "Back-off pulling image \"x\"");
    assert_eq!(
        diagnosed_cause(&cluster_with_pending_pod(&missing_image)),
        "ClusterWiring (certain)"
    );
    let mut with_backup_error = cluster_with_backup("Failed");
    with_backup_error.backups[0]["status"]["error"] = "storage minio-a doesn't exist".into();
    assert_eq!(
        diagnosed_cause(&with_backup_error),
        "ClusterWiring (certain)"
    );

    let mut unschedulable = cluster_with_pending_pod(&json!({}));
    unschedulable.backup_pods[0]["status"]["conditions"] = json!([{
        "type": "PodScheduled",
        "status": "False",
        "message": "0/3 nodes are available: 3 Insufficient cpu.",
    }]);
    assert_eq!(
        diagnosed_cause(&unschedulable),
        "VolumeUnschedulable (certain)"
    );

    let mut with_warning_event = cluster_with_pending_pod(&waiting("ContainerCreating", ""));
    with_warning_event.events = vec![json!({
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"name": "e", "namespace": "pxc"},
        "involvedObject": {"kind": "Pod", "name": "xb-b-1"},
        "type": "Warning",
        "reason": "FailedMount",
        "count": 3,
        "message": "MountVolume.SetUp failed for volume \"ca\" : secret \"minio-ca\" not found",
        "lastTimestamp": "2026-11-22T09:30:00Z",
    })];

    let run = with_warning_event.diagnose_json();
    assert_eq!(cause_and_confidence(&run), "SecretMissing (certain)");
    assert_eq!(field(&run, "/evidence/0/source"), "event of Pod xb-b-1");
    assert_eq!(field(&run, "/evidence/0/line"), Value::Null);

    let mut with_unbound_claim = cluster_with_pending_pod(&json!({}));
    with_unbound_claim.backup_pods[0]["status"]["conditions"] =
        json!([{"type": "PodScheduled", "status": "False", "message": "pod has unbound claims"}]);
    with_unbound_claim.claims = vec![json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "xb-b-20261122-1", "namespace": "pxc"},
        "spec": {"storageClassName": "gone"},
        "status": {"phase": "Pending"},
    })];

    assert_eq!(
        cause_name(&with_unbound_claim.diagnose_json()),
        "VolumeUnschedulable"
    );
}

#[test]
fn a_due_run_without_a_backup_is_evidence() {
    let mut live = ready_cluster_with_failed_backup();
    // Keep only yesterday's successful Backup, so that nothing exists for last night's run.
    live.backups.truncate(1);
    live.jobs.clear();
    live.backup_pods.clear();
    live.cluster["status"]["state"] = "initializing".into();
    let run = live.diagnose_json();

    assert_eq!(
        cause_and_confidence(&run),
        "DatabaseSide (likely)",
        "{run:?}"
    );
    assert_eq!(field(&run, "/site/since/missed"), 1);
    assert_eq!(field(&run, "/site/since/at"), "2026-11-22T03:00:00Z");
    assert_eq!(finding_ids(&live), ["not-ready"]);

    // If the cluster is ready, nothing explains the missed run.
    live.cluster["status"]["state"] = "ready".into();
    let run = live.diagnose(&[]);
    assert!(
        run.code == EXTERNAL
            && run
                .stdout
                .contains("no Backup object for the run due 2026-11-22T03:00:00Z"),
        "{run:?}"
    );
}

#[test]
fn status_messages_count_only_while_the_cluster_is_in_error() {
    let mut live = ready_cluster_with_failed_backup();
    live.clear_jobs_and_logs();
    live.backups = vec![scheduled_backup(
        "ok",
        "minio-a",
        "2026-11-22T09:00:00Z",
        "Succeeded",
    )];

    live.cluster["status"]["message"] =
        json!(["wrong PXC options: validate cr: storage gone doesn't exist"]);
    assert_eq!(diagnosed_cause(&live), "Healthy (likely)");
    assert_eq!(finding_ids(&live), ["messages-stale"]);

    live.cluster["status"]["state"] = "error".into();
    assert_eq!(diagnosed_cause(&live), "ClusterWiring (likely)");
    assert_eq!(finding_ids(&live), ["not-ready", "messages-stale"]);
}

#[test]
fn of_two_failing_storages_the_latest_failure_is_reported_first() {
    let mut live = ready_cluster_with_failed_backup();
    live.backups.push(scheduled_backup(
        "b",
        "minio-b",
        "2026-11-22T05:00:00Z",
        "Failed",
    ));
    live.jobs
        .push(backup_job("b", Some("BackoffLimitExceeded")));
    live.backup_pods.push(backup_pod(
        "xb-b-1",
        "b",
        "2026-11-22T05:00:02Z",
        "Failed",
        &failed_container("2026-11-22T05:01:00Z"),
    ));

    let unknown =
        "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: no\n";
    live.logs
        .push(ContainerLog::new("xb-b-1", "xtrabackup", unknown));
    let leading_and_other_cause = |args: &[&str]| {
        let run = live.diagnose(&[args, &["--format", "json"]].concat());
        (
            cause_name(&run),
            field(&run, "/elsewhere/0/suspect/cause"),
            field(&run, "/elsewhere/0/storages/0"),
        )
    };

    assert_eq!(
        leading_and_other_cause(&[]),
        (
            "AccessKeyUnknown".to_owned(),
            "EndpointUnreachable".into(),
            "minio-a".into()
        )
    );
    assert_eq!(
        leading_and_other_cause(&["--storage", "minio-a"]),
        (
            "EndpointUnreachable".to_owned(),
            "AccessKeyUnknown".into(),
            "minio-b".into()
        )
    );

    let text = live.diagnose(&[]).stdout;
    assert!(
        text.contains(
            "\n  elsewhere storage `minio-a`, `minio-a-binlogs`:\n            EndpointUnreachable in the backup: "
        ),
        "{text}"
    );
    assert!(
        text.contains(
            "Next:\n  leeward plan --cluster pxc/cluster1 --storage minio-b --action rotate --kubeconfig kubeconfig --diagnosis live\n"
        ),
        "{text}"
    );
}

#[test]
fn only_operator_log_lines_about_this_cluster_count() {
    let mut live = ready_cluster_with_failed_backup();
    live.clear_jobs_and_logs();
    let line = |name: &str, error: &str| {
        format!(
            "2026-11-22T09:00:00.000Z ERROR Reconciler error {{\"namespace\": \"pxc\", \"name\": \"{name}\", \"error\": \"{error}\"}}\n"
        )
    };
    let log = line(
        "other",
        "wrong PXC options: validate cr: storage x doesn't exist",
    ) + &line(
        FAILED_BACKUP,
        "create backup job: secret \\\"keys\\\" not found",
    );

    live.add_operator(&log);
    let run = live.diagnose_json();
    assert_eq!(
        cause_and_confidence(&run),
        "SecretMissing (likely)",
        "{run:?}"
    );
    assert_eq!(
        field(&run, "/looked_at/1"),
        json!({"name": "pod operator-1, container percona", "lines": 1})
    );
}

#[test]
fn a_backup_without_a_pod_counts_as_stuck() {
    let mut live = cluster_with_backup("Starting");
    let run = live.diagnose_json();

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(field(&run, "/site/since/unfinished"), 1, "{run:?}");

    live.events = vec![json!({
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"name": "e", "namespace": "pxc"},
        "involvedObject": {"kind": "Job", "name": "xb-b"},
        "type": "Warning",
        "reason": "FailedCreate",
        "message": "Error creating: pods \"xb-b-x\" is forbidden: exceeded quota: few, requested: pods=1, used: pods=9, limited: pods=9",
        "lastTimestamp": "2026-11-22T09:30:00Z",
    })];

    assert_eq!(diagnosed_cause(&live), "VolumeUnschedulable (certain)");

    // A Backup that is only two minutes old is not stuck yet.
    live.backups[0]["metadata"]["creationTimestamp"] = "2026-11-22T09:58:00Z".into();
    live.events.clear();
    let run = live.diagnose_json();
    assert_eq!(field(&run, "/site/since"), Value::Null, "{run:?}");
}

#[test]
fn a_full_volume_is_reported_without_an_endpoint() {
    let mut live = ready_cluster_with_failed_backup();
    let claim = json!({"persistentVolumeClaim": {"resources": {"requests": {"storage": "1G"}}}});
    live.cluster["spec"]["backup"]["storages"]["nas"] =
        json!({"type": "filesystem", "volume": claim});
    live.backups = vec![scheduled_backup(
        "b",
        "nas",
        "2026-11-22T09:00:00Z",
        "Failed",
    )];

    live.jobs = vec![backup_job("b", Some("BackoffLimitExceeded"))];
    live.backup_pods = vec![backup_pod(
        "xb-b-1",
        "b",
        "2026-11-22T09:00:02Z",
        "Failed",
        &failed_container("2026-11-22T09:01:00Z"),
    )];

    let full = "xbstream: Can't write 8192 bytes: No space left on device\n";
    live.logs
        .push(ContainerLog::new("xb-b-1", "xtrabackup", full));
    let run = live.diagnose_json();
    assert_eq!(
        cause_and_confidence(&run),
        "BufferFull (certain)",
        "{run:?}"
    );
    assert_eq!(field(&run, "/site/endpoint"), Value::Null);
    assert_eq!(field(&run, "/site/storages"), json!(["nas"]));

    let next = field(&run, "/next");
    assert!(
        next.as_str()
            .unwrap()
            .starts_with("leeward diagnose --cluster pxc/cluster1 --storage nas"),
        "{next}"
    );
}

#[test]
#[ignore = "group variants"]
fn thousands_of_old_backups_do_not_change_the_diagnosis() {
    let mut live = ready_cluster_with_failed_backup();
    let old = |number: usize| {
        let state = if number.is_multiple_of(3) {
            "Failed"
        } else {
            "Succeeded"
        };
        // Spread the backups over twelve months of 28 days.
        let day = format!(
            "2025-{:02}-{:02}T03:00:00Z",
            1 + number / 28 % 12,
            1 + number % 28
        );

        scheduled_backup(&format!("old-{number}"), "minio-a", &day, state)
    };

    live.backups.extend((0..2_000).map(old));

    // On a busy machine, an unoptimized build needs longer than the default timeout for this list.
    let run = live.diagnose(&["--format", "json", "--timeout", "300"]);
    assert_eq!(cause_name(&run), "EndpointUnreachable");
    assert_eq!(field(&run, "/site/since/failed"), 1);
    assert!(
        field(&run, "/site/objects")
            .as_str()
            .unwrap()
            .starts_with("2002 Backups, "),
        "{run:?}"
    );
}

#[test]
fn an_unknown_error_in_the_status_is_quoted_and_calls_for_a_new_backup() {
    for error in ["get image: etcdserver: leader changed", "something new"] {
        let mut live = ready_cluster_with_failed_backup();
        live.clear_jobs_and_logs();
        live.backups.last_mut().unwrap()["status"]["error"] = error.into();
        let run = live.diagnose_json();

        assert_eq!(cause_name(&run), "CannotTell");
        assert_eq!(
            field(&run, "/evidence/0/text"),
            format!("status.error: {error}")
        );
        let next = field(&run, "/next");
        assert!(
            next.as_str().unwrap().contains("| kubectl create -f -"),
            "{next}"
        );
    }
}
