//! `advance` leads from a failover without Git to a backup and one pull request.

use crate::support::advance::world::World;
use crate::support::http::Response;

/// The id of a script that ran the day before.
const INCIDENT: &str = "old-1121";

/// Moves the live schedule of a site, as the script of `plan --direct` does.
fn patch_site(world: &World, site: usize) {
    let mut cluster = world.sites[site].cluster();
    let backup = &mut cluster["spec"]["backup"];
    backup["storages"]["new"] = backup["storages"]["old"].clone();
    backup["storages"]["new"]["s3"]["endpointUrl"] = world.new.url().into();
    backup["schedule"][0]["storageName"] = "new".into();
    let name = backup["schedule"][0]["name"].as_str().unwrap();
    backup["schedule"][0]["name"] = format!("{name}-{INCIDENT}").into();
    backup["pitr"]["enabled"] = false.into();
    world.sites[site].api.put(cluster);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_direct_failover_leaves_out_a_cluster_that_has_moved() {
    let mut world = World::in_outage();
    patch_site(&world, 0);
    world.hosted.forge.server.intercept(|request| {
        request
            .path
            .contains("/api/")
            .then(|| Response::new(401, "{}"))
    });

    let hints = world.advance().hints();

    let direct = hints.iter().find(|hint| hint.ends_with("--direct"));
    let direct = direct.unwrap_or_else(|| panic!("{hints:?}"));
    assert!(
        direct.contains("us:shop/db") && !direct.contains("eu:shop/db"),
        "{direct}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn one_command_proposes_the_failover_of_all_patched_clusters() {
    let mut world = World::healthy();
    world.old.set_down(true);
    patch_site(&world, 0);
    patch_site(&world, 1);
    world.run_schedules();

    let hints = world.advance().hints();
    assert!(hints.iter().all(|hint| *hint == hints[0]), "{hints:?}");
    let run = world.follow(&hints[0]);
    assert_eq!(run.code, 0, "{run:?}");

    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(
        world.only_open_pull().head,
        format!("leeward/{INCIDENT}/protect")
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_patched_cluster_needs_a_backup_even_while_its_failover_awaits_approval() {
    let mut world = World::in_outage();
    patch_site(&world, 0);

    for _ in 0..2 {
        let report = world.advance();
        assert_eq!(report.reasons(), ["diagnosis", "approval", "approval"]);
        assert!(
            report.hints()[0].contains(r#""storageName":"new""#),
            "{:#}",
            report.0
        );
    }
    assert_eq!(
        world.only_open_pull().head,
        format!("leeward/{INCIDENT}/protect")
    );

    world.run_schedules();
    world.advance().assert_reasons(["approval"; 2]);
}
