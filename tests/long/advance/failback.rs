//! When `advance` brings the backups back to the original storage.

use crate::support::advance::checkpoint::Checkpoint;
use crate::support::advance::world::{LOST_BUCKET, World};
use crate::support::two_sites::MANIFEST;

/// Returns a world in which `old` is back, and has just taken its test backups.
fn after_test_at_home() -> World {
    static TESTED_AT_HOME: Checkpoint = Checkpoint::new(|| {
        let mut world = World::in_outage();
        world.fail_over();
        world.old.set_down(false);
        world.advance().assert_reasons(["backup"; 2]);
        world.run_backups();
        world
    });
    TESTED_AT_HOME.restore()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_burst_of_runs_counts_as_one_probe_and_writes_once() {
    let mut world = after_test_at_home();
    world.pass_minutes(120);
    let count_writes = |world: &World| world.sites[0].api.writes().len();
    let (writes, contents) = (count_writes(&world), world.contents());

    world.advance_with(&["--dry-run"]);
    assert_eq!(count_writes(&world), writes);
    for _ in 0..3 {
        world.pass_minutes(1);
        world.advance().assert_reasons(["stabilizing"; 2]);
    }

    assert_eq!(count_writes(&world), writes + 1);
    assert_eq!(world.contents(), contents);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn warns_if_the_storage_fails_during_the_review() {
    let mut world = after_test_at_home();
    world.probe_for_an_hour();
    world.advance().assert_reasons(["approval"; 2]);

    let comments = |world: &World| -> Vec<String> {
        let stored = world.hosted.forge.state().comments.into_iter();
        stored.map(|comment| comment.body).collect()
    };

    world.old.set_down(true);
    let report = world.advance_with(&["--dry-run"]);
    report.assert_reasons(["storage-failed-again"; 2]);
    assert!(comments(&world).is_empty());

    world.advance().assert_reasons(["storage-failed-again"; 2]);
    let warnings = comments(&world);
    assert_eq!(warnings.len(), 2, "one for each site: {warnings:?}");
    for (warning, cluster) in warnings.iter().zip(["`eu shop/db`", "`us shop/db`"]) {
        assert!(
            warning.contains("Do not merge") && warning.contains(cluster),
            "{warning}"
        );
    }

    world.old.set_down(false);
    world.advance().assert_reasons(["storage-failed-again"; 2]);
    assert_eq!(comments(&world), warnings);

    // A site that is not read keeps its warning.
    world.probe_for_an_hour();
    world.pass_minutes(1);
    let report = world.advance_with(&["--context", "eu"]);
    report.assert_reasons(["approval", "other-site"]);
    assert_eq!(comments(&world), warnings[1..]);

    world.advance().assert_reasons(["approval"; 2]);
    assert!(comments(&world).is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_probe_that_cannot_be_recorded_is_reported() {
    let mut world = after_test_at_home();
    world.sites[0]
        .api
        .deny("patch", "perconaxtradbclusterbackups");
    world
        .advance()
        .assert_reasons(["request-failed", "stabilizing"]);
    world.old.set_down(true);

    world
        .advance()
        .assert_reasons(["request-failed", "original-storage"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_hint_to_stay_on_the_target_ends_the_incident() {
    let mut world = World::failed_over();
    let report = world.advance();
    report.assert_reasons(["original-storage"; 2]);

    world.follow(&report.hints()[0]).success();
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    world.advance().assert_reasons(["no-failure"; 2]);
    assert_eq!(world.sites[0].scheduled_storage(), "new");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_hint_to_stay_leaves_out_a_site_that_was_not_read() {
    let mut world = World::failed_over();
    world.sites[1].api.deny("get", "perconaxtradbclusters");
    let report = world.advance();
    report.assert_reasons(["original-storage", "request-failed"]);

    world.follow(&report.hints()[0]).success();
    world.merge_and_apply();
    let files = world.person.git(&["ls-files", "*/incident.yaml"]);
    assert!(
        files.starts_with("us/") && files.lines().count() == 1,
        "{files}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_lost_bucket_holds_back_only_its_own_cluster() {
    // `eu` has a second cluster on the same server, which sorts before `db`.
    let mut world = World::healthy_with(|repo| {
        let manifest = (repo.read(MANIFEST))
            .replace("name: db", "name: archive")
            .replace("bucket: pxc/", &format!("bucket: {LOST_BUCKET}/"))
            .replace("enabled: true", "enabled: false");
        repo.write("eu/archive.yaml", &manifest);
        repo.replace(
            "eu/kustomization.yaml",
            "resources:\n",
            "resources:\n  - archive.yaml\n",
        );
        repo.replace(
            "leeward.yaml",
            "clusters:\n",
            "clusters:\n  'eu:shop/archive': {context: eu}\n",
        );
    });
    world.start_outage();
    world.fail_over();
    assert_eq!(world.advance().reasons(), ["original-storage"; 3]);

    world.old.set_down(false);
    let report = world.advance_with(&["--read-secrets"]);
    assert_eq!(
        report.reasons(),
        ["diagnosis", "backup", "backup"],
        "{:#}",
        report.0
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_second_outage_before_the_cleanup_ends_with_both_incidents_closed() {
    let mut world = after_test_at_home();
    world.probe_for_an_hour();
    world.advance();
    world.merge_and_apply();
    world.start_outage();
    world.advance().assert_reasons(["approval"; 2]);

    let contents = world.contents();
    assert_eq!(world.advance().reasons(), ["approval"; 4]);
    assert_eq!(
        world.contents(),
        contents,
        "no test backup on the dead storage"
    );

    // The two cleanups edit the same files, so only one may be open at a time.
    world.old.set_down(false);
    for _ in 0..12 {
        if !world.open_pulls().is_empty() {
            world.merge_and_apply();
        }
        world.pass_minutes(61);
        world.run_schedules();
        let report = world.advance();
        if report.state() == "idle" {
            break;
        }
        world.run_deletions(&report);
    }
    assert_eq!(world.person.git(&["ls-files", "*/recovery/*"]), "");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_warning_stays_while_a_storage_is_not_probed() {
    let mut world = after_test_at_home();
    world.probe_for_an_hour();
    world.advance();
    world.old.set_down(true);
    world.advance().assert_reasons(["storage-failed-again"; 2]);

    // `eu` no longer includes its overlay, and `us` cannot be read.
    world
        .person
        .write("eu/kustomization.yaml", "resources:\n  - ../base\n");
    world.person.commit("Drop the overlay");
    world.push();
    world.sites[1].api.deny("get", "perconaxtradbclusters");

    world
        .advance()
        .assert_reasons(["storage-failed-again", "request-failed"]);
    assert_eq!(world.hosted.forge.state().comments.len(), 2);
}
