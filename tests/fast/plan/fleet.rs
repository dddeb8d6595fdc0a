//! A plan for many clusters: the number of builds and the number of findings grow only linearly.

use serde_json::Value;

use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::two_sites::{CLUSTER, MANIFEST, NO_CONTEXTS, TwoSites};

const CLUSTER_COUNT: usize = 24;

#[test]
fn builds_each_root_three_times_and_limits_shared_location_findings() {
    let repo = TestRepo::gitops();
    let kustomization = repo.read("clusters/prod-b/pxc/kustomization.yaml");
    let flux = repo.read("flux/pxc-b.yaml");
    // Copy the root (the deployed folder) of `pxc-b` once for each cluster.
    for number in 0..CLUSTER_COUNT {
        let name = format!("shop{number:02}");
        let root = kustomization
            .replace("pxc-b", &name)
            .replace("cluster2", &name);
        // All copies archive to the same S3 location, which causes the findings.
        let root = root.replace(&format!("pxc-archive/{name}"), "pxc-archive");
        repo.write(&format!("clusters/{name}/pxc/kustomization.yaml"), &root);
        repo.write(
            &format!("flux/{name}.yaml"),
            &flux.replace("pxc-b", &name).replace("prod-b", &name),
        );
    }

    repo.git(&[
        "rm",
        "-q",
        "-r",
        "clusters/prod-a",
        "clusters/prod-b",
        "flux/pxc-a.yaml",
        "flux/pxc-b.yaml",
    ]);

    repo.commit("a fleet");

    let run = repo.leeward(&[
        "plan",
        "-v",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--format",
        "json",
    ]);

    assert_eq!(run.code, 0, "{}", run.stderr);
    // `-v` logs one such line for each build.
    assert_eq!(run.stderr.matches("] build ").count(), 3 * CLUSTER_COUNT);

    let plan = run.json();
    let shared_location_messages = |cluster: &Value| -> Vec<String> {
        let findings = cluster["findings"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|finding| finding["id"] == "place-shared");
        findings
            .map(|finding| finding["fact"].as_str().unwrap().to_owned())
            .collect()
    };

    let shared: Vec<Vec<String>> = plan["clusters"]
        .as_array()
        .unwrap()
        .iter()
        .map(shared_location_messages)
        .collect();

    // Each pair of clusters is reported once. A cluster names at most ten others and summarizes the
    // rest.
    let summary =
        "13 more clusters write to the same place `s3.eu-central-1.amazonaws.com:443/pxc-archive`";
    assert_eq!((shared[0].len(), shared[0][10].as_str()), (11, summary));
    // The first 13 clusters have ten findings and a summary. The other 11 have 10, 9, ..., 0.
    let expected_total = 13 * 11 + (0..=10).sum::<usize>();
    assert_eq!(shared.iter().map(Vec::len).sum::<usize>(), expected_total);
}

/// Fails over `cluster_count` clusters in one file. Returns the number of builds of the proposal
/// and of a rerun.
fn count_builds_for_one_file(cluster_count: usize) -> [usize; 2] {
    let sites = TwoSites::new(NO_CONTEXTS);
    let repo = &sites.repo;
    let manifest = |index| {
        CLUSTER
            .replace("name: db", &format!("name: db{index}"))
            .replace("pxc/", &format!("pxc{index}/"))
    };
    repo.write(
        MANIFEST,
        &(0..cluster_count)
            .map(manifest)
            .collect::<Vec<_>>()
            .join("---\n"),
    );

    repo.commit("Add clusters");

    let protect = repo
        .leeward(&["propose", "-v", "--storage", "old", "--to", "new"])
        .success();
    repo.merge("leeward/old-1122/protect");
    assert_eq!(
        kustomize_build(&repo.path().join("eu"))
            .matches("name: daily-old-1122")
            .count(),
        cluster_count
    );

    let rerun = repo
        .leeward(&["plan", "-v", "--incident", "old-1122", "--format", "json"])
        .success();
    assert_eq!(rerun.json()["files"], serde_json::json!([]));

    [protect, rerun].map(|run| run.stderr.matches("] build ").count())
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn more_clusters_in_a_root_need_no_more_builds() {
    assert_eq!(count_builds_for_one_file(2), count_builds_for_one_file(5));
}
