//! Incidents on sites that an Argo CD or Flux manages from another API server.

use serde_json::{Value, json};

use crate::support::advance::world::World;
use crate::support::two_sites::SITES;

pub(super) fn kustomization(site: &str, is_remote: bool) -> Value {
    let mut object = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": site, "namespace": "flux-system"},
        "spec": {"path": site, "prune": true, "sourceRef": {"kind": "GitRepository", "name": "gitops"}},
    });
    if is_remote {
        object["spec"]["kubeConfig"] = json!({"secretRef": {"name": site}});
    }
    object
}

/// Returns a world whose failover is merged, but not applied.
fn merge_failover(is_remote: bool) -> World {
    let mut world = World::healthy_with(|repo| {
        for site in SITES {
            let text = serde_yaml::to_string(&kustomization(site, is_remote)).unwrap();
            repo.write(&format!("hub/{site}.yaml"), &text);
        }
    });
    world.start_outage();
    world.advance();
    world.merge(&world.only_open_pull());
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_live_cluster_decides_whether_a_stage_is_applied() {
    let mut world = merge_failover(true);
    world.sites[1].api.deny("get", "kustomizations");
    world.advance().assert_reasons(["rollout"; 2]);
    world.pass_minutes(61);
    world.advance().assert_reasons(["verification"; 2]);

    world.apply();
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    world.advance().assert_reasons(["approval"; 2]);
    assert!(world.only_open_pull().head.ends_with("/resume"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_local_controller_that_is_missing_needs_a_person() {
    let mut world = merge_failover(false);
    world.apply();

    let hints = world.advance().assert_reasons(["verification"; 2]).hints();
    assert_eq!(hints[0].matches("--context").count(), 1, "{hints:?}");
}
