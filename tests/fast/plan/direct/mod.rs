//! A night without forge and controller: the same change as commands that a person types.

mod script;

use serde_json::{Value, json};

use crate::kubernetes::static_api::{backups, path, server};
use crate::propose::planned_move::block;
use crate::support::repo::World;

/// What is planned.
const PLAN: [&str; 6] = ["--storage", "minio-a", "--to", "minio-b", "--cluster", "pxc-a/cluster1"];

/// Returns what a `kubectl patch` of a script lays over an object.
fn patch(script: &str, object: &str) -> Value {
    let line = script.lines().find(|line| line.starts_with(&format!("kubectl patch {object} "))).unwrap();
    let text = line.split_once(" -p '").unwrap().1.rsplit_once('\'').unwrap().0;
    serde_json::from_str(text).unwrap()
}

/// Applies the steps of a JSON patch that only set values.
fn applied(mut object: Value, steps: &Value) -> Value {
    for step in steps.as_array().unwrap() {
        let (parent, key) = step["path"].as_str().unwrap().rsplit_once('/').unwrap();
        if step["op"] == "test" {
            assert_eq!(object.pointer(step["path"].as_str().unwrap()), Some(&step["value"]), "{step}");
        } else {
            object.pointer_mut(parent).unwrap()[key] = step["value"].clone();
        }
    }
    object
}

#[test]
fn the_commands_change_the_cluster_as_the_proposal_does() {
    let world = World::gitops();
    let before = json!({"spec": {"backup": block(&world)}});
    let run = world.leeward(&[&["plan", "--direct"], &PLAN[..]].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let flux = "kustomization.kustomize.toolkit.fluxcd.io pxc-a -n flux-system";
    assert_eq!(patch(&run.stdout, flux)["spec"], json!({"suspend": true}));
    let live = applied(before, &patch(&run.stdout, "perconaxtradbcluster.pxc.percona.com cluster1 -n pxc-a"));

    let propose = run.stdout.lines().find_map(|line| line.strip_prefix("# leeward ")).unwrap();
    assert_eq!(world.leeward(&propose.split(' ').collect::<Vec<_>>()).code, 0);
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster", "spec": live["spec"],
        "metadata": {"name": "cluster1", "namespace": "pxc-a"}, "status": {"state": "ready"},
    });
    let answers = [
        (path("pxc-a", "perconaxtradbclusters", "cluster1"), cluster),
        (path("pxc-a", "perconaxtradbclusterbackups", ""), backups(&[])),
    ];
    let config = server(&world, answers);
    let look = ["status", "--context", "prod-a", "--kubeconfig", config.to_str().unwrap()];
    let ahead = "the cluster has the change and Git does not";
    let status = world.leeward(&look);
    assert!(status.stdout.contains(ahead), "{status:?}");
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    assert_eq!(block(&world), live["spec"]["backup"], "the merge changes nothing more");
    let status = world.leeward(&look);
    assert!(!status.stdout.contains(ahead), "{status:?}");
}
