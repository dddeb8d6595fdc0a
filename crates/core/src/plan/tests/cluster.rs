//! The running cluster: what Git says of it, and what only the cluster could tell.

use super::fixture::Case;

#[test]
fn says_what_was_not_checked() {
    Case::failover().says(
        "not-checked",
        "note: not checked without access to the cluster: unfinished Backups on `minio-a`, restores, and whether the cluster is paused",
    );
    let gate = "Backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is on";
    let says = |version: &str| Case::buffer().operator(version).findings("not-checked").ends_with(gate);
    assert!(says("1.19.0") && !says("1.18.0"));
}

#[test]
fn warns_about_a_paused_cluster() {
    Case::failover()
        .know(|subject| subject.bare.is_paused = true)
        .says("cluster-paused", "warn: the cluster is paused (`spec.pause`), so no backup runs\n  hint: pause: false");
}

#[test]
fn names_the_check_and_the_cure_for_a_held_lease() {
    Case::failover().base("allowParallel: false").says(
        "backup-lease",
        "warn: an unfinished Backup on `minio-a` blocks all later ones (`allowParallel: false`)\n  hint: kubectl -n pxc-a get pxc-backup; kubectl -n pxc-a patch job xb-BACKUP --type merge -p '{\"spec\":{\"activeDeadlineSeconds\":1}}'",
    );
    Case::rotate(None).base("allowParallel: false").says("backup-lease", "");
    Case::failover().base("allowParallel: false").operator("1.14.0").says(
        "backup-lease",
        "warn: an unfinished or failed Backup on `minio-a` blocks all later ones (`allowParallel: false`)\n  hint: kubectl -n pxc-a get pxc-backup; kubectl -n pxc-a patch job xb-BACKUP --type merge -p '{\"spec\":{\"activeDeadlineSeconds\":1}}'; kubectl -n pxc-a delete job xb-BACKUP",
    );
    Case::failover().base("allowParallel: false").operator("1.12.0").says("backup-lease", "");
}

#[test]
fn says_what_git_does_not_rotate() {
    Case::rotate(None).says(
        "secret-content",
        "warn: put the new keys into Secret `a-keys` before you merge this, and keep the old keys valid until then",
    );
    Case::rotate(Some("a-keys")).says(
        "secret-content",
        "warn: put the new keys into Secret `a-keys` before you merge this, and keep the old keys valid until then",
    );
    Case::rotate(Some("a-keys-2")).says(
        "old-secret",
        "warn: keep Secret `a-keys` with working keys as long as any Backup uses it (new backups use `a-keys-2`)",
    );
}

#[test]
fn names_the_secrets_that_the_base_names() {
    let stays = |old: &str| {
        format!(
            "warn: keep Secret `{old}` with working keys as long as any Backup uses it (new backups use `a-keys-3`)"
        )
    };
    let merged = Case::rotate(Some("a-keys-2")).merged();
    let again = merged.ask(|request| request.new_secret = Some("a-keys-3".to_owned()));
    again.says("old-secret", &format!("{}\n{}", stays("a-keys-2"), stays("a-keys")));
}
