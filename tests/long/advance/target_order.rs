//! With `targetOrder`, `advance` chooses a target, replaces one that fails, and leaves a buffer.

use crate::support::advance::world::World;

fn outage_with_order(order: &[&str]) -> World {
    let mut world = World::healthy();
    world.order_targets(order);
    world.start_outage();
    world
}

/// Lets `advance` open one pull request, merges it, and checks where the backups go then.
#[track_caller]
fn assert_moves_to(world: &mut World, storage: &str) {
    let report = world.advance();
    assert_eq!(report.state(), "waiting", "{:#}", report.0);
    assert_eq!(world.open_pulls().len(), 1, "{:#}", report.0);
    let contents = world.contents();
    world.advance();
    assert_eq!(world.contents(), contents);

    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), [storage; 2]);
}

#[track_caller]
fn take_test_backups(world: &mut World) {
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
}

fn on_buffer() -> World {
    let mut world = outage_with_order(&["new", "buffer"]);
    world.new.set_down(true);
    assert_moves_to(&mut world, "buffer");
    take_test_backups(&mut world);
    world
}

/// Merges, backs up and deletes as `advance` asks, until `is_done`.
#[track_caller]
fn continue_until(world: &mut World, is_done: impl Fn(&World) -> bool) {
    for _ in 0..16 {
        let report = world.advance();
        if !world.open_pulls().is_empty() {
            world.merge_and_apply();
        }
        if is_done(world) {
            return;
        }
        world.run_deletions(&report);
        world.run_schedules();
        world.pass_minutes(61);
    }
    panic!("{:#}", world.advance().0);
}

fn collects_binlogs(world: &World) -> bool {
    world
        .sites
        .iter()
        .all(|site| site.backup_spec()["pitr"]["enabled"] == true)
}

#[track_caller]
fn assert_returns_home(world: &mut World) {
    world.old.set_down(false);
    continue_until(world, |world| {
        world.person.git(&["ls-files", "*/recovery/*"]).is_empty()
    });
    assert_eq!(world.scheduled_storages(), ["old"; 2]);
    assert!(collects_binlogs(world));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn every_command_follows_the_order() {
    let mut world = outage_with_order(&["spare", "new", "buffer"]);

    let check = world.run(&["check", "--format", "json"]).stdout;
    assert!(!check.contains("target-ambiguous"), "{check}");
    assert!(check.contains("StorageClass `disk`"), "{check}");
    let plan = world.run(&["plan", "--storage", "old"]).success();
    assert!(plan.stdout.contains("spare"), "{plan:?}");
    assert_moves_to(&mut world, "spare");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_pull_request_says_why_a_target_was_skipped() {
    let mut world = outage_with_order(&["new", "spare", "buffer"]);
    world.new.set_down(true);

    assert_moves_to(&mut world, "spare");

    let body = &world.pulls()[0].body;
    assert!(
        body.contains("skipped: backups would fail on `new`"),
        "{body}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_without_a_usable_target_learns_the_fault_of_each() {
    let mut world = outage_with_order(&["new", "buffer"]);
    world.new.set_down(true);
    world.sites[0]
        .api
        .remove("/apis/storage.k8s.io/v1/storageclasses/disk");

    let report = world.advance();

    // `spare` works, but is not listed.
    report.assert_reasons(["refused", "approval"]);
    let message = report.clusters()[0]["message"].to_string();
    assert!(message.contains("`new`"), "{message}");
    assert!(message.contains("lacks StorageClass `disk`"), "{message}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_cannot_be_judged_comes_after_one_that_passes() {
    // Both servers deny signed requests for the bucket `dr`.
    for (order, expected) in [(["new", "buffer"], "buffer"), (["spare", "new"], "spare")] {
        let mut world = outage_with_order(&order);
        world.advance_with(&["--read-secrets"]);
        world.merge_and_apply();
        assert_eq!(world.scheduled_storages(), [expected; 2]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn backups_go_to_the_buffer_then_to_the_target_then_home() {
    let mut world = on_buffer();
    world.advance().assert_reasons(["original-storage"; 2]);
    let script = world
        .follow("leeward backups --cluster shop/db --context eu --read-secrets --delete-script")
        .success();
    assert!(!script.stdout.contains("delete_backup"), "{script:?}");

    world.new.set_down(false);
    assert_moves_to(&mut world, "new");
    let body = &world.pulls()[1].body;
    assert!(body.contains("cannot hold binlogs"), "{body}");

    continue_until(&mut world, collects_binlogs);
    assert_returns_home(&mut world);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_buffer_returns_to_the_target_that_failed_before_it() {
    let mut world = outage_with_order(&["new", "buffer"]);
    world.fail_over();
    world.new.set_down(true);
    world.run_schedules();
    assert_moves_to(&mut world, "buffer");
    take_test_backups(&mut world);

    world.new.set_down(false);
    continue_until(&mut world, collects_binlogs);

    assert_eq!(world.scheduled_storages(), ["new"; 2]);
    assert_returns_home(&mut world);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn closing_the_pull_request_keeps_the_buffer() {
    let mut world = on_buffer();
    world.new.set_down(false);
    world.advance();
    let pull = world.only_open_pull();

    world.close(&pull);
    world.advance().assert_reasons(["original-storage"; 2]);
    world.delete_branch(&pull);
    world.advance().assert_reasons(["original-storage"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_buffer_is_not_left_for_a_less_preferred_target() {
    let mut world = outage_with_order(&["buffer", "new"]);
    assert_moves_to(&mut world, "buffer");
    take_test_backups(&mut world);

    world.advance().assert_reasons(["original-storage"; 2]);
}
