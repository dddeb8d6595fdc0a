//! Tests `leeward status` with information from outside Git: the live cluster, and flags that give
//! retention times.
//!
//! The fixture has a merged failover from `minio-a` to `minio-b`. `serve_json` starts a fake API
//! server and writes `../kubeconfig` for it.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::status::repo_with_merged_proposal;

#[test]
fn retention_flags_replace_the_assumed_times() {
    let repo = repo_with_merged_proposal();
    let flags = [
        "--lifecycle-days",
        "30",
        "--binlog-expire-seconds",
        "604800",
    ];

    let run = repo.leeward_details(&[&["status"][..], &flags].concat());
    run.assert_clean_exit();
    assert!(run.stdout.contains("lifecycle: after 30 days\n"), "{run:?}");
    assert!(
        run.stdout
            .contains("binlogs: the nodes keep them for 7 d\n"),
        "{run:?}"
    );
    assert!(!run.stdout.contains("whether lifecycle rules"), "{run:?}");

    let run = repo.leeward(&["status", "--lifecycle-days", "0"]);
    assert_eq!(run.code, USAGE, "{run:?}");
}

fn succeeded_and_failed_backups() -> Value {
    let backup = |name: &str, storage: &str, created: &str, status: Value| {
        json!({
            "metadata": {"name": name, "namespace": "pxc-a", "creationTimestamp": created,
                "labels": {"percona.com/backup-ancestor": "1a2b3-daily-minio-a-1122"}},
            "spec": {"pxcCluster": "cluster1", "storageName": storage}, "status": status,
        })
    };
    let succeeded = json!({"state": "Succeeded", "completed": "2026-11-23T00:04:00Z",
        "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-x-full"});
    let failed = json!({"state": "Failed"});

    backup_list(&[
        backup("cron-1", "minio-b-daily", "2026-11-23T00:00:12Z", succeeded),
        backup("cron-2", "minio-b-daily", "2026-11-24T00:00:12Z", failed),
    ])
}

#[test]
fn verbose_mode_logs_kubernetes_requests() {
    let repo = repo_with_merged_proposal();
    serve_json(&repo, []);

    let run = repo.leeward(&[
        "status",
        "-v",
        "--kubeconfig",
        "../kubeconfig",
        "--context",
        "prod-a",
    ]);

    let line = run
        .stderr
        .lines()
        .find(|line| line.contains("] kubernetes GET http://127.0.0.1:"));
    assert!(
        line.is_some_and(|line| line.contains("/apis/pxc.percona.com/v1/")),
        "{run:?}"
    );
}

#[test]
fn details_show_the_cluster_state_its_backups_and_missed_runs() {
    let repo = repo_with_merged_proposal();
    let backup_spec = json!({
        "schedule": [
            {"name": "daily-minio-a-1122", "schedule": "0 0 * * *", "storageName": "minio-b-daily"},
        ],
        "storages": {"minio-b-daily": {"type": "s3", "s3": {"bucket": "pxc-dr"}}},
        "pitr": {"enabled": false, "storageName": "minio-b-binlogs"},
    });
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "cluster1", "namespace": "pxc-a", "generation": 3},
        "spec": {"backup": backup_spec}, "status": {"state": "ready", "observedGeneration": 3},
    });
    let bodies = [
        (
            pxc_path("pxc-a", "perconaxtradbclusters", "cluster1"),
            cluster,
        ),
        (
            pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
            succeeded_and_failed_backups(),
        ),
    ];

    serve_json(&repo, bodies);
    let args = [
        "status",
        "--kubeconfig",
        "../kubeconfig",
        "--context",
        "prod-a",
    ];

    let run = repo.leeward_with_env(
        &args,
        &[
            ("LEEWARD_NOW", "2026-11-26T09:00:00Z"),
            ("LEEWARD_DETAILS", "1"),
        ],
    );

    run.assert_clean_exit();

    let head = repo.git(&["rev-parse", "--short=7", "HEAD"]);
    insta::assert_snapshot!(run.stdout.replace(&head, "ID"), @r"
    INCIDENT      CLUSTER         FROM → TO                     STAGE    AGE
    minio-a-1122  pxc-a/cluster1  minio-a and 1 more → minio-b  protect  3 d 23 h

    minio-a-1122 of pxc-a/cluster1
      state     in main since ID
      storages  minio-a, minio-a-binlogs
      live      cluster ready
                Backup cron-2 on `minio-b-daily`: Failed 2026-11-24 00:00 UTC
                Backup cron-1 on `minio-b-daily`: Succeeded 2026-11-23 00:00 UTC
      clock     deadline: from 2026-12-23 00:04 UTC, the database may purge binlogs that were not
                uploaded. You could then not restore to the times that they cover
                at risk now: the changes of the last 3 d 8 h. The operator reports a restore point at
                2026-11-23 00:04 UTC (end of `cron-1`)
                not checked: whether that restore works: `leeward backups --verify --read-secrets`
                checks it
                newest backup: 2026-11-23 00:04 UTC (`daily-minio-a-1122` on `minio-b-daily`)
                point in time: off
                missed: `daily-minio-a-1122`: 1 backup failed (first 2026-11-24 00:00 UTC), 2 runs did
                not start (first 2026-11-25 00:00 UTC)
                due next: `daily-minio-a-1122` 2026-11-27 00:00 UTC
                binlogs: the nodes keep them for 30 d, the ones that are needed until 2026-12-23 00:04
                UTC
                not known: whether lifecycle rules of a bucket delete old backups
                assumed: the operator's container runs in UTC, and so do crons without a time zone
                assumed: `binlog_expire_logs_seconds` is 2592000, the default of MySQL 8: nothing in
                `spec.pxc.configuration` sets it
                assumed: no node lost its binlogs through a full volume or by hand
                assumed: no Backup object was deleted by hand
      note      stage protect is merged, but the cluster does not have it. To find out why
                hint: leeward verify --incident minio-a-1122 --context prod-a --kubeconfig ../kubeconfig
      next      leeward propose --incident minio-a-1122 --stage resume --confirmed-backup cron-1 --context prod-a --kubeconfig ../kubeconfig
      warning   pitr-gap: incident `minio-a-1122` keeps point-in-time recovery off until its next stage
                is merged
    ");
}

