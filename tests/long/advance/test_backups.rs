//! How few test backups `advance` takes.

use crate::support::advance::world::{OVERDUE_APPROVAL, World};

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_scheduled_backup_is_proof_enough() {
    let mut world = World::with_merged_failover();
    world.run_schedules();

    world.advance().assert_reasons(["approval"; 2]);
    assert!(
        world
            .sites
            .iter()
            .all(|site| site.test_backups().is_empty())
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn failed_test_backups_are_retried_twice_with_growing_pauses() {
    let mut world = World::with_merged_failover();
    let fail_backups = |world: &mut World| {
        world.pass_minutes(1);
        for site in &world.sites {
            site.run_backups(world.now, |_| Some("exit status 1\n".to_owned()));
        }
        world.pass_minutes(1);
    };

    for (count, pause) in [(1, 30), (2, 60)] {
        world.advance().assert_reasons(["backup"; 2]);
        fail_backups(&mut world);
        world.pass_minutes(pause - 5);
        world.advance().assert_reasons(["retry"; 2]);
        assert_eq!(world.sites[0].test_backups().len(), count);
        world.pass_minutes(5);
    }
    world.advance();
    fail_backups(&mut world);

    world.pass_minutes(24 * 60);
    world.advance().assert_reasons(["too-many-attempts"; 2]);
    assert_eq!(world.sites[0].test_backups().len(), 3);

    // Any good backup ends the wait.
    world.run_schedules();
    assert_eq!(world.advance().reasons(), OVERDUE_APPROVAL);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_test_backup_that_never_starts_needs_a_person() {
    let mut world = World::with_merged_failover();
    world.advance().assert_reasons(["backup"; 2]);

    world.pass_minutes(31);
    let report = world.advance();
    report.assert_reasons(["diagnosis"; 2]);
    assert!(
        report.hints()[0].contains("component=operator"),
        "{:#}",
        report.0
    );
    assert_eq!(world.sites[0].test_backups().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missing_right_is_named() {
    let mut world = World::with_merged_failover();
    world.sites[0]
        .api
        .deny("create", "perconaxtradbclusterbackups");

    let report = world.advance();
    report.assert_reasons(["request-failed", "backup"]);
    assert!(report.hints()[0].contains("create"), "{:#}", report.0);
    assert_eq!(
        report.0["steps"][0]["clusters"],
        serde_json::json!(["us:shop/db"])
    );
}
