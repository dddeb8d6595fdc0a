//! `preview` checks a new Restore against the live cluster, its backup and its binlogs.

use serde_json::{Value, json};

use crate::support::exit_code::EXTERNAL;
use crate::support::object_store::ObjectStore;
use crate::support::repo::Run;
use crate::support::restore::{assert_restore_warning, restore, restore_findings};
use crate::support::stored_backup::{BackupFiles, CLUSTER_UUID};
use crate::support::stored_sites::{StoredSites, operator_pod};

const CLUSTER_PATH: &str = "/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db";

/// Only `eu` has the Backup `first`, from 08:00, and binlogs until 08:31.
fn start() -> StoredSites {
    let stored = StoredSites::start();
    let eu = stored.site("eu");
    eu.api.put(operator_pod("1.20.0"));
    eu.add_backup("first", "08:00", 100);
    eu.add_binlog("08:00", "90-110");
    eu.add_binlog("08:30", "111-120");
    eu.set_backup_status("first", "latestRestorableTime", "2026-11-22T09:31:00Z");
    stored
}

fn run_preview(stored: &StoredSites, site: &str, manifest: &str, flags: &[&str]) -> Run {
    let repo = &stored.sites.repo;
    repo.git(&["switch", "-q", "--detach", "main"]);
    repo.append(&format!("{site}/db.yaml"), &format!("---\n{manifest}\n"));
    repo.commit("Restore");
    let run = stored.leeward(&[&["preview", "--controller=flux"], flags].concat());
    repo.git(&["switch", "-q", "main"]);
    run
}

fn preview(stored: &StoredSites, site: &str, patch: &Value) -> Value {
    let manifest = restore("shop", "r", patch).to_string();
    run_preview(
        stored,
        site,
        &manifest,
        &["--secrets=keyed-digest", "--format=json"],
    )
    .json()
}

fn pitr(kind: &str, field: &str, value: &str) -> Value {
    json!({"pitr": {"type": kind, field: value, "backupSource": {"storageName": "old-binlogs"}}})
}

fn date(time: &str) -> Value {
    pitr("date", "date", &format!("2026-11-22 {time}"))
}

#[test]
fn says_first_what_is_erased_and_then_what_was_not_checked() {
    let stored = start();
    let manifest = restore("shop", "r", &date("08:15:00")).to_string();

    let run = run_preview(&stored, "eu", &manifest, &[]);

    insta::assert_snapshot!(run.stdout.split("\n\n").next().unwrap());
    assert!(!stored.site("eu").api.received("/secrets/"));
}

#[test]
fn the_backup_has_to_be_on_the_site_of_the_restore() {
    let stored = start();
    assert_restore_warning(&preview(&stored, "eu", &json!({})), "");
    assert_restore_warning(
        &preview(&stored, "us", &json!({})),
        "Backup `first` does not exist",
    );
}

#[test]
fn the_target_has_to_be_between_the_backup_and_the_first_gap() {
    let stored = start();
    let latest = pitr("latest", "gtid", "");
    assert_restore_warning(&preview(&stored, "eu", &latest), "");

    stored.site("eu").add_binlog("09:30", "131-140");
    let transaction =
        |number: u32| pitr("transaction", "gtid", &format!("{CLUSTER_UUID}:{number}"));
    for (patch, expected) in [
        (date("08:15:00"), ""),
        (date("07:00:00"), "earlier than the backup"),
        (date("09:30:30"), "gap of 10 transactions"),
        (date("11:00:00"), "in the future"),
        (date("8:15"), "no valid target"),
        (transaction(101), ""),
        (transaction(100), "restore-target-missed"),
        (transaction(135), "restore-target-missed"),
        (latest, "gap of 10 transactions"),
    ] {
        assert_restore_warning(&preview(&stored, "eu", &patch), expected);
    }
}

#[test]
fn the_backup_has_to_be_complete_and_to_fit_the_cluster() {
    let stored = start();
    let eu = stored.site("eu");
    let files =
        BackupFiles::new(100).with_file("xtrabackup_info", "server_version = 8.0.42-33.1\n");
    eu.old
        .put("pxc", files.objects("eu/full/db-2026-11-22-08:00:00-full"));
    let pxc = "pxc: {image: 'pxc:8.4.7', volumeSpec: {persistentVolumeClaim: {resources: {requests: {storage: 1Ki}}}}}";
    stored.sites.edit(
        "eu/db.yaml",
        "  backup:\n",
        &format!("  {pxc}\n  backup:\n"),
    );

    let report = preview(&stored, "eu", &json!({}));
    assert_restore_warning(&report, "image-mismatch: the backup is from MySQL 8.0");
    assert_restore_warning(&report, "a volume of only 1Ki");

    eu.add_backup("first", "09:00", 100).lose_a_chunk();
    assert_restore_warning(&preview(&stored, "eu", &json!({})), "backup-damaged");
}

