//! Storage servers that accept connections and never answer.

use std::collections::BTreeSet;

use crate::support::advance::world::World;
use crate::support::http::{Response, Server};
use crate::support::repo::TestRepo;
use crate::support::two_sites::{CLUSTER, SITES};

/// Gives a site its own manifest, with the storages in a bucket of the site's name.
fn use_server(repo: &TestRepo, site: &str, server: &Server) {
    let manifest = CLUSTER
        .replace("http://127.0.0.1:1", &server.url())
        .replace("bucket: pxc", &format!("bucket: pxc-{site}"));
    repo.write(&format!("{site}/db.yaml"), &manifest);
    repo.replace(&format!("{site}/kustomization.yaml"), "../base", "db.yaml");
}

/// Lets the sites fail one after the other, so that neither diagnosis covers the other site.
fn fail_gradually(servers: [&Server; 2]) -> World {
    let mut world = World::without_backups(|repo| {
        for (site, server) in SITES.into_iter().zip(servers) {
            use_server(repo, site, server);
        }
        std::fs::remove_dir_all(repo.path().join("base")).unwrap();
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    for (index, site) in SITES.into_iter().enumerate() {
        world.sites[index].schedule_backup(world.now);
        world.sites[index].run_backups(world.now, |_| None);
        world.pass_minutes(1);
        world.sites[index].schedule_backup(world.now);
        world.run_backups_of(&[site]);
    }
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_server_that_hangs_is_waited_for_once() {
    let server = Server::always(Response::Stall);
    let mut world = fail_gradually([&server, &server]);

    world
        .advance_with(&["--timeout", "15"])
        .assert_reasons(["approval"; 2]);
    let requests = server.requests();
    let buckets: BTreeSet<&str> = requests
        .iter()
        .filter_map(|request| request.path.strip_prefix("/pxc-")?.get(..2))
        .collect();
    assert_eq!(buckets, ["eu"].into());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_server_that_hangs_gets_its_pull_request() {
    let servers = SITES.map(|_| Server::always(Response::Stall));
    let mut world = fail_gradually(servers.each_ref());

    world
        .advance_with(&["--timeout", "15"])
        .assert_reasons(["approval"; 2]);
    assert_eq!(world.open_pulls().len(), 2);
}
