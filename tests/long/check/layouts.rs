//! Runs the constructed repositories in which a setting is unknown to leeward, or a Restore would fail.

use serde_json::json;

use crate::support::data;
use crate::support::repo::{Run, TestRepo, copy_dir};
use crate::support::restore::{assert_restore_warning, restore, restore_findings};
use crate::support::stored_sites::unwrapped;
use crate::support::two_sites::{CLUSTER, NO_CONTEXTS, SITES, TwoSites};

fn commit_layout(name: &str) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&data::folder(name), &repo.path());
    repo.commit("Add the layout");
    repo
}

/// Previews a branch that deploys the layout's `restore.yaml`.
fn preview_restore(repo: &TestRepo) -> Run {
    repo.git(&["switch", "-q", "--detach", "main"]);
    repo.git(&["mv", "restore.yaml", "db"]);
    repo.append("db/kustomization.yaml", "- restore.yaml\n");
    repo.commit("Restore");
    repo.leeward(&["preview", "--base", "main", "--git-only", "--format=json"])
}

#[track_caller]
fn assert_says(run: &Run, expected: &str) {
    assert!(unwrapped(run).contains(expected), "{run:?}");
}

#[test_with::path(../shared/data/more-layouts/newer-operator)]
#[test]
fn a_newer_operator_and_its_fields_are_named_as_unknown() {
    let repo = commit_layout("more-layouts/newer-operator");

    let check = repo.leeward(&["check", "--git-only", "--details"]);
    assert_says(&check, "version 1.21.0 is newer than 1.20.0");
    assert!(!check.stdout.contains("move it"), "{check:?}");

    let dropped = "does not get `encryptionKeySecret` of `minio-a`";
    assert_says(&repo.leeward(&["plan"]), dropped);
    assert_says(&repo.leeward(&["propose"]), dropped);
}

#[test_with::path(../shared/data/more-layouts/restore-keyring-file)]
#[test]
fn check_and_preview_name_a_keyring_file() {
    let repo = commit_layout("more-layouts/restore-keyring-file");

    assert_says(&repo.leeward(&["check", "--git-only"]), "keyring in a file");
    assert_restore_warning(&preview_restore(&repo).json(), "keyring in a file");
}

#[test_with::path(../shared/data/more-layouts/restore-reads-own-binlogs)]
#[test]
fn preview_finds_the_binlogs_of_another_cluster_until_its_hint_is_followed() {
    let repo = commit_layout("more-layouts/restore-reads-own-binlogs");
    assert_restore_warning(
        &preview_restore(&repo).json(),
        "has the binlogs of cluster `shop/clone`",
    );

    repo.git(&["switch", "-q", "main"]);
    let storage = "s3: {bucket: home/orders/binlogs, region: us-east-1, endpointUrl: 'https://minio.a.example:9000', credentialsSecret: keys-a}";
    repo.replace("restore.yaml", "storageName: minio-a-binlogs", storage);
    repo.commit("Follow the hint");

    let run = preview_restore(&repo);
    assert!(!run.stdout.contains("restore-target-missed"), "{run:?}");
}

#[test]
fn preview_tells_the_binlogs_of_same_named_clusters_apart() {
    let s3 = |folder: String| json!({"endpointUrl": "http://127.0.0.1:1", "bucket": folder, "region": "us-east-1", "credentialsSecret": "keys"});
    let sites = TwoSites::new(NO_CONTEXTS);
    let repo = &sites.repo;
    for site in SITES {
        sites.unshare_base(site);
        let manifest = CLUSTER.replace("bucket: pxc/", &format!("bucket: pxc/{site}/"));
        repo.write(&format!("{site}/db.yaml"), &manifest);
    }
    repo.commit("Give each site its own folders");

    for (backup_site, binlog_site) in [("eu", "eu"), ("eu", "us"), ("us", "eu"), ("us", "us")] {
        let spec = json!({
            "backupName": null,
            "backupSource": {
                "destination": format!("s3://pxc/{backup_site}/full/db-2026-11-22-03:00:00-full"),
                "s3": s3(format!("pxc/{backup_site}/full")),
            },
            "pitr": {"type": "latest", "backupSource": {"s3": s3(format!("pxc/{binlog_site}/binlogs"))}},
        });
        repo.git(&["switch", "-q", "--detach", "main"]);
        repo.append(
            "eu/db.yaml",
            &format!("---\n{}\n", restore("shop", "first", &spec)),
        );
        repo.commit("Restore");

        let run = repo.leeward(&["preview", "--base", "main", "--git-only", "--format=json"]);

        let warnings = restore_findings(&run.json(), "warn").concat();
        assert_eq!(
            warnings.contains("restore-target-missed"),
            backup_site != binlog_site,
            "{warnings}"
        );
    }
}

#[test_with::path(../shared/data/more-layouts/helmcharts-beside-cluster)]
#[test]
fn a_chart_that_cannot_be_rendered_does_not_hide_a_manifest() {
    let repo = commit_layout("more-layouts/helmcharts-beside-cluster");
    repo.replace(
        "app/kustomization.yaml",
        "https://charts.example",
        "http://127.0.0.1:1",
    );
    repo.commit("Use a local address");

    let plan = repo.leeward(&["plan", "--format=json"]).success();
    assert!(plan.stdout.contains("charts-not-built"), "{plan:?}");

    repo.leeward(&["propose"]).success();
    let branch = repo.git(&["branch", "--list", "--format=%(refname:short)", "leeward/*"]);
    let kustomization = repo.show(&branch, "app/kustomization.yaml");
    assert!(
        kustomization.contains("helmCharts:") && kustomization.contains("components:"),
        "{kustomization}"
    );
}

#[test_with::path(../shared/data/masks/cron-message)]
#[test]
fn a_cron_error_names_the_weekday() {
    let repo = commit_layout("masks/cron-message");

    assert_says(&repo.leeward(&["check", "--git-only"]), "Sunday is `0`");
}
