//! Which folders of a repository are deployed: other repositories, broken neighbours and encodings change nothing for the
//! cluster that is asked for.

use crate::support::refusal::FAILOVER;
use crate::support::repo::World;

/// Everything on the failed storage.
const ALL: [&str; 6] = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];
/// The kustomization of the first cluster.
const KUSTOMIZATION: &str = "clusters/prod-a/pxc/kustomization.yaml";

/// Another repository, as Flux deploys it: no path, so all of it.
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
fn another_repository_changes_nothing() {
    let world = World::gitops();
    let before = world.leeward(&ALL);
    world.write("flux/crds.yaml", CRDS);
    world.commit("another repository");
    let after = world.leeward(&ALL);
    assert_eq!(after.code, 0, "{after:?}");
    assert!(!after.stdout.contains("root-shared"), "{}", after.stdout);
    let files =
        |text: &str| text.lines().filter(|line| line.contains(".yaml  ")).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(files(&after.stdout), files(&before.stdout));
}

#[test]
fn a_broken_neighbour_is_named_and_blocks_nothing() {
    let world = World::gitops();
    world.write("templates/new/kustomization.yaml", "namespace: {{ name }}\nresources:\n- ../../base/pxc\n");
    world.write("clusters/prod-b/pxc/Kustomization", "resources: [../../../base/pxc]\n");
    world.commit("a template, and two kustomizations in a folder");
    let run = world.leeward(&ALL);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    for said in
        ["`templates/new` is left out", "`clusters/prod-b/pxc` is left out", "git rm clusters/prod-b/pxc/Kustomization"]
    {
        assert!(run.stdout.contains(said), "{said}: {}", run.stdout);
    }
    let asked = ["plan", "--cluster", "clusters/prod-b/pxc:cluster1", "--storage", "minio-a", "--to", "minio-b"];
    let run = world.leeward(&asked);
    assert_eq!(run.code, 3, "{run:?}");
    assert!(run.stderr.contains("there is more than one kustomization file"), "{}", run.stderr);
}

#[test]
fn a_kustomization_in_utf_16_is_edited_and_stays_one() {
    let world = World::gitops();
    let text = world.read(KUSTOMIZATION);
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    std::fs::write(world.repo().join(KUSTOMIZATION), utf16(&text)).unwrap();
    world.commit("saved on Windows");
    let run = world.leeward(&FAILOVER);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    world.git(&["checkout", "-q", "leeward/minio-a-1122/protect"]);
    let edited = std::fs::read(world.repo().join(KUSTOMIZATION)).unwrap();
    let added = "components: # added by leeward\n  - \"recovery/minio-a-1122\"\n";
    assert_eq!(edited, utf16(&(text + added)));
}
