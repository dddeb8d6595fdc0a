//! The `backup` check. `--test-backup` creates one Backup, follows it to its end and finds it again
//! in later runs.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server. The clock is at 10:00 on 2026-11-22.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::merged_incident::{
    CLUSTER_PATH, IncidentFixture, KUSTOMIZATION_PATH, TEST_BACKUP_PATH,
};
use crate::support::verify::helpers::{BACKUP_RESOURCE, find_check, succeeded_status};

/// Gives the test backup the next of these statuses each time that leeward lists Backups.
fn simulate_operator(fixture: &IncidentFixture, statuses: &[Value]) {
    let mut remaining: Vec<Value> = statuses.iter().rev().cloned().collect();
    fixture.api.before_request(move |line, objects| {
        if line.ends_with(BACKUP_RESOURCE)
            && line.starts_with("GET")
            && let Some(backup) = objects.get_mut(TEST_BACKUP_PATH)
            && let Some(status) = remaining.pop()
        {
            backup["status"] = status;
            // The version grows with each update, because `remaining` shrinks.
            backup["metadata"]["resourceVersion"] = (100 - remaining.len()).to_string().into();
        }
    });
}

#[test]
fn a_test_backup_is_followed_state_by_state_until_it_is_reported_as_succeeded() {
    let fixture = IncidentFixture::applied();
    simulate_operator(
        &fixture,
        &[
            json!({"state": "Starting"}),
            json!({"state": "Running"}),
            json!({"state": "Running"}),
            succeeded_status(),
        ],
    );

    let run = fixture.verify(&["--test-backup", "--format", "json"]);
    let progress = "backup `leeward-minio-a-1122-1` is not started yet
backup `leeward-minio-a-1122-1` is Starting
backup `leeward-minio-a-1122-1` is Running
";
    assert_eq!(run.stderr, progress);

    let message = "`leeward-minio-a-1122-1` Succeeded in 4 min 12 s, \
                s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full";
    find_check(&run, "backup").assert_outcome("passed", message);

    let secret = "backup `leeward-minio-a-1122-1` succeeded with `pxc-a/minio-b-credentials`";
    find_check(&run, "secret").assert_outcome("passed", secret);

    let location =
        "it is on minio.b.example:9000, below s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/";
    find_check(&run, "place").assert_outcome("passed", location);

    let objects = "not checked: storage `minio-b-daily` has no Secret, and this machine has no cloud credentials";
    find_check(&run, "objects")
        .assert_outcome("cannot-tell", objects)
        .assert_exit_code(EXTERNAL);

    let report = run.json();
    let expected = json!({
        "name": "leeward-minio-a-1122-1",
        "storage": "minio-b-daily",
        "state": "Succeeded",
        "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full",
        "completed": "2026-11-22T10:04:12Z",
    });
    assert_eq!(report["backup"], expected);

    let next = "leeward propose --incident minio-a-1122 --stage resume --confirmed-backup leeward-minio-a-1122-1 --kubeconfig ../kubeconfig";
    assert_eq!(report["next"], next);

    let (path, _name) = TEST_BACKUP_PATH.rsplit_once('/').unwrap();
    assert_eq!(fixture.api.writes(), [format!("POST {path}")]);
}

#[test]
fn a_test_backup_has_deadlines_and_labels_but_no_delete_finalizer() {
    let fixture = IncidentFixture::applied();
    let run = fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    assert_eq!(run.code, FOUND, "{run:?}");

    let mut created = fixture.api.objects(BACKUP_RESOURCE);
    // This label is a hash of the change, so only its length is checked.
    let change = created[0]["metadata"]["labels"]
        .as_object_mut()
        .unwrap()
        .remove("leeward/change")
        .unwrap();
    assert!(
        change.as_str().is_some_and(|text| text.len() == 16),
        "{change}"
    );

    let expected = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": "leeward-minio-a-1122-1",
            "namespace": "pxc-a",
            "uid": "uid-2",
            "resourceVersion": "2",
            "creationTimestamp": "2026-11-22T10:00:00Z",
            "labels": {"leeward/incident": "minio-a-1122", "leeward/stage": "protect"},
            "annotations": {
                "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
                "argocd.argoproj.io/sync-options": "Prune=false",
                "kustomize.toolkit.fluxcd.io/prune": "disabled",
            },
        },
        "spec": {
            "pxcCluster": "cluster1",
            "storageName": "minio-b-daily",
            "startingDeadlineSeconds": 300,
            "suspendedDeadlineSeconds": 1200,
            "runningDeadlineSeconds": 1800,
            "activeDeadlineSeconds": 14400,
        },
    });

    assert_eq!(created, [expected]);
}

