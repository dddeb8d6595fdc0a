//! `--timeout` covers the storages and the remote bases, and a namespace is listed once.

use std::time::Duration;

use crate::support::advance::world::World;
use crate::support::http::{Response, Server};

/// Longer than the `--timeout` of these tests, and much shorter than the default.
const DELAY: Duration = Duration::from_secs(8);

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_timeout_ends_the_wait_for_a_storage() {
    let mut world = World::healthy();
    world.old.server.intercept(|_| {
        std::thread::sleep(DELAY);
        None
    });

    let run = world.follow("leeward backups --context eu --read-secrets --timeout 4");

    assert_eq!(run.code, 4, "{run:?}");
    assert!(run.stderr.contains("failed to list the objects"), "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_timeout_ends_the_wait_for_a_remote_base() {
    let remote = Server::start(|_| {
        std::thread::sleep(DELAY);
        Response::new(404, "")
    });
    let mut world = World::healthy_with(|repo| {
        let text = format!("resources: ['{}/vendor/app/deploy']\n", remote.url());
        repo.write("apps/kustomization.yaml", &text);
    });

    for command in ["backups", "backups --verify --read-secrets", "diagnose"] {
        remote.clear_requests();
        let run = world.follow(&format!("leeward {command} --context eu --timeout 4"));
        assert!(run.stdout.contains("cron-db"), "{run:?}");
        // After the 404 for the file, Git would send a second request.
        assert_eq!(remote.requests().len(), 1, "{command}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_clusters_of_a_namespace_share_one_list_of_backups() {
    let mut world = World::healthy();
    for name in ["crm", "wiki"] {
        let mut cluster = world.sites[0].cluster();
        cluster["metadata"]["name"] = name.into();
        world.sites[0].api.put(cluster);
    }

    world.follow("leeward backups --context eu").success();

    let requests = world.sites[0].api.requests();
    let lists = requests
        .iter()
        .filter(|request| request.path.ends_with("backups"));
    assert_eq!(lists.count(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_diagnosis_waits_only_for_the_remote_base_of_a_database() {
    for (folder, is_awaited) in [("apps", false), ("eu", true)] {
        let remote = Server::start(|_| {
            std::thread::sleep(DELAY);
            Response::new(404, "")
        });
        let mut world = World::healthy();
        let text = format!("bases: ['{}/vendor/app/deploy']\n", remote.url());
        world
            .person
            .write("apps/kustomization.yaml", "namespace: apps\n");
        world
            .person
            .append(&format!("{folder}/kustomization.yaml"), &text);
        world.person.commit("Add a remote base");
        world.push();

        world
            .follow("leeward diagnose --context us --timeout 30")
            .success();

        // Git sends its request only if leeward has waited for the 404 for the file.
        assert_eq!(remote.requests().len() > 1, is_awaited, "{folder}");
    }
}