#[test]
fn the_cluster_has_to_be_ready_and_free() {
    let stored = start();
    let api = stored.site("eu").api;
    api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    api.put(restore("shop", "earlier", &json!({})));

    let report = preview(&stored, "eu", &json!({}));

    assert_restore_warning(&report, "is `initializing`, not `ready`");
    assert_restore_warning(&report, "restore-unfinished: Restore `earlier`");
}

#[test]
fn a_backup_that_may_not_be_read_is_not_called_missing() {
    let stored = start();
    stored
        .site("eu")
        .api
        .deny("get", "perconaxtradbclusterbackups");

    let report = preview(&stored, "eu", &json!({}));

    assert_restore_warning(&report, "");
    assert!(
        restore_findings(&report, "note")
            .concat()
            .contains("not-checked: whether the Backup exists")
    );
}

#[test]
fn no_key_goes_to_an_endpoint_that_only_the_change_names() {
    let stored = start();
    let other = ObjectStore::start();
    let s3 = json!({"bucket": "pxc", "endpointUrl": other.endpoint(), "credentialsSecret": "keys"});

    for patch in [
        json!({"backupName": null, "backupSource": {"destination": "s3://pxc/x", "storageName": "old", "s3": s3}}),
        json!({"pitr": {"type": "latest", "backupSource": {"s3": s3}}}),
    ] {
        let notes = restore_findings(&preview(&stored, "eu", &patch), "note");
        assert!(
            notes.concat().contains("sends a key only to an endpoint"),
            "{notes:?}"
        );
    }
    assert!(other.s3.server.requests().is_empty());
}

#[test]
fn the_manifest_that_leeward_prints_gets_no_warning() {
    let stored = StoredSites::resumed();
    let eu = stored.site("eu");
    eu.api.put(operator_pod("1.20.0"));
    eu.add_backup("daily", "08:00", 100);
    eu.add_binlog("09:00", "90-150");
    stored.leeward(&[
        "verify",
        "--cluster=eu:shop/db",
        "--wait-timeout=0",
        "--read-secrets",
        "--restore-manifest=../restore.yaml",
    ]);

    let manifest = stored.sites.repo.read("../restore.yaml");
    assert!(manifest.contains("pitr:"), "{manifest}");
    let run = run_preview(
        &stored,
        "eu",
        &manifest,
        &["--secrets=keyed-digest", "--format=json"],
    );
    assert_restore_warning(&run.json(), "");
}

#[test]
fn an_operator_without_a_pod_is_listed_as_not_checked() {
    let stored = start();
    for (site, is_listed) in [("eu", false), ("us", true)] {
        let notes = restore_findings(&preview(&stored, site, &json!({})), "note").concat();
        assert_eq!(
            notes.contains("which version of the operator runs"),
            is_listed,
            "{notes}"
        );
    }
}

#[test]
fn an_unreachable_site_fails_only_the_preview_of_its_own_restore() {
    let stored = start();
    stored.site("us").api.set_down(true);

    assert_restore_warning(&preview(&stored, "eu", &json!({})), "");
    let run = run_preview(
        &stored,
        "us",
        &restore("shop", "r", &json!({})).to_string(),
        &[],
    );
    assert_eq!(run.code, EXTERNAL, "{run:?}");
}

#[test]
fn git_alone_shows_mistakes_in_the_restore_the_cluster_and_the_configuration() {
    let stored = start();
    stored.sites.edit("leeward.yaml", "targets:", "tragets:");
    stored.sites.edit("eu/db.yaml", "keep: 3", "kepe: 3");
    let manifest = "\
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBClusterRestore
metadata: {name: r, namespace: shop}
spec:
  pxcCluster: db
  backupName: first
  pitr:
    type: date
    date: 2026-11-22 05:00:00
    backupSource:
      s3: {bucket: logs, credentialSecret: keys}";

    let repo = &stored.sites.repo;
    repo.git(&["switch", "-q", "--detach", "main"]);
    repo.append("eu/db.yaml", &format!("---\n{manifest}\n"));
    repo.commit("Restore");

    let run = repo.leeward(&["preview", "--git-only", "--format=json"]);

    for expected in [
        "config-invalid",
        "rename it to `keep`",
        "rename it to `credentialsSecret`",
        "hangs after the data is erased",
        "kustomize rewrites an unquoted date",
    ] {
        assert!(run.stdout.contains(expected), "{expected}: {run:?}");
    }
}

#[test]
fn a_correction_in_the_same_merge_does_not_reach_the_backup() {
    let stored = start();
    let repo = &stored.sites.repo;
    let correct = repo.read("eu/db.yaml");
    repo.write(
        "eu/db.yaml",
        &correct.replace(", credentialsSecret: keys", ""),
    );
    repo.commit("Use the role of the node");
    repo.git(&["switch", "-q", "--detach", "main"]);
    repo.write(
        "eu/db.yaml",
        &format!("{correct}---\n{}", restore("shop", "r", &json!({}))),
    );
    repo.commit("Restore");

    let run = repo.leeward(&["preview", "--base=main", "--git-only", "--format=json"]);

    assert_restore_warning(&run.json(), "`old` has no `credentialsSecret`");
}
