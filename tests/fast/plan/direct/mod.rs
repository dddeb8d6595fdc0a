//! `plan --direct` prints the recovery as `kubectl` commands, for use when the forge or the GitOps
//! controller is down.

mod script;

use serde_json::{Value, json};

use crate::support::gitops::build_backup_spec;
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::repo::TestRepo;

const FLAGS: [&str; 6] = [
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--cluster",
    "pxc-a/cluster1",
];

/// Returns the patch that the script passes to `kubectl patch` for an object.
fn extract_patch(script: &str, object: &str) -> Value {
    let line = script
        .lines()
        .find(|line| line.starts_with(&format!("kubectl patch {object} ")))
        .unwrap();
    let (_, after_flag) = line.split_once(" -p '").unwrap();
    let (text, _) = after_flag.rsplit_once('\'').unwrap();

    serde_json::from_str(text).unwrap()
}

/// Applies a JSON patch whose operations only test and set values.
fn apply_json_patch(mut object: Value, steps: &Value) -> Value {
    for step in steps.as_array().unwrap() {
        let (parent, key) = step["path"].as_str().unwrap().rsplit_once('/').unwrap();
        if step["op"] == "test" {
            assert_eq!(
                object.pointer(step["path"].as_str().unwrap()),
                Some(&step["value"]),
                "{step}"
            );
        } else {
            object.pointer_mut(parent).unwrap()[key] = step["value"].clone();
        }
    }

    object
}

#[test]
fn the_commands_make_the_same_change_as_the_proposal_and_status_reports_it_until_the_merge() {
    let repo = TestRepo::gitops();
    let before = json!({"spec": {"backup": build_backup_spec(&repo)}});
    let run = repo.leeward(&[&["plan", "--direct"], &FLAGS[..]].concat());
    run.assert_clean_exit();

    let flux = "kustomization.kustomize.toolkit.fluxcd.io pxc-a -n flux-system";
    assert_eq!(
        extract_patch(&run.stdout, flux)["spec"],
        json!({"suspend": true})
    );

    let patch = extract_patch(
        &run.stdout,
        "perconaxtradbcluster.pxc.percona.com cluster1 -n pxc-a",
    );
    // Another site can have the same names, but its storage has another address.
    let address = "/spec/backup/storages/minio-a/s3/endpointUrl";
    let test = json!({"op": "test", "path": address, "value": before.pointer(address)});
    assert!(patch.as_array().unwrap().contains(&test), "{patch:#}");
    let live = apply_json_patch(before, &patch);

    // A comment in the script has the command that proposes the same change in Git.
    let propose = run
        .stdout
        .lines()
        .find_map(|line| line.strip_prefix("# leeward "))
        .unwrap();
    repo.leeward(&propose.split(' ').collect::<Vec<_>>())
        .success();
    // Until that proposal is merged, the patched cluster is ahead of Git.
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster", "spec": live["spec"],
        "metadata": {"name": "cluster1", "namespace": "pxc-a"}, "status": {"state": "ready"},
    });
    let responses = [
        (
            pxc_path("pxc-a", "perconaxtradbclusters", "cluster1"),
            cluster,
        ),
        (
            pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
            backup_list(&[]),
        ),
    ];

    let kubeconfig = serve_json(&repo, responses);

    let status_args = [
        "status",
        "--context",
        "prod-a",
        "--kubeconfig",
        kubeconfig.to_str().unwrap(),
    ];
    let ahead = "the cluster has the change and Git does not";
    let status = repo.leeward(&status_args);
    assert!(status.stdout.contains(ahead), "{status:?}");

    repo.fast_forward("leeward/minio-a-1122/protect");
    assert_eq!(
        build_backup_spec(&repo),
        live["spec"]["backup"],
        "the merge changes nothing more"
    );
    let status = repo.leeward_details(&status_args);
    assert!(!status.stdout.contains(ahead), "{status:?}");
}
