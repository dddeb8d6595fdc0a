//! Many clusters in one run: none is built more often than alone, and a bucket that all of them share does not fill the report.

use serde_json::Value;

use crate::support::repo::World;

/// How many clusters there are.
const CLUSTERS: usize = 24;

#[test]
fn each_root_is_built_three_times_and_a_shared_place_names_few() {
    let world = World::gitops();
    let kustomization = world.read("clusters/prod-b/pxc/kustomization.yaml");
    let flux = world.read("flux/pxc-b.yaml");
    for number in 0..CLUSTERS {
        let name = format!("shop{number:02}");
        let own = kustomization.replace("pxc-b", &name).replace("cluster2", &name);
        let own = own.replace(&format!("pxc-archive/{name}"), "pxc-archive");
        world.write(&format!("clusters/{name}/pxc/kustomization.yaml"), &own);
        world.write(&format!("flux/{name}.yaml"), &flux.replace("pxc-b", &name).replace("prod-b", &name));
    }
    world.git(&["rm", "-q", "-r", "clusters/prod-a", "clusters/prod-b", "flux/pxc-a.yaml", "flux/pxc-b.yaml"]);
    world.commit("a fleet");
    let run = world.leeward(&["plan", "-v", "--all", "--storage", "minio-a", "--to", "minio-b", "--format", "json"]);
    assert_eq!(run.code, 0, "{}", run.stderr);
    assert_eq!(run.stderr.matches("] build ").count(), 3 * CLUSTERS);
    let plan: Value = serde_json::from_str(&run.stdout).unwrap();
    let shared = |cluster: &Value| -> Vec<String> {
        let findings = cluster["findings"].as_array().unwrap().iter().filter(|finding| finding["id"] == "place-shared");
        findings.map(|finding| finding["fact"].as_str().unwrap().to_owned()).collect()
    };
    let shared: Vec<Vec<String>> = plan["clusters"].as_array().unwrap().iter().map(shared).collect();
    let more = "13 more clusters write to the same place `s3.eu-central-1.amazonaws.com:443/pxc-archive`";
    assert_eq!((shared[0].len(), shared[0][10].as_str()), (11, more));
    assert_eq!(shared.iter().map(Vec::len).sum::<usize>(), 13 * 11 + (0..=10).sum::<usize>());
}
