//! Repository layouts: plain folders, files outside a root, the choice of how to activate an
//! overlay, and the files that `--out` writes.
//!
//! A root is a folder that Flux or Argo CD deploys. The overlay is the folder with leeward's patch,
//! and it is activated by an entry in the root's `components` or `patches`.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::{TestRepo, files_below};

/// The branch that [`FAILOVER`] creates.
const BRANCH: &str = "leeward/minio-a-1122/protect";

/// Returns the example repository with one root of plain manifests. `owner` is a manifest that
/// replaces the root's Flux Kustomization.
fn repo_with_plain_folder(owner: Option<&str>) -> TestRepo {
    let repo = TestRepo::gitops();
    std::fs::remove_dir_all(repo.path().join("clusters/prod-b")).unwrap();
    std::fs::remove_file(repo.path().join("flux/pxc-b.yaml")).unwrap();
    std::fs::remove_file(repo.path().join("clusters/prod-a/pxc/kustomization.yaml")).unwrap();
    let manifest = repo.read("base/pxc/cluster.yaml").replace(
        "  name: cluster1\n",
        "  name: cluster1\n  namespace: pxc-a\n",
    );
    std::fs::remove_dir_all(repo.path().join("base")).unwrap();
    repo.write("clusters/prod-a/pxc/cluster.yaml", &manifest);
    repo.write(
        "clusters/prod-a/pxc/more/config.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: more}\n",
    );
    if let Some(owner) = owner {
        repo.write("flux/pxc-a.yaml", owner);
    }

    repo.commit("plain");
    repo
}

/// An Argo CD Application that deploys the root.
const APPLICATION: &str = "apiVersion: argoproj.io/v1alpha1\n\
    kind: Application\n\
    metadata: {name: pxc-a, namespace: argocd}\n\
    spec:\n  \
    destination: {namespace: pxc-a}\n  \
    source: {repoURL: x, path: clusters/prod-a/pxc}\n  \
    syncPolicy: {automated: {}}\n";

#[test]
fn creates_a_kustomization_of_the_deployed_files_only_with_the_flag() {
    // Flux also deploys subfolders. Argo CD does not by default.
    for (owner, controller, listed) in [
        (
            None,
            "Flux `Kustomization flux-system/pxc-a`",
            &["cluster.yaml", "more/config.yaml"][..],
        ),
        (
            Some(APPLICATION),
            "Argo CD `Application argocd/pxc-a`",
            &["cluster.yaml"],
        ),
    ] {
        let repo = repo_with_plain_folder(owner);
        repo.assert_refuses(
            &FAILOVER,
            REFUSED,
            &format!(
                "error: failed to read the clusters of main\ncaused by: `clusters/prod-a/pxc` has no kustomization: \
                 {controller} applies its manifests as they are\nhint: --create-kustomization\n"
            ),
        );

        let run = repo.leeward(&failover_with(&["--create-kustomization"]));
        run.assert_clean_exit();
        let kustomization = repo.show(BRANCH, "clusters/prod-a/pxc/kustomization.yaml");
        for file in ["cluster.yaml", "more/config.yaml"] {
            assert_eq!(
                kustomization.contains(file),
                listed.contains(&file),
                "{kustomization}"
            );
        }

        assert!(
            kustomization.contains("recovery/minio-a-1122"),
            "{kustomization}"
        );
    }
}

#[test]
fn a_cluster_that_a_created_kustomization_includes_is_planned_once() {
    let repo = repo_with_plain_folder(None);
    let manifest = repo
        .read("clusters/prod-a/pxc/cluster.yaml")
        .replace("namespace: pxc-a", "namespace: pxc-own");
    repo.write("clusters/prod-a/pxc/own/cluster.yaml", &manifest);
    repo.write(
        "clusters/prod-a/pxc/own/kustomization.yaml",
        "resources: [cluster.yaml]\n",
    );
    repo.commit("a kustomization among plain manifests");

    let propose_all = [
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    // Without `--create-kustomization`, only the cluster in `own` is recovered.
    let run = repo.leeward_details(&[&propose_all[..], &["--incident", "own"]].concat());
    run.assert_clean_exit();
    assert_eq!(run.stdout.matches("cluster-left-out").count(), 1, "{run:?}");

    // The later stages of that incident do not need the flag either.
    repo.git(&["checkout", "-q", "leeward/own/protect"]);
    let resume = [
        "plan",
        "--base",
        "HEAD",
        "--incident",
        "own",
        "--stage",
        "resume",
        "--confirmed-backup",
        "full-1",
    ];

    let run = repo.leeward(&resume);
    run.assert_clean_exit();

    // With the flag, both clusters get their overlay in the parent folder.
    repo.git(&["checkout", "-q", "main"]);
    repo.git(&["branch", "-q", "-D", "leeward/own/protect"]);
    let run = repo.leeward(&[&propose_all[..], &["--create-kustomization"]].concat());
    run.assert_clean_exit();
    let files = repo.git(&["diff", "--name-only", "main", BRANCH]);
    assert_eq!(files.matches("incident.yaml").count(), 2, "{files}");
    assert!(!files.contains("/own/"), "{files}");
}

#[test]
fn reads_outside_of_the_root_only_where_the_controller_would() {
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "  - ../../../base/pxc",
        "  - ../../../base/pxc/cluster.yaml",
    );
    repo.commit("a file outside of the root");

    // Flux allows files outside the root.
    let flux = repo.leeward(&FAILOVER);
    flux.assert_clean_exit();

    let strict = repo.leeward(&failover_with(&["--load-restrictor", "root-only"]));
    assert_eq!(strict.code, REFUSED, "{strict:?}");
    assert!(
        strict
            .stderr
            .contains("failed to build `clusters/prod-a/pxc`"),
        "{strict:?}"
    );

    // Argo CD forbids them by default.
    repo.write("flux/pxc-a.yaml", APPLICATION);
    repo.commit("argo");
    assert_eq!(
        repo.leeward(&failover_with(&["--incident", "argo"])).code,
        REFUSED
    );

    let loose = repo.leeward(&failover_with(&[
        "--incident",
        "argo",
        "--load-restrictor",
        "none",
    ]));

    loose.assert_clean_exit();
}

