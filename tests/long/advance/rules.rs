//! Incidents that leave the usual order of stages. The model in the core checks the rules, and these tests
//! check that the workflow reads the facts and takes the steps.

use super::leftovers::stored_world::StoredWorld;
use crate::support::advance::world::World;
use crate::support::stored_backup::Objects;
use crate::support::two_sites::{CONFIG, MANIFEST};

/// Only the pods can resolve such a name, and no resolver is asked for it.
const POD_ONLY_URL: &str = "http://minio.storage.invalid:9000";

fn without_binlogs() -> World {
    World::healthy_with(|repo| repo.replace(MANIFEST, "enabled: true", "enabled: false"))
}

fn let_the_fault_last(world: &mut World) {
    world.advance().assert_reasons(["temporary-fault"; 2]);
    world.pass_minutes(10);
}

fn count_test_backups(world: &World) -> [usize; 2] {
    world.sites.each_ref().map(|site| site.test_backups().len())
}

fn fail_schedules(world: &mut World, log: &str) {
    world.pass_minutes(1);
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| Some(log.to_owned()));
    }
    world.pass_minutes(1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_server_that_works_only_for_the_pods_is_remembered_until_a_probe_passes() {
    let mut world = without_binlogs();
    world.old.set_down(true);
    let_the_fault_last(&mut world);
    for _ in 0..2 {
        world.advance().assert_reasons(["backup"; 2]);
        for site in &world.sites {
            site.run_backups(world.now, |_| None);
        }
    }

    world.pass_minutes(7 * 60);
    let text = world.advance_text();
    assert!(
        text.starts_with("Not read, but the operator reports success:")
            && text.contains("Nothing to do"),
        "{text}"
    );
    assert_eq!(count_test_backups(&world), [2; 2]);

    world.old.set_down(false);
    world.advance().assert_reasons(["no-failure"; 2]);
    world.old.set_down(true);
    let_the_fault_last(&mut world);
    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn one_backup_between_crashes_does_not_protect_a_cluster_after_its_failover() {
    let mut world = without_binlogs();
    world.old.set_down(true);
    let_the_fault_last(&mut world);
    world.advance();
    for site in &world.sites {
        site.run_backups(world.now, |_| None);
    }
    world.advance();
    world.run_backups();
    world.advance().assert_reasons(["approval"; 2]);

    world.merge_and_apply();

    let report = world.advance();
    assert_eq!(report.0["protection"][0]["state"], "unprotected");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn backups_return_at_once_if_the_only_target_dies() {
    let mut world = World::failed_over();
    world.new.set_down(true);
    world.old.set_down(false);
    world.run_pods();

    world.advance().assert_reasons(["approval"; 2]);
    let body = world.only_open_pull().body;
    assert!(body.contains("starts none"), "{body}");
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["old"; 2]);
    assert_eq!(world.sites[0].backup_spec()["pitr"]["enabled"], false);

    world.advance().assert_reasons(["backup"; 2]);
    world.run_pods();
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    let pitr = &world.sites[0].backup_spec()["pitr"];
    assert_eq!(pitr["enabled"], true);
    assert_eq!(pitr["storageName"], "old-binlogs");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_bucket_that_was_created_again_gets_a_backup_and_needs_a_person() {
    let mut stored = StoredWorld::start(CONFIG, |_| {});
    stored.old.change("pxc", Objects::clear);

    let report = stored.world.advance();
    report.assert_reasons(["diagnosis"; 2]);
    assert_eq!(count_test_backups(&stored.world), [1; 2]);
    let check = stored.world.follow(&report.hints()[0]);
    assert!(check.stdout.contains("damaged"), "{check:?}");

    stored.run_pods(&["eu", "us"]);
    stored.world.advance().assert_reasons(["no-failure"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_patched_cluster_needs_a_change_in_git() {
    let mut world = without_binlogs();
    let mut patched = world.sites[0].cluster();
    let backup = &mut patched["spec"]["backup"];
    backup["storages"]["by-hand"] = backup["storages"]["old"].clone();
    backup["storages"]["by-hand"]["s3"]["endpointUrl"] = world.spare.url().into();
    backup["schedule"][0]["storageName"] = "by-hand".into();
    world.sites[0].apply(patched);
    world.advance().assert_reasons(["diagnosis", "no-failure"]);

    world.old.set_down(true);
    let report = world.advance_with(&["--context", "eu"]);
    assert_eq!(report.reasons(), ["diagnosis", "diagnosis", "other-site"]);
    assert!(report.hints()[0].contains(r#""storageName":"by-hand""#));
    world.sites[0].schedule_backup(world.now);
    world.run_backups();
    world.follow(&report.hints()[1]).success();
    world
        .advance_with(&["--context", "eu"])
        .assert_reasons(["approval", "other-site"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_commit_has_an_hour_to_reach_the_cluster() {
    let mut world = without_binlogs();
    world
        .person
        .replace(MANIFEST, "bucket: pxc/full", "bucket: pxc/other");
    world.person.commit("Use another folder");
    world.push();
    world.advance().assert_reasons(["rollout"; 2]);

    world.pass_minutes(61);
    world.person.write("README.md", "Clusters\n");
    world.person.commit("Add a README");
    world.push();
    world.advance().assert_reasons(["diagnosis"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_that_is_added_during_the_outage_moves_too() {
    let mut world = without_binlogs();
    world.start_outage();
    world.advance();
    world.merge_and_apply();

    let person = &world.person;
    let manifest = person
        .read(MANIFEST)
        .replace("name: db", "name: wiki")
        .replace("pxc/", "pxc/wiki/");
    person.write("eu/wiki.yaml", &manifest);
    person.replace(
        "eu/kustomization.yaml",
        "resources:\n",
        "resources:\n  - wiki.yaml\n",
    );
    person.replace(
        "leeward.yaml",
        "clusters:\n",
        "clusters:\n  'eu:shop/wiki': {context: eu}\n",
    );
    person.commit("Add a cluster");
    world.push();
    world.apply();

    let report = world.advance();
    // The fake gives every cluster an old creation time, so the new one has missed its deadline too.
    assert_eq!(
        report.reasons(),
        ["backup", "approval", "backup", "diagnosis"],
        "{:#}",
        report.0
    );
    let body = world.only_open_pull().body;
    assert!(!body.contains("do not move backups"), "{body}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_dies_during_the_review_is_replaced_or_holds_the_merge() {
    let mut world = World::healthy();
    world.order_targets(&["new", "spare"]);
    world.start_outage();
    world.advance();
    let comments = |world: &World| -> Vec<String> {
        let stored = world.hosted.forge.state().comments.into_iter();
        stored.map(|comment| comment.body).collect()
    };

    world.new.set_down(true);
    world.spare.set_down(true);
    world.advance().assert_reasons(["storage-failed-again"; 2]);
    assert_eq!(
        comments(&world)
            .iter()
            .filter(|body| body.contains("Do not merge"))
            .count(),
        2
    );

    world.spare.set_down(false);
    world.advance().assert_reasons(["approval"; 2]);
    let remaining = comments(&world);
    assert!(
        matches!(&remaining[..], [only] if only.contains("Review this")),
        "{remaining:?}"
    );
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_full_quota_gets_a_failover() {
    let mut world = without_binlogs();
    fail_schedules(
        &mut world,
        "An error occurred (XMinioAdminBucketQuotaExceeded) when calling the PutObject operation: Bucket quota exceeded\n",
    );
    world.advance().assert_reasons(["approval"; 2]);
    let body = world.only_open_pull().body;
    assert!(!body.contains("not for a failover"), "{body}");
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["new"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn test_backups_find_the_return_of_a_storage_that_only_pods_reach() {
    let mut world = World::without_backups(|repo| {
        let manifest = repo
            .read(MANIFEST)
            .replace("enabled: true", "enabled: false");
        let url = manifest.split('\'').nth(1).unwrap();
        repo.write(MANIFEST, &manifest.replace(url, POD_ONLY_URL));
    });
    let complete_backups = |world: &mut World| {
        for site in &world.sites {
            site.run_backups(world.now, |_| None);
        }
    };
    for site in &world.sites {
        site.schedule_backup(world.now);
    }
    complete_backups(&mut world);
    world.run_schedules();
    world.advance();
    world.merge_and_apply();
    world.advance();
    world.run_backups();
    world.advance().assert_reasons(["original-storage"; 2]);

    world.pass_minutes(60);
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    world.pass_minutes(110);
    world.advance().assert_reasons(["original-storage"; 2]);

    // A failure after a success starts the stable period again.
    world.pass_minutes(10);
    world.advance().assert_reasons(["backup"; 2]);
    complete_backups(&mut world);
    world.pass_minutes(60);
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();

    for (minutes, reason) in [
        (240, "backup"),
        (30, "stabilizing"),
        (30, "backup"),
        (1, "approval"),
    ] {
        world.pass_minutes(minutes);
        world.advance().assert_reasons([reason; 2]);
        complete_backups(&mut world);
    }
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["old"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_storage_that_returns_without_its_user_needs_a_person() {
    let mut stored = StoredWorld::start(CONFIG, |repo| {
        repo.replace(MANIFEST, "enabled: true", "enabled: false");
    });
    stored.old_faults.set_down(true);
    stored.run_schedules();
    stored.world.advance();
    stored.world.merge_and_apply();
    stored.run_schedules();

    stored.old_faults.set_down(false);
    stored.old_faults.disable_first_key();
    let report = stored.world.advance();
    report.assert_reasons(["diagnosis"; 2]);

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("key.env");
    let key = "AWS_ACCESS_KEY_ID=second-user\nAWS_SECRET_ACCESS_KEY=second-secret-key\n";
    std::fs::write(&file, key).unwrap();
    let command = report.hints()[0].replace("FILE", file.to_str().unwrap());
    assert!(command.starts_with("leeward key "), "{command}");
    stored.world.follow(&command).success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn losing_the_backups_on_the_target_needs_a_person() {
    let mut stored = StoredWorld::start(CONFIG, |_| {});
    stored.old_faults.set_down(true);
    stored.run_schedules();
    stored.world.advance();
    stored.world.merge_and_apply();
    stored.run_schedules();

    stored.new.change("dr", Objects::clear);
    stored.world.advance().assert_reasons(["diagnosis"; 2]);
    stored.run_pods(&["eu", "us"]);
    stored.world.advance().assert_reasons(["approval"; 2]);
}

/// Returns a world in which the pull request of stage resume is open.
fn before_resume() -> World {
    let mut world = World::healthy();
    world.order_targets(&["new", "spare"]);
    world.start_outage();
    world.advance();
    world.merge_and_apply();
    world.run_schedules();
    world.advance().assert_reasons(["approval"; 2]);
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_resume_for_a_target_that_was_left_has_to_be_closed() {
    let mut world = before_resume();
    world.new.set_down(true);
    world.run_schedules();
    world.advance();
    let report = world.advance();
    let [failover] = &world.list_requested_merges(&report)[..] else {
        panic!("{:#}", report.0);
    };
    world.merge(failover);
    world.apply();

    let report = world.advance();
    assert_eq!(report.reasons(), ["overlay", "backup"].repeat(2));
    world.follow(&report.hints()[0]).success();
    assert!(world.open_pulls().is_empty());
    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_open_resume_does_not_hide_that_its_failover_was_reverted() {
    let mut world = before_resume();
    world
        .person
        .git(&["revert", "--no-edit", "-m", "1", "HEAD"]);
    world.push();
    world.apply();

    let report = world.advance();
    report.assert_reasons(["declined"; 2]);
    world.follow(&report.hints()[0]).success();
    let report = world.advance();
    let [failover] = &world.list_requested_merges(&report)[..] else {
        panic!("{:#}", report.0);
    };
    world.merge(failover);
    world.apply();
    assert_eq!(world.scheduled_storages(), ["new"; 2]);
}

#[test]
fn a_cluster_whose_collector_crashes_waits_for_its_storage_and_suggests_a_diagnosis() {
    let mut world = World::healthy();
    world.old.set_down(true);
    for site in &world.sites {
        site.crash_collector(&world.old.url(), world.now);
        let mut cluster = site.cluster();
        cluster["status"]["conditions"] = serde_json::json!([
            {"type": "error", "status": "True", "lastTransitionTime": world.now.to_string()},
        ]);
        site.api.put(cluster);
    }

    let report = world.advance();

    report.assert_reasons(["temporary-fault"; 2]);
    let event = report.clusters()[0]["waiting_for"].as_str().unwrap();
    assert!(event.starts_with("`old` to recover"), "{event}");
    let diagnosis = world.follow(&report.hints()[0]);
    assert!(
        diagnosis.stdout.contains("EndpointUnreachable"),
        "{diagnosis:?}"
    );
}

/// Crashes the collectors before the operator has noticed, so that backups still start.
fn crash_collectors_of_ready_clusters(world: &World, url: &str) {
    for site in &world.sites {
        let ready = site.cluster();
        site.crash_collector(url, world.now);
        site.api.put(ready);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_stage_that_waits_for_its_collector_does_not_hide_a_lost_backup() {
    let mut stored = StoredWorld::start(CONFIG, |_| {});
    stored.old_faults.set_down(true);
    for _stage in ["protect", "resume"] {
        stored.run_schedules();
        stored.world.advance();
        stored.world.merge_and_apply();
    }
    crash_collectors_of_ready_clusters(&stored.world, &stored.new.endpoint());
    stored.world.advance().assert_reasons(["rollout"; 2]);

    stored.new.change("dr", Objects::clear);
    stored.world.advance().assert_reasons(["diagnosis"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_stage_whose_collector_is_overdue_still_leaves_a_dead_target() {
    let mut world = before_resume();
    world.merge_and_apply();
    world.new.set_down(true);
    crash_collectors_of_ready_clusters(&world, &world.new.url());
    world.pass_minutes(2 * 60);
    let_the_fault_last(&mut world);

    world.advance().assert_reasons(["verification"; 2]);
    world.run_backups();
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_second_failover_is_not_merged_after_the_first_was_reverted() {
    let mut world = World::healthy();
    world.order_targets(&["new", "spare"]);
    world.start_outage();
    world.advance();
    world.merge_and_apply();
    world.new.set_down(true);
    world.run_schedules();
    world.advance().assert_reasons(["approval"; 2]);

    let revert = ["revert", "--no-edit", "-m", "1", "HEAD"];
    world.person.git(&revert);
    world.push();
    world.apply();
    for reason in ["overlay", "declined"] {
        let report = world.advance();
        report.assert_reasons([reason; 2]);
        world.follow(&report.hints()[0]).success();
    }

    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}
