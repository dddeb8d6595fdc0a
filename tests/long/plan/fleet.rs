//! Plans for many clusters. The number of builds grows only with the number of roots (deployed
//! folders), and the number of findings only linearly.

use serde_json::Value;

use crate::support::repo::{Run, TestRepo, kustomize_build};
use crate::support::two_sites::{CLUSTER, MANIFEST, NO_CONTEXTS, TwoSites};

const CLUSTER_COUNT: usize = 24;

/// Counts the builds of a run with `-v`, which logs one line for each.
fn count_builds(run: &Run) -> usize {
    run.stderr.matches("] build ").count()
}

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
    assert_eq!(count_builds(&run), 3 * CLUSTER_COUNT);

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

/// The file that a cleanup writes the new backup settings to.
#[derive(Clone, Copy, Debug)]
enum CleanupTarget {
    Manifest,
    /// A patch in the root, because the other site reads the same manifest.
    Patch,
}

/// Takes `cluster_count` clusters in one file of site `eu` through a failover and a cleanup.
/// Returns each step's flags and number of builds.
fn count_builds_of_each_step(
    cluster_count: usize,
    target: CleanupTarget,
) -> Vec<(&'static str, usize)> {
    let sites = TwoSites::new(NO_CONTEXTS);
    let repo = &sites.repo;
    let manifests: Vec<String> = (0..cluster_count)
        .map(|index| {
            CLUSTER
                .replace("name: db", &format!("name: db{index}"))
                .replace("pxc/", &format!("pxc{index}/"))
                // Without point-in-time recovery, a cleanup can follow stage protect.
                .replace("enabled: true", "enabled: false")
        })
        .collect();
    repo.write(MANIFEST, &manifests.join("---\n"));
    if matches!(target, CleanupTarget::Manifest) {
        sites.unshare_base("eu");
    }
    repo.commit("Add clusters");

    let clusters: Vec<String> = (0..cluster_count)
        .map(|index| format!("--cluster=eu:db{index}"))
        .collect();
    let propose = |flags: &str| {
        let mut args = vec!["propose", "-v"];
        args.extend(flags.split(' '));
        args.extend(clusters.iter().map(String::as_str));
        // Skip the check of suggested commands, which would repeat the run for each cluster.
        Run::from_output(repo.leeward_command(&args).output().unwrap()).success()
    };

    let mut counts = Vec::new();
    for (flags, stage) in [
        ("--storage old --to new", "protect"),
        // Repeating a merged stage changes nothing.
        ("--incident old-1122", "protect"),
        ("--stage cleanup", "cleanup"),
    ] {
        counts.push((flags, count_builds(&propose(flags))));
        repo.fast_forward(&format!("leeward/old-1122/{stage}"));
    }

    let built = kustomize_build(&repo.path().join("eu"));
    assert_eq!(built.matches("storageName: new\n").count(), cluster_count);
    assert_eq!(repo.git(&["ls-files", "eu/recovery"]), "");
    let has_patch = repo.path().join("eu/backup-new-db0.yaml").exists();
    assert_eq!(has_patch, matches!(target, CleanupTarget::Patch));

    counts
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn more_clusters_in_a_root_need_no_more_builds() {
    for target in [CleanupTarget::Manifest, CleanupTarget::Patch] {
        assert_eq!(
            count_builds_of_each_step(2, target),
            count_builds_of_each_step(5, target),
            "{target:?}"
        );
    }
}