#[test]
fn a_rerun_creates_another_test_backup_only_after_a_failure() {
    let fixture = IncidentFixture::applied();
    for _ in 0..3 {
        fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    }
    assert_eq!(fixture.api.objects(BACKUP_RESOURCE).len(), 1);

    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = succeeded_status();
    });
    let again = fixture.verify_once(&["--test-backup"]);
    assert_eq!(fixture.api.objects(BACKUP_RESOURCE).len(), 1);
    assert_eq!(find_check(&again, "backup").outcome, "passed");

    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({"state": "Failed", "error": "running deadline seconds exceeded"});
    });
    let run = fixture.verify_once(&[]);
    let message = "`leeward-minio-a-1122-1` Failed: running deadline seconds exceeded";
    find_check(&run, "backup").assert_outcome("failed", message);

    assert_eq!(
        fixture.api.objects(BACKUP_RESOURCE).len(),
        1,
        "only --test-backup creates a Backup"
    );

    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    let names: Vec<Value> = fixture
        .api
        .objects(BACKUP_RESOURCE)
        .iter()
        .map(|backup| backup["metadata"]["name"].clone())
        .collect();
    assert_eq!(names, ["leeward-minio-a-1122-1", "leeward-minio-a-1122-2"]);
}

#[test]
fn a_scheduled_backup_on_the_new_storage_passes_unless_another_one_is_named() {
    let fixture = IncidentFixture::applied();
    let mut backup = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": "cron-1",
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T10:00:00Z",
        },
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-b-daily"},
    });

    backup["status"] = succeeded_status();
    fixture.api.put(backup);
    let run = fixture.verify_once(&[]);
    assert_eq!(find_check(&run, "backup").outcome, "passed");
    assert_eq!(fixture.api.writes(), Vec::<String>::new());

    let run = fixture.verify_once(&["--backup", "gone"]);
    find_check(&run, "backup").assert_outcome("failed", "there is no Backup `gone`");
}

#[test]
fn a_backup_of_another_cluster_or_storage_proves_nothing() {
    let fixture = IncidentFixture::applied();
    for (cluster, storage, message) in [
        ("other", "minio-b-daily", "`b` belongs to cluster `other`"),
        (
            "cluster1",
            "minio-a",
            "`b` went to `minio-a`, not to `minio-b-daily`, `minio-b-weekly`",
        ),
    ] {
        let mut backup = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": "b", "namespace": "pxc-a"},
            "spec": {"pxcCluster": cluster, "storageName": storage},
        });
        backup["status"] = succeeded_status();
        fixture.api.put(backup);
        let run = fixture.verify_once(&["--backup", "b"]);

        find_check(&run, "backup")
            .assert_outcome("failed", message)
            .assert_exit_code(FOUND);
    }
}

/// Returns a pod of the test backup that ended in error.
fn failed_pod(name: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T10:01:00Z",
            "labels": {"percona.com/backup-name": "leeward-minio-a-1122-1"},
        },
        "status": {
            "phase": "Failed",
            "containerStatuses": [{
                "name": "xtrabackup",
                "restartCount": 0,
                "state": {"terminated": {"exitCode": 1, "reason": "Error"}},
            }],
        },
    })
}

#[test]
fn a_permanent_pod_error_ends_the_run_while_the_job_still_retries() {
    let fixture = IncidentFixture::applied();
    simulate_operator(&fixture, &[json!({"state": "Running"})]);
    fixture.api.put(failed_pod("xb-1-a"));
    fixture.api.set_pod_log("xb-1-a", "+ aws s3 ls\nAn error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The Access Key Id you provided does not exist in our records.\n");
    fixture.api.put(json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": "xb-leeward-minio-a-1122-1", "namespace": "pxc-a"},
        "spec": {"backoffLimit": 10},
        "status": {"failed": 1},
    }));

    let run = fixture.verify(&["--test-backup", "--format", "json"]);
    let expected = "`leeward-minio-a-1122-1` is Running, 1 try of 11 failed; pod xb-1-a: AccessKeyUnknown: the access key is unknown to the storage, or disabled (certain)";
    find_check(&run, "backup")
        .assert_outcome("failed", expected)
        .assert_exit_code(FOUND);

    let report = run.json();
    assert_eq!(report["backup"]["state"], "Running");
}

