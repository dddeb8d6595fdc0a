//! Failures that need more than a plain failover to the first target.

use std::fmt::Write as _;

use serde_json::json;

use crate::advance::central_controller::kustomization;
use crate::support::advance::world::World;
use crate::support::two_sites::{MANIFEST, SITES};

/// Returns a world whose binlogs go to `spare`, which is down.
fn with_dead_binlog_server() -> World {
    let mut world = World::healthy();
    let [old, spare] =
        [&world.old, &world.spare].map(|server| format!("{}', bucket: pxc/binlogs", server.url()));
    world.person.replace(MANIFEST, &old, &spare);
    world
        .person
        .commit_at("Move the binlogs", "2026-10-01T00:00:00Z");
    world.person.git(&["push", "-q", "origin", "main"]);
    world.apply();
    world.spare.set_down(true);
    world.run_pods();
    world
}

/// Does what `advance` asks for until it is idle, and returns the merged stages.
fn drive_to_cleanup(world: &mut World) -> Vec<String> {
    let first_commit = world.person.rev_parse("main");
    let mut stages = Vec::new();
    let mut reports = String::new();
    for _ in 0..20 {
        let report = world.advance();
        writeln!(reports, "{}", report.0["clusters"][0]).unwrap();
        if report.state() == "idle" {
            assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
            return stages;
        }

        assert!(
            report.state() == "waiting" || world.run_deletions(&report),
            "{reports}"
        );
        if let Some(pull) = world.open_pulls().first() {
            stages.push(pull.head.rsplit('/').next().unwrap().to_owned());
            world.merge_and_apply();
        }
        if report.reasons() == ["original-storage"; 2] {
            world.spare.set_down(false);
        }
        world.pass_minutes(25);
        world.run_pods();
    }
    panic!("{reports}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_leave_their_dead_server_and_return() {
    let stages = drive_to_cleanup(&mut with_dead_binlog_server());
    assert_eq!(stages, ["protect", "resume", "failback", "cleanup"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_do_not_resume_on_a_target_that_has_failed_since() {
    let mut world = with_dead_binlog_server();
    world.advance();
    world.merge_and_apply();
    world.advance();
    world.run_backups();
    world.advance().assert_reasons(["approval"; 2]);

    world.new.set_down(true);
    world.advance().assert_reasons(["storage-failed-again"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_pause_if_only_a_buffer_is_left() {
    let mut world = with_dead_binlog_server();
    world.order_targets(&["new", "buffer"]);
    world.new.set_down(true);
    assert_eq!(
        drive_to_cleanup(&mut world),
        ["protect", "failback", "failback", "cleanup"]
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_without_its_secret_is_skipped() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(
            "leeward.yaml",
            "credentialsSecret: keys",
            "credentialsSecret: absent",
        );
    });
    world.start_outage();
    let report = world.advance();
    assert_eq!(report.state(), "needs-person", "{:#}", report.0);
    assert!(
        report.hints()[0].starts_with("kubectl create secret"),
        "{:#}",
        report.0
    );

    world.order_targets(&["new", "spare"]);
    assert_eq!(world.advance().warnings(), ["target-skipped"]);
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_whose_secret_lacks_a_key_is_skipped() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(
            "leeward.yaml",
            "credentialsSecret: keys",
            "credentialsSecret: partial",
        );
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    for site in &world.sites {
        site.api.put(json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "partial", "namespace": "shop"},
            "data": {"AWS_ACCESS_KEY_ID": "a2V5"},
        }));
    }
    world.start_outage();
    world.advance().assert_reasons(["refused"; 2]);

    world.order_targets(&["new", "spare"]);
    world.advance();
    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_dependency_that_blocks_flux_is_named_before_and_after_the_merge() {
    let owners = SITES.map(|site| {
        let mut owner = kustomization(site, false);
        owner["spec"]["dependsOn"] = json!([{"name": "minio"}]);
        owner
    });
    let mut world = World::healthy_with(|repo| {
        for (site, owner) in SITES.iter().zip(&owners) {
            repo.write(
                &format!("hub/{site}.yaml"),
                &serde_yaml::to_string(owner).unwrap(),
            );
        }
    });
    for (site, mut owner) in world.sites.iter().zip(owners) {
        owner["status"]["conditions"] = json!([{
            "type": "Ready",
            "status": "False",
            "reason": "DependencyNotReady",
            "message": "dependency 'flux-system/minio' is not ready",
            "lastTransitionTime": world.now.to_string(),
        }]);
        site.api.put(owner);
    }
    assert!(!world.run(&["check"]).stdout.contains("spec.dependsOn"));
    world.pass_minutes(11);
    assert!(world.run(&["check"]).stdout.contains("spec.dependsOn"));

    world.start_outage();
    world.advance();
    let pull = world.only_open_pull();
    assert!(pull.body.contains("spec.dependsOn"), "{}", pull.body);

    world.merge(&pull);
    let hints = world.advance().assert_reasons(["verification"; 2]).hints();
    assert!(hints[0].contains("spec.dependsOn"), "{hints:?}");
}