#[test]
fn backups_on_a_storage_that_is_no_longer_used_are_summarized_in_one_line() {
    let repo = repo_with_merged_proposal();
    let backup = |name: &str, storage: &str| {
        json!({
            "metadata": {"name": name, "namespace": "pxc-a"},
            "spec": {"pxcCluster": "cluster1", "storageName": storage},
        })
    };
    let backups = backup_list(&[backup("old-1", "minio-a"), backup("new-1", "minio-b-daily")]);

    // While point-in-time recovery is on, the binlogs keep `minio-a` in use.
    for is_pitr_enabled in [false, true] {
        let cluster = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "cluster1", "namespace": "pxc-a"},
            "spec": {"backup": {"pitr": {"enabled": is_pitr_enabled, "storageName": "minio-a"}}},
        });
        let bodies = [
            (
                pxc_path("pxc-a", "perconaxtradbclusters", "cluster1"),
                cluster,
            ),
            (
                pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
                backups.clone(),
            ),
        ];

        serve_json(&repo, bodies);

        let run = repo.leeward(&["status", "--kubeconfig", "../kubeconfig"]);
        run.assert_clean_exit();

        let line = "  old       backups left behind: old-1: leeward backups --cluster pxc-a/cluster1 --kubeconfig ../kubeconfig\n";
        assert_eq!(run.stdout.contains(line), !is_pitr_enabled, "{run:?}");
    }
}

#[test]
fn a_missing_or_forbidden_cluster_is_reported_as_not_read() {
    let repo = repo_with_merged_proposal();

    // The API server does not have the cluster.
    let no_backups = backup_list(&[]);
    serve_json(
        &repo,
        [(
            pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
            no_backups,
        )],
    );

    let run = repo.leeward_details(&["status", "--kubeconfig", "../kubeconfig"]);
    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("\n  live      not read: `pxc-a/cluster1` is not in context `prod-a`"),
        "{run:?}"
    );

    let summary = repo.leeward(&["status", "--kubeconfig", "../kubeconfig"]);
    assert!(
        summary
            .stdout
            .contains("\n  unchecked `pxc-a/cluster1` is not in context `prod-a`"),
        "{summary:?}"
    );

    // The API server forbids listing Backups.
    let denied = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "code": 403,
        "reason": "Forbidden",
        "message": "no",
    });
    serve_json(
        &repo,
        [(pxc_path("pxc-a", "perconaxtradbclusterbackups", ""), denied)],
    );
    let run = repo.leeward_details(&["status", "--kubeconfig", "../kubeconfig"]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stdout
            .contains("            not read: `list` of `perconaxtradbclusterbackups.pxc.percona.com` in namespace"),
        "{run:?}"
    );
    assert!(
        run.stderr
            .starts_with("error: failed to read the cluster: `list` of "),
        "{run:?}"
    );

    // A missing kubeconfig is invalid input, so there is no report at all.
    let run = repo.leeward(&["status", "--kubeconfig", "nope"]);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
}
