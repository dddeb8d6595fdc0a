//! `advance`, `check` and `diagnose` agree on a cluster that only seems to have a usable backup.

use serde_json::json;

use crate::support::advance::world::World;
use crate::support::http::Response;
use crate::support::object_store::ObjectStore;
use crate::support::s3::{FakeS3, s3_error};
use crate::support::stored_backup::BackupFiles;
use crate::support::two_sites::{CLUSTER, MANIFEST};

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_backup_that_cannot_be_downloaded_is_not_healthy() {
    for response in [s3_error(500, "InternalError"), Response::Disconnect] {
        let server =
            FakeS3::start().on(|request| request.path.ends_with("db-1-full.md5"), response);
        let store = ObjectStore::behind(server);
        for backup in ["full/db-1-full", "full/db-2-full"] {
            store.put("pxc", BackupFiles::new(10).objects(backup));
        }
        let mut world = World::without_backups(|repo| {
            repo.write(
                MANIFEST,
                &CLUSTER.replace("http://127.0.0.1:1", &store.endpoint()),
            );
            repo.replace(MANIFEST, "enabled: true", "enabled: false");
            repo.append("leeward.yaml", "readSecrets: true\n");
        });
        for site in &world.sites {
            site.schedule_backup(world.now);
            site.run_backups(world.now, |_| None);
        }

        let report = world.advance();
        let verdicts = &report.0["protection"];
        assert_eq!(
            [&verdicts[0]["state"], &verdicts[1]["state"]],
            ["unprotected", "protected"]
        );
        report.assert_reasons(["no-failure"; 2]);

        let diagnosis = world.run(&[
            "diagnose",
            "--cluster",
            "eu:shop/db",
            "--context",
            "eu",
            "--format",
            "json",
        ]);
        assert_eq!(
            diagnosis.json()["calls_for"],
            "take-backup",
            "{diagnosis:?}"
        );

        world.pass_minutes(10);
        world.advance().assert_reasons(["backup", "no-failure"]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failed_replay_fails_both_jobs_until_a_backup_follows() {
    let mut world = World::healthy();
    world.sites[0].api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "undo", "namespace": "shop", "creationTimestamp": world.now.to_string()},
        "spec": {"pxcCluster": "db"},
        "status": {"state": "Failed", "clusterSize": 3, "comments": "run pitr: job failed"},
    }));
    let is_reported_by_check = |world: &mut World| {
        let check = world.run(&["check", "--format", "json"]);
        check.stdout.contains("restore-incomplete")
    };

    world.advance().assert_reasons(["diagnosis", "no-failure"]);
    assert!(is_reported_by_check(&mut world));
    assert!(world.sites[0].test_backups().is_empty());
    let diagnosis = world.run(&["diagnose", "--cluster", "eu:shop/db", "--context", "eu"]);
    assert_eq!(diagnosis.code, 4, "{diagnosis:?}");
    assert!(
        diagnosis.stdout.contains("job/pitr-job-undo-db")
            && diagnosis.stdout.contains("restore-incomplete"),
        "{diagnosis:?}"
    );

    world.run_schedules();
    world.advance().assert_reasons(["no-failure"; 2]);
    assert!(!is_reported_by_check(&mut world));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_stage_whose_only_backup_is_deleted_gets_another_at_once() {
    let mut world = World::failed_over();
    let site = &world.sites[0];
    for backup in site.test_backups() {
        site.delete_backup(backup["metadata"]["name"].as_str().unwrap());
    }

    world.advance();

    assert_eq!(world.sites[0].test_backups().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_resize_without_a_condition_gets_the_time_of_an_upgrade() {
    let mut world = World::healthy();
    let mut resizing = world.sites[0].cluster();
    resizing["status"]["state"] = "initializing".into();
    world.sites[0].api.put(resizing);
    world.now = "2026-11-23T03:20:00Z".parse().unwrap();

    assert_eq!(world.advance().reasons()[0], "rollout");
    world.pass_minutes(59);
    assert_eq!(world.advance().reasons()[0], "rollout");
    world.pass_minutes(1);
    assert_eq!(world.advance().reasons()[0], "diagnosis");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn check_warns_about_a_time_zone_that_an_old_operator_cannot_look_up() {
    for (version, expected) in [("1.18.0", true), ("1.19.0", false)] {
        let mut world = World::without_backups(|repo| {
            repo.replace(MANIFEST, "0 3 * * *", "CRON_TZ=Europe/Berlin 0 3 * * *");
            repo.replace(MANIFEST, "1.20.0", version);
        });

        let check = world.run(&["check", "--git-only", "--format", "json"]);

        assert_eq!(check.stdout.contains("cron-hazard"), expected, "{check:?}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_new_cluster_gets_a_backup_at_once_after_its_address_is_edited() {
    let mut world = World::healthy();
    let (old, new) = (world.old.url(), world.new.url());
    world.person.replace(MANIFEST, &old, &new);
    world.person.commit("Replace the server");
    world.push();
    world.apply();
    for site in &world.sites {
        let mut cluster = site.cluster();
        cluster["metadata"]["creationTimestamp"] = world.now.to_string().into();
        site.api.put(cluster);
    }

    world.advance().assert_reasons(["backup"; 2]);
}
