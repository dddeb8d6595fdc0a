//! The folder of a cluster is moved, or the cluster is renamed, during an incident.

use serde_json::{Value, json};

use super::helm::install_with_helm;
use crate::support::advance::world::World;

/// Moves the folder of a site to `SITE-prod`, and adapts `leeward.yaml`.
fn move_folder(world: &mut World, site: &str) {
    world.pass_minutes(1);
    let person = &world.person;
    person.git(&["mv", site, &format!("{site}-prod")]);
    let config = person
        .read("leeward.yaml")
        .replace(&format!("'{site}:"), &format!("'{site}-prod:"))
        .replace(&format!("{site}/values"), &format!("{site}-prod/values"));
    person.write("leeward.yaml", &config);
    person.commit("Move a folder");
    world.push();
}

/// Deploys `main`. [`World::apply`] expects the folder of `site` at its original path.
fn apply(world: &World, site: &str) {
    let link = world.person.path().join(site);
    std::os::unix::fs::symlink(format!("{site}-prod"), &link).unwrap();
    world.apply();
    std::fs::remove_file(link).unwrap();
}

fn status(world: &mut World) -> Value {
    world.run(&["status", "--format", "json"]).json()
}

/// Returns a world in which stage protect is merged, and a test backup has confirmed it.
fn protect(mut world: World) -> World {
    world.start_outage();
    world.advance();
    world.merge_and_apply();
    world.advance();
    world.run_backups();
    world
}

fn finish_after_move(world: World, site: &str) {
    let mut world = protect(world);
    move_folder(&mut world, site);

    let report = status(&mut world);
    let findings = report["findings"].as_array().unwrap();
    assert!(
        findings.iter().all(|finding| finding["id"] == "pitr-gap"),
        "{report:#}"
    );
    let incidents = report["incidents"].as_array().unwrap();
    assert_eq!(incidents.len(), 2, "{report:#}");
    for incident in incidents {
        assert_eq!(incident["standing"], "in-base", "{report:#}");
    }

    // The test backups from before the move still count.
    world.advance().assert_reasons(["approval"; 2]);
    world.old.set_down(false);
    for round in 0.. {
        let report = world.advance();
        assert!(round < 30, "{:#}", report.0);
        if report.state() == "idle" {
            assert!(report.warnings().is_empty(), "{:#}", report.0);
            break;
        } else if !world.open_pulls().is_empty() {
            world.merge(&world.only_open_pull());
            apply(&world, site);
        } else if !world.run_deletions(&report) {
            world.run_schedules();
            world.pass_minutes(31);
        }
    }

    assert_eq!(world.pulls().len(), 4);
    assert!(!world.person.git(&["ls-files"]).contains("recovery"));
    for site in &world.sites {
        assert_eq!(site.scheduled_storage(), "old");
        assert_eq!(site.backup_spec()["pitr"]["enabled"], true);
    }
    let report = status(&mut world);
    assert_eq!(report["incidents"], json!([]), "{report:#}");
    assert_eq!(report["findings"], json!([]), "{report:#}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_ends_in_the_moved_folder() {
    finish_after_move(World::healthy(), "eu");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn an_incident_ends_in_the_moved_file_of_values() {
    finish_after_move(World::healthy_with(install_with_helm), "us");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_revert_after_the_move_is_reported() {
    let mut world = protect(World::healthy());
    move_folder(&mut world, "eu");
    world.person.git(&["rm", "-q", "-r", "eu-prod/recovery"]);
    world
        .person
        .write("eu-prod/kustomization.yaml", "resources:\n  - ../base\n");
    world.person.commit("Take the failover out");
    world.push();

    let report = status(&mut world);
    assert_eq!(report["findings"][0]["id"], "stage-reverted", "{report:#}");
    assert_eq!(
        report["incidents"].as_array().unwrap().len(),
        2,
        "{report:#}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_pull_request_from_before_the_move_is_reported() {
    for mut world in [World::in_outage(), protect(World::healthy())] {
        world.advance().assert_reasons(["approval"; 2]);
        move_folder(&mut world, "eu");

        let report = world.advance();
        assert_eq!(report.state(), "needs-person", "{:#}", report.0);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_overlay_that_changes_a_renamed_cluster_is_reported() {
    let mut world = protect(World::healthy());
    world
        .person
        .append("eu/kustomization.yaml", "namespace: store\n");
    world
        .person
        .replace("leeward.yaml", "eu:shop/db", "eu:store/db");
    world.person.commit("Change the namespace");
    world.push();

    for report in [status(&mut world), world.advance().0] {
        let findings = report["findings"].to_string();
        assert!(
            findings.contains("its overlay now changes `eu:store/db`"),
            "{report:#}"
        );
    }
}
