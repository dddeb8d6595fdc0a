//! Answers are short: what a person needs for the next decision, however many clusters there are.

use std::collections::BTreeSet;

use crate::support::repo::{Run, World};

/// What every plan here asks for.
const PLAN: [&str; 6] = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];

/// Runs the program as a person does: without details.
fn short(world: &World, args: &[&str]) -> Run {
    world.leeward_with(args, &[("LEEWARD_DETAILS", "0")])
}

#[test]
fn an_incident_is_short_and_no_warning_is_left_out() {
    let world = World::gitops();
    let root = world.read("clusters/prod-a/pxc/kustomization.yaml");
    for number in 0..10 {
        let root = root.replace("pxc-a", &format!("pxc-{number}"));
        world.write(&format!("clusters/c{number}/pxc/kustomization.yaml"), &root);
    }
    world.git(&["rm", "-qr", "flux"]);
    world.commit("a fleet");
    let run = short(&world, &PLAN);
    let lines = run.stdout.lines().count();
    assert!(run.code == 0 && lines <= 25, "{lines} lines: {run:?}");
    for part in
        ["Move the backups of 12 clusters from minio-a to minio-b", " … and 9 more: daily, weekly → ", "\nNext: "]
    {
        assert!(run.stdout.contains(part), "{part}: {run:?}");
    }
    let all = world.leeward(&PLAN);
    let warnings = |run: &Run| {
        let ids = run.stdout.lines().filter_map(|line| line.strip_prefix("  warning   ")?.split_once(':'));
        ids.map(|(id, _)| id.to_owned()).collect::<BTreeSet<_>>()
    };
    assert_eq!(warnings(&run), warnings(&all));
    assert!(all.stdout.lines().count() > 500);
    for args in [&["propose", "--all", "--storage", "minio-a", "--to", "minio-b"][..], &["status"]] {
        let run = short(&world, args);
        let lines = run.stdout.lines().count();
        assert!(run.code == 0 && lines <= 25 && run.stdout.contains("\nNext: "), "{lines} lines: {run:?}");
    }
}