#[test]
fn a_transient_pod_error_does_not_end_the_run() {
    let fixture = IncidentFixture::applied();
    fixture.api.put(failed_pod("xb-1-a"));
    fixture.api.set_pod_log(
        "xb-1-a",
        "Could not connect to the endpoint URL: \"https://minio.b.example:9000/pxc-dr\"\n",
    );
    simulate_operator(
        &fixture,
        &[
            json!({"state": "Running"}),
            json!({"state": "Running"}),
            succeeded_status(),
        ],
    );

    let run = fixture.verify(&["--test-backup", "--format", "json"]);
    assert_eq!(find_check(&run, "backup").outcome, "passed", "{run:?}");
}

#[test]
fn a_forbidden_create_names_the_missing_verb() {
    let fixture = IncidentFixture::applied();
    fixture.api.deny("create", BACKUP_RESOURCE);
    let run = fixture.verify_once(&["--test-backup"]);
    let message = "the test backup was not created: user `ci` may not `create` `perconaxtradbclusterbackups.pxc.percona.com` in namespace `pxc-a`";
    find_check(&run, "backup")
        .assert_outcome("cannot-tell", message)
        .assert_exit_code(EXTERNAL);
}

#[test]
fn no_test_backup_is_created_until_the_cluster_is_ready() {
    let fixture = IncidentFixture::applied();
    fixture.api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    let run = fixture.verify_once(&["--test-backup"]);
    let report = run.json();
    let names: Vec<&Value> = report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|check| &check["name"])
        .collect();

    assert_eq!(
        names,
        [
            "merged",
            "applied",
            "intended",
            "observed",
            "secret",
            "collector"
        ]
    );
    assert_eq!(fixture.api.writes(), Vec::<String>::new());
}

#[test]
fn a_succeeded_backup_in_another_location_fails() {
    let fixture = IncidentFixture::applied();
    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = succeeded_status();
        backup["status"]["destination"] =
            "s3://pxc-a/cluster1/cluster1-2026-11-22-10:00:00-full".into();
    });
    let run = fixture.verify_once(&[]);
    let message = "it gives `s3://pxc-a/cluster1/cluster1-2026-11-22-10:00:00-full` as its location, which is not below `s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/` of `minio-b-daily`";

    find_check(&run, "place")
        .assert_outcome("failed", message)
        .assert_exit_code(FOUND);
}

fn succeeded_backup(name: &str, storage: &str, created: &str, labels: &Value) -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": name,
            "namespace": "pxc-a",
            "creationTimestamp": created,
            "labels": labels,
        },
        "spec": {"pxcCluster": "cluster1", "storageName": storage},
        "status": succeeded_status(),
    })
}

#[test]
fn a_named_backup_from_before_the_incident_fails() {
    let fixture = IncidentFixture::applied();
    fixture.api.put(succeeded_backup(
        "cron-before",
        "minio-b-daily",
        "2026-11-20T03:00:00Z",
        &json!({}),
    ));
    let run = fixture.verify_once(&["--backup", "cron-before"]);
    let message = "`cron-before` was made at 2026-11-20T03:00:00Z by the API server's clock, before the change at 2026-11-22T10:00:00Z by the clock of its commit";

    find_check(&run, "backup")
        .assert_outcome("failed", message)
        .assert_exit_code(FOUND);
}

