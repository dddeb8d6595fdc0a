//! Incidents that are interrupted, delayed, or started by a person.

use std::process::Stdio;

use crate::support::advance::world::World;
use crate::support::forge::fake::endpoints;
use crate::support::http::Response;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_runs_at_once_create_everything_once() {
    let mut world = World::in_outage();
    let run_twice = |world: &mut World| {
        let children = [(); 2].map(|()| {
            // The runs start at different times, so their commits differ.
            world.pass_minutes(1);
            world.command(&["advance"])
        });
        let children = children.map(|mut command| command.stdout(Stdio::piped()).spawn().unwrap());
        for child in children {
            let output = child.wait_with_output().unwrap();
            assert!(output.status.success(), "{output:?}");
        }
        world.date_new_backups();
    };

    run_twice(&mut world);
    world.merge_and_apply();
    run_twice(&mut world);
    world.run_backups();
    run_twice(&mut world);

    assert_eq!(world.pulls().len(), 2);
    for site in &world.sites {
        assert_eq!(site.test_backups().len(), 1);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_pushed_branch_without_a_pull_request_gets_one() {
    let mut world = World::in_outage();
    let create_pull = endpoints::create_pull(world.hosted.forge.kind);

    for stage in ["protect", "resume"] {
        let forbidden = Response::json(403, r#"{"message": "forbidden"}"#);
        world.hosted.forge.fail_next(&create_pull, forbidden);
        world.advance().assert_reasons(["request-failed"; 2]);
        assert!(world.open_pulls().is_empty());

        world.advance().assert_reasons(["approval"; 2]);
        assert_eq!(
            world.only_open_pull().head,
            format!("leeward/old-1122/{stage}")
        );
        world.merge_and_apply();
        if stage == "protect" {
            world.advance();
            world.run_backups();
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn wait_stays_until_an_approval_is_needed() {
    let mut world = World::in_outage();
    world
        .advance_with(&["--wait"])
        .assert_reasons(["approval"; 2]);
    world.merge_and_apply();

    let mut command = world.command(&["advance", "--wait", "--wait-timeout", "300"]);
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    while world
        .sites
        .iter()
        .any(|site| site.test_backups().is_empty())
    {
        assert!(child.try_wait().unwrap().is_none());
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    world.run_backups();

    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    assert!(text.contains("Started a test backup of "), "{text}");
    assert_eq!(world.only_open_pull().head, "leeward/old-1122/resume");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn continues_a_move_that_a_person_started() {
    let mut world = World::healthy();
    let propose = [
        "propose",
        "--storage",
        "old",
        "--action",
        "move",
        "--to",
        "new",
        "--pr",
    ];
    world.run(&propose).success();
    world.advance().assert_reasons(["approval"; 2]);

    world.merge_and_apply();
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    for stage in ["resume", "cleanup"] {
        world.advance().assert_reasons(["approval"; 2]);
        assert!(world.only_open_pull().head.ends_with(stage));
        world.merge_and_apply();
    }

    world.advance().assert_reasons(["no-failure"; 2]);
    assert_eq!(world.sites[1].scheduled_storage(), "new");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_unreachable_site_does_not_hold_up_the_other() {
    let mut world = World::in_outage();
    world.sites[1].api.set_down(true);

    world
        .advance()
        .assert_reasons(["approval", "request-failed"]);
    world.merge_and_apply();
    world.advance().assert_reasons(["backup", "request-failed"]);
    world.run_backups();
    world
        .advance()
        .assert_reasons(["approval", "request-failed"]);
    world.merge_and_apply();
    assert_eq!(world.sites[0].backup_spec()["pitr"]["enabled"], true);
    assert_eq!(world.sites[1].scheduled_storage(), "old");

    // The other site joins the same incident.
    world.sites[1].api.set_down(false);
    let report = world.advance();
    report.assert_reasons(["original-storage", "approval"]);
    assert_eq!(report.clusters()[1]["incident"], "old-1122");
    world.merge_and_apply();
    assert_eq!(world.sites[1].scheduled_storage(), "new");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_slow_backup_delays_the_other_site_for_an_hour_at_most() {
    let mut world = World::with_merged_failover();
    world.advance();
    world.run_backups_of(&["eu"]);

    world.advance().assert_reasons(["other-clusters", "backup"]);
    world.sites[1].start_backups();
    world.pass_minutes(60);
    world.advance().assert_reasons(["approval", "backup"]);

    // The pull request under review does not change.
    world.run_backups();
    let contents = world.contents();
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.contents(), contents);

    world.merge_and_apply();
    world
        .advance()
        .assert_reasons(["original-storage", "approval"]);
    world.merge_and_apply();
    assert_eq!(world.sites[1].backup_spec()["pitr"]["enabled"], true);
}