#[test]
fn falls_back_to_an_appended_patch_if_a_component_is_overridden() {
    let repo = TestRepo::gitops();
    let component = repo.leeward_details(&failover_with(&["--incident", "plain"]));
    assert!(
        component
            .stdout
            .contains("  added via a line in the root's `components`\n"),
        "{component:?}"
    );

    let append = repo.leeward_details(&failover_with(&[
        "--incident",
        "append",
        "--activation",
        "append",
    ]));

    assert!(
        append
            .stdout
            .contains("added via the patch at the end of the root's `patches`\n"),
        "{append:?}"
    );

    // Kustomize applies `patches` after `components`, so this patch overrides a component.
    let file = "clusters/prod-a/pxc/kustomization.yaml";
    let later_step = "patches:\n\
        - target: {kind: PerconaXtraDBCluster}\n  \
        patch: |-\n    \
        - {op: replace, path: /spec/backup/pitr/enabled, value: true}\n";
    repo.append(file, later_step);
    repo.commit("a patch that wins");

    let fallback = repo.leeward_details(&failover_with(&["--incident", "fallback"]));
    fallback.assert_clean_exit();
    assert!(
        fallback
            .stdout
            .contains("added via the patch at the end of the root's `patches`, since"),
        "{fallback:?}"
    );

    let forced = repo.leeward(&failover_with(&[
        "--incident",
        "forced",
        "--activation",
        "component",
    ]));

    assert_eq!(
        (forced.code, forced.stdout.as_str()),
        (REFUSED, ""),
        "{forced:?}"
    );
    assert!(
        forced
            .stderr
            .contains("`patches` (clusters/prod-a/pxc/kustomization.yaml:6) overrides the patch"),
        "{forced:?}"
    );
}

#[test]
fn names_the_overriding_field_if_no_activation_works() {
    let repo = TestRepo::gitops();
    let file = "clusters/prod-a/pxc/kustomization.yaml";
    let later_step = "replacements:\n\
        - source: {kind: PerconaXtraDBCluster, fieldPath: spec.backup.schedule.1.storageName}\n  \
        targets:\n  \
        - select: {kind: PerconaXtraDBCluster}\n    \
        fieldPaths: [spec.backup.schedule.0.storageName]\n";
    repo.append(file, later_step);
    repo.commit("a replacement that wins");

    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: `PerconaXtraDBCluster pxc-a/cluster1` would have `\"minio-b-weekly\"` at \
        `/spec/backup/schedule/0/storageName`, but the plan wants `\"minio-b-daily\"` (every change is in \
        effect): `replacements` (clusters/prod-a/pxc/kustomization.yaml:6) overrides the patch, because kustomize applies it later\n\
        hint: remove `/spec/backup/schedule/0/storageName` from `replacements` in clusters/prod-a/pxc/kustomization.yaml\n",
    );
}

#[test]
fn the_out_flag_writes_the_same_files_as_a_proposal() {
    let repo = TestRepo::gitops();
    let out = repo.temp_dir().join("out");
    let before = repo.snapshot();
    let args = [
        "plan",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--out",
        out.to_str().unwrap(),
    ];

    repo.leeward(&args).success();
    assert_eq!(repo.snapshot(), before);

    repo.leeward(&FAILOVER);
    let files = files_below(&out);
    assert_eq!(files.len(), 4);

    for (path, bytes) in files {
        assert_eq!(
            String::from_utf8(bytes).unwrap(),
            repo.show(BRANCH, path.to_str().unwrap()),
            "{}",
            path.display()
        );
    }
}
