//! What `advance` finds out about a target and a plan before it proposes them.

use crate::support::advance::world::{LOST_BUCKET, World};
use crate::support::http::{Response, Server, closed_port};
use crate::support::repo::TestRepo;
use crate::support::two_sites::MANIFEST;

/// Replaces the target `new` for one site.
fn override_target(repo: &TestRepo, site: &str, endpoint: &str) {
    let target = format!(
        "{{type: s3, endpoint: '{endpoint}', bucket: dr, region: us-east-1, credentialsSecret: keys}}"
    );
    repo.replace(
        "leeward.yaml",
        &format!("context: {site}"),
        &format!("context: {site}, targets: {{new: {target}}}"),
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_dead_target_needs_a_person_until_it_is_back() {
    let mut world = World::in_outage();
    world.new.set_down(true);
    let contents = world.contents();

    world
        .advance_with(&["--dry-run"])
        .assert_reasons(["refused"; 2]);
    world.advance().assert_reasons(["refused"; 2]);
    assert_eq!(world.contents(), contents);

    world.new.set_down(false);
    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_hint_for_an_unusable_target_proposes_a_buffer() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(
            "leeward.yaml",
            "bucket: dr",
            &format!("bucket: {LOST_BUCKET}"),
        );
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    world.start_outage();

    let hints = world.advance().assert_reasons(["refused"; 2]).hints();
    world.add_default_class("disk");
    world
        .follow(&hints.last().unwrap().replace("QUANTITY", "10Gi"))
        .success();
    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_dead_target_of_one_site_does_not_hold_up_the_other() {
    let failing = Server::always(Response::new(503, ""));
    for endpoint in [format!("http://127.0.0.1:{}", closed_port()), failing.url()] {
        let mut world = World::healthy_with(|repo| override_target(repo, "eu", &endpoint));
        world.start_outage();

        let report = world.advance();
        report.assert_reasons(["refused", "approval"]);
        assert!(!report.0.to_string().contains("diagnosis-foreign"));
        let contents = world.contents();
        world.advance().assert_reasons(["refused", "approval"]);
        assert_eq!(world.contents(), contents);

        world.merge_and_apply();
        assert_eq!(world.scheduled_storages(), ["old", "new"]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_this_machine_cannot_judge_is_a_warning() {
    // The server denies access to the bucket, as a policy for the addresses of the pods would.
    let mut world = World::healthy_with(|repo| {
        repo.replace("leeward.yaml", "bucket: dr", "bucket: restricted");
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    world.start_outage();

    let report = world.advance();
    report.assert_reasons(["approval"; 2]);
    assert!(
        report.0["findings"]
            .to_string()
            .contains("target-not-checked")
    );
    let body = world.only_open_pull().body;
    assert!(
        body.lines()
            .any(|line| line.starts_with('>') && line.contains("whether target")),
        "{body}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_whose_plan_fails_is_left_out() {
    let mut world = World::healthy_with(|repo| {
        repo.write(
            "eu/db.yaml",
            &repo.read(MANIFEST).replace("1.20.0", "1.4.0"),
        );
        repo.replace("eu/kustomization.yaml", "../base", "db.yaml");
    });
    world.start_outage();

    world.advance().assert_reasons(["refused", "approval"]);
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["old", "new"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn clusters_with_different_targets_get_a_pull_request_each() {
    let mut world = World::healthy_with(|repo| {
        let config = repo.read("leeward.yaml");
        let target = config
            .lines()
            .find_map(|line| line.strip_prefix("  new: "))
            .unwrap();
        repo.replace("leeward.yaml", &format!("targets:\n  new: {target}\n"), "");
        for site in ["eu", "us"] {
            let context = format!("context: {site}");
            repo.replace(
                "leeward.yaml",
                &context,
                &format!("{context}, targets: {{dr-{site}: {target}}}"),
            );
        }
    });
    world.start_outage();

    world.advance().assert_reasons(["approval"; 2]);
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.open_pulls().len(), 2);
    for pull in world.open_pulls() {
        world.merge(&pull);
    }
    world.apply();
    assert_eq!(world.scheduled_storages(), ["dr-eu", "dr-us"]);

    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    world.advance().assert_reasons(["approval"; 2]);
}

/// Takes the storage down, and lets only `eu` try a backup.
fn fail_only_eu(world: &mut World) {
    world.old.set_down(true);
    world.sites[0].schedule_backup(world.now);
    world.run_backups();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_that_was_left_out_is_not_forgotten_before_its_next_backup() {
    let mut world = World::healthy_with(|repo| override_target(repo, "us", "http://127.0.0.1:2"));
    fail_only_eu(&mut world);
    world.advance().assert_reasons(["approval", "refused"]);
    world.advance().assert_reasons(["approval", "refused"]);
    world.merge_and_apply();
    world.advance().assert_reasons(["backup", "refused"]);

    world.old.set_down(false);
    world.advance().assert_reasons(["backup", "no-failure"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_site_that_was_down_joins_before_its_next_backup() {
    let mut world = World::healthy();
    fail_only_eu(&mut world);
    world.sites[1].api.set_down(true);
    world
        .advance()
        .assert_reasons(["approval", "request-failed"]);

    world.sites[1].api.set_down(false);
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["new"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_hint_for_a_cluster_that_was_left_out_works_beside_the_open_pull_request() {
    let mut world = World::healthy_with(|repo| {
        override_target(repo, "us", "http://127.0.0.1:2");
        repo.write(
            MANIFEST,
            &repo.read(MANIFEST).replace("old-binlogs", "logs"),
        );
    });
    fail_only_eu(&mut world);
    let hints = world.advance().hints();
    assert_eq!(world.advance().hints(), hints);

    world.add_default_class("disk");
    world
        .follow(&hints.last().unwrap().replace("QUANTITY", "10Gi"))
        .success();
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.open_pulls().len(), 2);
}
