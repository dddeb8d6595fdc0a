//! The warning about a revert ends once the storage is known to work.

use serde_json::{Value, json};

use crate::support::advance::world::World;

fn status(world: &mut World, flags: &[&str]) -> Value {
    let args = [&["status", "--format", "json"], flags].concat();
    world.run(&args).json()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_good_backup_ends_the_warning() {
    let mut world = World::with_merged_failover();
    world
        .person
        .git(&["revert", "--no-edit", "-m", "1", "HEAD"]);
    world.push();
    world.apply();
    world.run_schedules();

    let live = ["--context", "eu"];
    let report = status(&mut world, &live);
    assert_eq!(report["findings"][0]["id"], "stage-reverted", "{report:#}");
    world.advance().assert_reasons(["declined"; 2]);

    world.old.set_down(false);
    world.run_schedules();
    let report = status(&mut world, &live);
    assert_eq!(report["findings"], json!([]), "{report:#}");
    assert_eq!(report["incidents"], json!([]), "{report:#}");
}
