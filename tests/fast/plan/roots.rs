//! Finding the roots, the folders that a controller deploys. Sources in other repositories, broken
//! folders and file encodings must not affect the plan for the selected cluster.
//!
//! `TestRepo::gitops` has the clusters `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the
//! folders that Flux deploys, are `clusters/prod-a/pxc` and `clusters/prod-b/pxc`.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::FAILOVER;
use crate::support::repo::TestRepo;

/// Plans a failover of every cluster.
const ALL: [&str; 6] = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];
/// The kustomization of the first cluster.
const KUSTOMIZATION: &str = "clusters/prod-a/pxc/kustomization.yaml";

/// A Flux Kustomization for another repository. It has no `path`, so it deploys that repository's
/// top folder.
const CRDS: &str = "apiVersion: source.toolkit.fluxcd.io/v1\n\
    kind: GitRepository\n\
    metadata: {name: crds, namespace: flux-system}\n\
    spec: {url: https://github.com/example/gateway-api}\n\
    ---\n\
    apiVersion: kustomize.toolkit.fluxcd.io/v1\n\
    kind: Kustomization\n\
    metadata: {name: crds, namespace: flux-system}\n\
    spec: {sourceRef: {kind: GitRepository, name: crds}}\n";

#[test]
fn a_kustomization_for_another_repository_does_not_change_the_plan() {
    let repo = TestRepo::gitops();
    let before = repo.leeward_details(&ALL);
    repo.write("flux/crds.yaml", CRDS);
    repo.commit("another repository");

    let after = repo.leeward_details(&ALL);
    assert_eq!(after.code, 0, "{after:?}");
    assert!(!after.stdout.contains("root-shared"), "{}", after.stdout);
    // Extracts the list of changed files from the output.
    let files = |text: &str| {
        text.lines()
            .filter(|line| line.contains(".yaml  "))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(files(&after.stdout), files(&before.stdout));
}

#[test]
fn broken_roots_are_reported_and_block_only_themselves() {
    let repo = TestRepo::gitops();
    repo.write(
        "templates/new/kustomization.yaml",
        "namespace: {{ name }}\nresources:\n- ../../base/pxc\n",
    );
    repo.write(
        "clusters/prod-b/pxc/Kustomization",
        "resources: [../../../base/pxc]\n",
    );
    repo.commit("a template, and two kustomizations in a folder");

    let run = repo.leeward_details(&ALL);
    run.assert_clean_exit();
    for expected in [
        "`templates/new` is left out",
        "`clusters/prod-b/pxc` is left out",
        "git rm clusters/prod-b/pxc/Kustomization",
    ] {
        assert!(run.stdout.contains(expected), "{expected}: {}", run.stdout);
    }

    let select_broken_root = [
        "plan",
        "--cluster",
        "clusters/prod-b/pxc:cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    let run = repo.leeward(&select_broken_root);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr
            .contains("there is more than one kustomization file"),
        "{}",
        run.stderr
    );
}

#[test]
fn a_utf_16_kustomization_keeps_its_encoding() {
    let repo = TestRepo::gitops();
    let text = repo.read(KUSTOMIZATION);
    let utf16 = |text: &str| {
        format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    std::fs::write(repo.path().join(KUSTOMIZATION), utf16(&text)).unwrap();
    repo.commit("saved on Windows");

    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();

    repo.git(&["checkout", "-q", "leeward/minio-a-1122/protect"]);
    let edited = std::fs::read(repo.path().join(KUSTOMIZATION)).unwrap();
    let added = "components: # added by leeward\n  - \"recovery/minio-a-1122\"\n";
    assert_eq!(edited, utf16(&(text + added)));
}
