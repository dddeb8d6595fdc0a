//! An outage and a rotation up to their cleanup, and a dry run.

use std::fmt::Write as _;

use crate::support::advance::world::World;
use crate::support::two_sites::MANIFEST;

#[test]
fn an_outage_ends_with_the_original_files() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(MANIFEST, " old", " minio-a");
        repo.replace("leeward.yaml", "  new:", "  minio-b:");
    });
    let first_commit = world.person.rev_parse("main");
    let mut transcript = String::new();
    let mut advance = |world: &mut World, event: &str| {
        let output = (world.advance_text())
            .replace(&world.old.url(), "https://minio.a.example:9000")
            .replace(&world.new.url(), "https://minio.b.example:9000");
        writeln!(transcript, "# {event}\n{output}").unwrap();
        let contents = world.contents();
        let report = world.advance();
        assert_eq!(world.contents(), contents, "a second run after: {event}");
        report
    };

    advance(&mut world, "all is well");
    world.start_outage();
    advance(&mut world, "the storage is down");
    world.merge(&world.only_open_pull());
    advance(&mut world, "the failover is merged");
    world.apply();
    advance(&mut world, "it is applied");
    world.run_backups_of(&["eu"]);
    advance(&mut world, "one test backup has ended");
    world.run_backups();
    advance(&mut world, "both have ended");
    world.merge_and_apply();
    advance(&mut world, "stage resume is applied");

    world.old.set_down(false);
    advance(&mut world, "the storage is back");
    world.run_backups();
    advance(&mut world, "the test backups have ended");
    world.probe_for_an_hour();
    advance(&mut world, "an hour has passed");
    world.merge_and_apply();
    advance(&mut world, "the failback is applied");
    world.run_schedules();
    let report = advance(&mut world, "the schedules have run");
    assert!(world.run_deletions(&report), "{:#}", report.0);
    advance(&mut world, "the Backups on the target are deleted");
    world.merge_and_apply();
    advance(&mut world, "the cleanup is applied");

    insta::assert_snapshot!(transcript);
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
    assert_eq!(world.pulls().len(), 4);
}

#[test]
fn a_dry_run_changes_nothing() {
    let mut world = World::in_outage();

    for expected in [
        "Would open a pull request: ",
        "Would start a test backup of ",
    ] {
        let contents = world.contents();
        let run = world.run(&["advance", "--dry-run"]).success();
        assert!(run.stdout.contains(expected), "{run:?}");
        assert_eq!(world.contents(), contents);

        world.advance();
        if !world.open_pulls().is_empty() {
            world.merge_and_apply();
        }
    }
}

#[test]
fn ends_a_rotation_with_the_revocation_and_respects_a_reverted_cleanup() {
    let mut world = World::healthy();
    world
        .follow("leeward propose --storage old --action rotate --pr")
        .success();
    world.merge_and_apply();
    world.run_schedules();

    let report = world.advance();
    report.assert_reasons(["approval"; 2]);
    assert!(report.hints()[0].ends_with("--revoke"), "{:#}", report.0);
    world.merge_and_apply();

    world
        .person
        .git(&["revert", "-m", "1", "--no-edit", "main"]);
    world.push();
    world.apply();
    world.run_schedules();
    world.advance().assert_reasons(["declined"; 2]);
}
