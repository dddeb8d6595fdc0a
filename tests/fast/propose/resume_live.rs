//! The resume stage turns point-in-time recovery on again, once a backup has succeeded on the new
//! storage. In these tests, leeward looks for that Backup in the live cluster.

use serde_json::{Value, json};

use crate::propose::resume::{
    PROPOSE_RESUME, RESUME_BRANCH, rejection_reason, repo_after_failover,
};
use crate::support::exit_code::EXTERNAL;
use crate::support::json::merge_json;
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::repo::{Run, TestRepo};

/// Returns a Backup of the cluster, changed by a patch.
fn backup(name: &str, patch: &Value) -> Value {
    let mut backup = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": name,
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T10:14:31Z",
        },
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-b-daily"},
        "status": {
            "state": "Succeeded",
            "completed": "2026-11-22T10:18:43Z",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-x-full",
            "s3": {
                "bucket": "pxc-dr/clusters/prod-a/pxc/cluster1/daily",
                "endpointUrl": "https://minio.b.example:9000",
            },
        },
    });
    merge_json(&mut backup, patch);
    backup
}

/// Proposes the resume stage against an API server that has these Backups.
fn resume_with_backups(repo: &TestRepo, backups: &[Value], flags: &[&str]) -> Run {
    let list = (
        pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
        backup_list(backups),
    );
    let kubeconfig = serve_json(repo, [list]);
    repo.leeward(
        &[
            &PROPOSE_RESUME[..],
            &[
                "--context",
                "prod-a",
                "--kubeconfig",
                kubeconfig.to_str().unwrap(),
            ],
            flags,
        ]
        .concat(),
    )
}

#[test]
fn the_newest_successful_live_backup_is_the_proof() {
    let repo = repo_after_failover();
    let backups = [
        backup("first", &json!({})),
        backup(
            "newest",
            &json!({"metadata": {"creationTimestamp": "2026-11-22T11:00:00Z"}}),
        ),
        backup(
            "running",
            &json!({
                "metadata": {"creationTimestamp": "2026-11-22T12:00:00Z"},
                "status": {"state": "Running"},
            }),
        ),
    ];

    let run = resume_with_backups(&repo, &backups, &["--details"]);
    run.assert_clean_exit();
    let file = repo.show(
        RESUME_BRANCH,
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
    );

    assert!(file.contains("confirmed_backup: \"newest\""), "{file}");
    let expected =
        "backup-verified: Backup `newest` succeeded on `minio-b-daily`, according to the cluster\n";
    assert!(run.stdout.contains(expected), "{run:?}");
}

#[test]
fn rejects_live_backups_that_failed_or_do_not_match() {
    let repo = repo_after_failover();
    let rejection = |backups: &[Value], flags: &[&str]| {
        rejection_reason(&resume_with_backups(&repo, backups, flags))
    };
    let no_proof = "no Backup succeeded on `minio-b-daily`, `minio-b-weekly` since the change was merged at 2026-11-22T10:00:00Z";
    assert_eq!(rejection(&[], &[]), no_proof);

    let failed = &json!({"status": {"state": "Failed"}});
    let too_early = &json!({"metadata": {"creationTimestamp": "2026-11-22T09:59:59Z"}});
    let being_deleted = &json!({"metadata": {"deletionTimestamp": "2026-11-22T11:00:00Z"}});
    let other_storage = &json!({"spec": {"storageName": "archive"}});
    let other_cluster = &json!({"spec": {"pxcCluster": "cluster2"}});
    let on_volume = &json!({"status": {"destination": "pvc/xb-1"}});
    let wrong_bucket = &json!({"status": {"destination": "s3://pxc-a/cluster1-x-full"}});

    let invalid_backups = [
        failed,
        too_early,
        being_deleted,
        other_storage,
        other_cluster,
        on_volume,
        wrong_bucket,
    ]
    .map(|patch| backup("x", patch));
    assert_eq!(rejection(&invalid_backups, &[]), no_proof);

    // If the user names a Backup, leeward explains why it does not count.
    let rejection_by_name =
        |patch: &Value| rejection(&[backup("mine", patch)], &["--confirmed-backup", "mine"]);
    assert_eq!(
        rejection_by_name(failed),
        "Backup `mine` does not count: it is Failed"
    );
    assert_eq!(
        rejection_by_name(too_early),
        "Backup `mine` does not count: it was made at 2026-11-22T09:59:59Z by the API server's clock, before the change \
         at 2026-11-22T10:00:00Z by the clock of its commit"
    );
    assert_eq!(
        rejection_by_name(being_deleted),
        "Backup `mine` does not count: it is being deleted since 2026-11-22T11:00:00Z"
    );
    assert_eq!(
        rejection_by_name(other_cluster),
        "the cluster has no Backup `mine` for `cluster1`"
    );
    assert!(
        rejection_by_name(wrong_bucket)
            .starts_with("Backup `mine` does not count: it gives `s3://pxc-a/cluster1-x-full`")
    );
}

#[test]
fn a_forbidden_backup_list_is_an_error_and_not_an_empty_list() {
    let repo = repo_after_failover();
    let denied = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "code": 403,
        "reason": "Forbidden",
        "message": "no",
    });
    let kubeconfig = serve_json(
        &repo,
        [(pxc_path("pxc-a", "perconaxtradbclusterbackups", ""), denied)],
    );
    let run = repo.leeward(
        &[
            &PROPOSE_RESUME[..],
            &["--kubeconfig", kubeconfig.to_str().unwrap()],
        ]
        .concat(),
    );

    let permission = "`list` of `perconaxtradbclusterbackups.pxc.percona.com` in namespace `pxc-a`";
    let grant =
        "grant verb `list` on `perconaxtradbclusterbackups.pxc.percona.com` in namespace `pxc-a`";
    let error = format!(
        "error: failed to look for a backup of `pxc-a/cluster1`\ncaused by: {permission} is forbidden: no\nhint: {grant}\n"
    );
    assert_eq!(
        (run.code, run.stdout.as_str(), run.stderr),
        (EXTERNAL, "", error)
    );
}
