//! Tests of the guards for paused clusters, blocked backups and rotated Secrets.
//!
//! In the fixture, the affected storage is `minio-a`, with Secret `a-keys`. `PlanCase::rotate`
//! takes the name of the new Secret, or `None` to keep the name. An expected `""` means no finding.

use super::fixture::PlanCase;

#[test]
fn lists_the_checks_that_need_cluster_access() {
    PlanCase::failover().assert_findings(
        "not-checked",
        "note: not checked without access to the cluster: unfinished Backups on `minio-a`, \
         restores, and whether the cluster is paused",
    );
    let gate = "Backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is on";
    let mentions_gate = |version: &str| {
        PlanCase::buffer()
            .with_operator(version)
            .findings("not-checked")
            .ends_with(gate)
    };

    assert!(mentions_gate("1.19.0") && !mentions_gate("1.18.0"));
}

#[test]
fn warns_about_a_paused_cluster() {
    PlanCase::failover()
        .with_subject(|subject| subject.without_overlay.is_paused = true)
        .assert_findings(
            "cluster-paused",
            "warn: the cluster is paused (`spec.pause`), so no backup runs\n  \
             hint: pause: false",
        );
}

#[test]
fn warns_that_an_unfinished_backup_blocks_later_ones() {
    PlanCase::failover()
        .patch_manifest("allowParallel: false")
        .assert_findings(
            "backup-lease",
            "warn: any unfinished Backup on `minio-a` blocks all later ones (`allowParallel: \
             false`)\n  \
             hint: kubectl --context CONTEXT -n pxc-a get pxc-backup; \
             kubectl --context CONTEXT -n pxc-a patch job xb-BACKUP \
             --type merge -p '{\"spec\":{\"activeDeadlineSeconds\":1}}'",
        );

    // A key rotation is not an outage, so no Backup is stuck.
    PlanCase::rotate(None)
        .patch_manifest("allowParallel: false")
        .assert_findings("backup-lease", "");

    // Operator 1.14 also waits for failed Jobs.
    PlanCase::failover()
        .patch_manifest("allowParallel: false")
        .with_operator("1.14.0")
        .assert_findings(
            "backup-lease",
            "warn: any unfinished or failed Backup on `minio-a` blocks all later ones \
             (`allowParallel: false`)\n  \
             hint: kubectl --context CONTEXT -n pxc-a get pxc-backup; \
             kubectl --context CONTEXT -n pxc-a patch job xb-BACKUP \
             --type merge -p '{\"spec\":{\"activeDeadlineSeconds\":1}}'; \
             kubectl --context CONTEXT -n pxc-a delete job xb-BACKUP",
        );

    // Operator 1.12 has no `allowParallel`.
    PlanCase::failover()
        .patch_manifest("allowParallel: false")
        .with_operator("1.12.0")
        .assert_findings("backup-lease", "");
}

#[test]
fn a_rotation_names_the_secret_to_update_or_keep() {
    PlanCase::rotate(None).assert_findings(
        "secret-content",
        "warn: put the new keys into Secret `a-keys` before you merge this, because the \
         binlog collector reads them when it restarts; do not disable a working key before that",
    );
    PlanCase::rotate(Some("a-keys")).assert_findings(
        "secret-content",
        "warn: put the new keys into Secret `a-keys` before you merge this, because the \
         binlog collector reads them when it restarts; do not disable a working key before that",
    );

    PlanCase::rotate(Some("a-keys-2")).assert_findings(
        "old-secret",
        "warn: keep Secret `a-keys` with working keys as long as any Backup uses it (new \
         backups use `a-keys-2`)",
    );
}

#[test]
fn a_repeated_rotation_warns_about_both_previous_secrets() {
    let keep_warning = |old: &str| {
        format!(
            "warn: keep Secret `{old}` with working keys as long as any Backup uses it (new backups use `a-keys-3`)"
        )
    };
    let merged = PlanCase::rotate(Some("a-keys-2")).merged();
    let again = merged.with_request(|request| request.new_secret = Some("a-keys-3".to_owned()));

    again.assert_findings(
        "old-secret",
        &format!("{}\n{}", keep_warning("a-keys-2"), keep_warning("a-keys")),
    );
}