#[test]
fn a_test_backup_from_before_the_merge_is_repeated_regardless_of_flux_status() {
    let fixture = IncidentFixture::proposed();
    fixture.merge();
    let merge = fixture.set_commit_date("2026-11-22T11:00:00Z");
    fixture.apply(&merge);
    let labels = json!({"leeward/incident": "minio-a-1122", "leeward/stage": "protect"});
    fixture.api.put(succeeded_backup(
        "leeward-minio-a-1122-1",
        "minio-b-daily",
        "2026-11-22T10:30:00Z",
        &labels,
    ));

    // While Flux's `Ready` condition is `True`, it gives a time of the apply (10:14:07) that is
    // before this Backup. The later date of the merge commit must still decide.
    for ready in ["True", "Unknown"] {
        fixture.api.change(KUSTOMIZATION_PATH, |object| {
            object["status"]["conditions"][0]["status"] = ready.into();
        });
        let run = fixture.verify_at(
            "2026-11-22T12:00:00Z",
            &["--wait-timeout", "0", "--format", "json"],
        );
        let message = "no backup was made on `minio-b-daily`, `minio-b-weekly` since the change at 2026-11-22T11:00:00Z";
        find_check(&run, "backup").assert_outcome("cannot-tell", message);

        let flags = [
            "--wait-timeout",
            "0",
            "--format",
            "json",
            "--backup",
            "leeward-minio-a-1122-1",
        ];

        let run = fixture.verify_at("2026-11-22T12:00:00Z", &flags);
        let message = "`leeward-minio-a-1122-1` was made at 2026-11-22T10:30:00Z by the API server's clock, before the change at 2026-11-22T11:00:00Z by the clock of its commit";
        find_check(&run, "backup").assert_outcome("failed", message);
    }

    fixture.verify_at(
        "2026-11-22T12:00:00Z",
        &["--wait-timeout", "0", "--test-backup"],
    );
    assert_eq!(fixture.api.objects(BACKUP_RESOURCE).len(), 2);
}

#[test]
fn each_named_storage_gets_its_own_test_backup() {
    let fixture = IncidentFixture::applied();
    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    fixture.verify(&[
        "--test-backup",
        "--wait-timeout",
        "0",
        "--test-storage",
        "minio-b-weekly",
    ]);

    let storages: Vec<Value> = fixture
        .api
        .objects(BACKUP_RESOURCE)
        .iter()
        .map(|backup| backup["spec"]["storageName"].clone())
        .collect();

    assert_eq!(storages, ["minio-b-daily", "minio-b-weekly"]);
}

#[test]
fn a_name_that_another_cluster_took_is_skipped() {
    let fixture = IncidentFixture::applied();
    let labels = json!({"leeward/incident": "minio-a-1122", "leeward/stage": "protect"});
    let mut foreign_backup = succeeded_backup(
        "leeward-minio-a-1122-1",
        "minio-b-daily",
        "2026-11-22T10:00:00Z",
        &labels,
    );
    foreign_backup["spec"]["pxcCluster"] = "cluster2".into();

    // The other cluster's Backup appears between leeward's list and create requests.
    let mut pending = Some(foreign_backup);
    fixture.api.before_request(move |line, objects| {
        if line.starts_with("POST")
            && let Some(backup) = pending.take()
        {
            objects.insert(TEST_BACKUP_PATH.to_owned(), backup);
        }
    });

    let run = fixture.verify_once(&["--test-backup"]);
    let message = "`leeward-minio-a-1122-1` was created for another cluster in the meantime";
    find_check(&run, "backup").assert_outcome("waiting", message);

    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    let names: Vec<Value> = fixture
        .api
        .objects(BACKUP_RESOURCE)
        .iter()
        .map(|backup| backup["metadata"]["name"].clone())
        .collect();
    assert_eq!(names, ["leeward-minio-a-1122-1", "leeward-minio-a-1122-2"]);
}

#[test]
fn the_next_command_keeps_following_a_test_backup_on_the_original_storage() {
    let fixture = IncidentFixture::applied();
    let flags = [
        "--test-backup",
        "--test-storage",
        "minio-a",
        "--wait-timeout",
        "0",
        "--format",
        "json",
    ];

    let verdict = fixture.verify(&flags).json();
    let next = verdict["next"].as_str().unwrap();
    assert!(
        next.ends_with("--test-storage minio-a --test-backup"),
        "{next}"
    );

    assert_eq!(fixture.verify(&flags).json()["backup"], verdict["backup"]);
    assert_eq!(fixture.api.writes().len(), 1, "only one Backup is created");
}
