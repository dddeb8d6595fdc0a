//! `check` passes a source only if it is proven, or if its site cannot settle it.

use super::{URL, World, applied_by, git_repository, installed_by_helm};
use crate::support::readiness::site_entry;
use crate::support::two_sites::{CONTEXTS, SITES};

/// Returns the state of the check `source` for each site.
fn source_states(world: &World, flags: &[&str]) -> [String; 2] {
    let report = world
        .repo
        .leeward(&[&["check", "--format", "json"], flags].concat())
        .json();
    SITES.map(|site| {
        let mut checks = site_entry(&report, site)["checks"]
            .as_array()
            .unwrap()
            .iter();
        let source = checks.find(|result| result["check"] == "source").unwrap();
        source["state"].as_str().unwrap().to_owned()
    })
}

#[test]
fn an_assumed_source_is_not_ready_while_a_read_could_settle_it() {
    let world = World::with_live_flux(CONTEXTS);
    assert_eq!(source_states(&world, &["--git-only"]), ["not-checked"; 2]);
    assert_eq!(source_states(&world, &[]), ["ready"; 2]);

    world.us.deny("get", "gitrepositories");
    assert_eq!(source_states(&world, &[]), ["ready", "not-checked"]);

    world.configure("deployedRoots: [us]\n");
    assert_eq!(
        source_states(&world, &["--git-only"]),
        ["not-checked", "ready"]
    );
}

#[test]
fn a_tool_that_records_no_files_passes_and_a_contradiction_fails() {
    let world = World::with_live_flux(CONTEXTS);
    world.eu.put(applied_by("kubectl"));
    world.us.put(installed_by_helm("db", "db"));

    assert_eq!(source_states(&world, &[]), ["ready", "not-ready"]);
}

#[test]
fn not_watched_leaves_out_only_clusters_without_a_source() {
    let world = World::with_live_flux(CONTEXTS);
    world.us.put(installed_by_helm("wiki", "wiki"));
    let count_clusters = || {
        let report = world.repo.leeward(&["check", "--format", "json"]).json();
        report["clusters"].as_array().unwrap().len()
    };
    assert_eq!(count_clusters(), 3);

    let settings = world.repo.read("leeward.yaml");
    for (entry, count) in [("shop", 2), ("shop/wiki", 2), ("*", 2), ("blog", 3)] {
        world.repo.write("leeward.yaml", &settings);
        world.configure(&format!("notWatched: ['{entry}']\n"));
        assert_eq!(count_clusters(), count, "{entry}");
    }
}

#[test]
fn a_declared_root_is_not_ready_if_its_controller_follows_another_branch() {
    let world = World::with_live_flux(CONTEXTS);
    world.configure("deployedRoots: [eu, us]\n");
    world.us.put(git_repository(URL, "release"));

    assert_eq!(source_states(&world, &[]), ["ready", "not-checked"]);
}

#[test]
fn an_unreachable_site_does_not_get_the_proof_of_its_namesake() {
    let world = World::with_live_flux(CONTEXTS);
    world.us.set_down(true);

    assert_eq!(source_states(&world, &[]), ["ready", "not-checked"]);
}
