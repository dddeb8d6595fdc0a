//! Tests that previews and recoveries build each folder with the settings of its owners.

use serde_json::Value;

use super::cases::{case_folder, commit_case, commit_edit, objects_with, preview};
use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::preview::warning_ids;

const BUFFER: [&str; 9] = [
    "propose",
    "--storage",
    "minio-a",
    "--action",
    "buffer",
    "--size",
    "100Gi",
    "--incident",
    "trial",
];

#[test_with::path(../shared/data/everyday)]
#[test]
fn an_edit_shows_the_objects_that_the_controller_would_change() {
    let deployment = "Deployment shop/shop";
    let claim = "PersistentVolumeClaim shop/data";
    let cases: [(&str, &[&str]); 11] = [
        (
            "applicationset-deletes-volume",
            &["Deployment wiki/wiki", "PersistentVolumeClaim wiki/data"],
        ),
        ("artifact-of-a-subfolder", &[deployment]),
        ("bootstrap-folder", &["Application argocd/cache"]),
        (
            "flux-component-edit",
            &[claim, "PersistentVolumeClaim shop/storage"],
        ),
        ("namespace-deleted", &["Namespace -/shop"]),
        ("deletion-in-git-only", &[claim]),
        (
            "owner-settings-change",
            &[deployment, "Kustomization flux-system/shop", claim],
        ),
        ("patch-overrides-the-edit", &[]),
        (
            "two-sites-compared-with-each-other",
            &[deployment, deployment],
        ),
        ("values-file-of-a-chart", &["File -/values/cache.yaml"]),
        (
            "variables-in-a-configmap",
            &["ConfigMap flux-system/settings", claim],
        ),
    ];

    for (name, expected) in cases {
        let run = preview(&commit_edit(name), &["--git-only"]);
        assert_eq!(objects_with(&run.json(), "intended"), expected, "{name}");
        assert_eq!(run.code, i32::from(!expected.is_empty()), "{name}");
    }
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn the_folders_of_every_generator_are_previewed() {
    let run = preview(&commit_edit("applicationset-folders"), &["--git-only"]);

    let objects = objects_with(&run.json(), "intended");
    assert_eq!(objects.len(), 5, "{objects:?}");
    assert!(objects.contains(&"Deployment m-shop/shop".to_owned()));
    assert!(
        objects.iter().all(|name| !name.contains("-/")),
        "{objects:?}"
    );
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_password_in_a_file_of_values_is_not_shown() {
    let repo = commit_edit("values-file-of-a-chart");
    repo.append("values/cache.yaml", "auth: {password: sesame-1234}\n");
    repo.commit("Set a password");

    let run = preview(&repo, &["--git-only"]);

    assert!(run.stdout.contains("password"), "{run:?}");
    assert!(!run.stdout.contains("sesame"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_password_in_a_variable_is_not_shown() {
    let repo = commit_case("deletion-in-git-only");
    repo.append(
        "cluster/shop.yaml",
        "  postBuild: {substitute: {WORD: sesame-1234}}\n",
    );
    repo.write(
        "apps/shop/settings.yaml",
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {password: '${WORD}'}}\n",
    );
    repo.append("apps/shop/kustomization.yaml", "- settings.yaml\n");
    repo.commit("Set a password");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.replace("cluster/shop.yaml", "sesame-1234", "sesame-5678");
    repo.commit("Change the password");

    let run = preview(&repo, &["--git-only"]);

    let objects = objects_with(&run.json(), "intended");
    assert!(
        objects.contains(&"ConfigMap shop/settings".to_owned()),
        "{run:?}"
    );
    assert!(!run.stdout.contains("sesame"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_changed_manifest_is_unsure_while_an_owner_cannot_be_followed() {
    let repo = commit_case("applicationset");
    let set = "{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: apps}, spec: {\
        generators: [{scmProvider: {}}], template: {spec: {source: {path: 'apps/{{branch}}'}}}}}\n";
    repo.write("argocd/apps.yaml", set);
    repo.commit("Generate the paths from live data");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.append(
        "apps/web/kustomization.yaml",
        "commonAnnotations: {team: web}\n",
    );
    repo.commit("Name the team");

    let run = preview(&repo, &["--git-only"]);

    let report = run.json();
    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(report["roots"][0]["path"], "apps/web");
    assert_eq!(objects_with(&report, "intended").len(), 1);
    assert_eq!(report["findings"][0]["id"], "root-unsure");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_folder_that_moves_with_its_owner_changes_no_object() {
    let repo = commit_case("deletion-in-git-only");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.git(&["mv", "apps/shop", "apps/store"]);
    repo.commit("Move the folder");

    // The Kustomization still names the old folder, so Flux fails and deletes nothing.
    let run = preview(&repo, &["--git-only"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(run.json()["findings"][0]["id"], "root-unbuilt");
    assert_eq!(objects_with(&run.json(), "intended"), [""; 0]);

    repo.replace("cluster/shop.yaml", "apps/shop", "apps/store");
    repo.commit("Follow the folder");
    let report = preview(&repo, &["--git-only"]).json();
    assert_eq!(
        objects_with(&report, "intended"),
        ["Kustomization flux-system/shop"]
    );

    // Another owner may take over the volume too late.
    repo.replace("cluster/shop.yaml", "name: shop", "name: store");
    repo.commit("Rename the owner");
    let run = preview(&repo, &["--git-only"]);
    assert!(run.stdout.contains("deletes-data"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_cluster_is_deleted_if_its_site_leaves_its_owner_out() {
    let repo = commit_case("flux-patches");
    let parent = "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}, \
        spec: {path: flux, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}}\n";
    repo.write("cluster/apps.yaml", parent);
    repo.write("flux/kustomization.yaml", "resources: [db.yaml]\n");
    repo.commit("Let Flux apply the owner");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.write("flux/kustomization.yaml", "resources: [] # db.yaml\n");
    repo.commit("Turn the database off");

    let run = preview(&repo, &["--git-only"]);

    let objects = objects_with(&run.json(), "intended");
    assert!(
        objects.contains(&"PerconaXtraDBCluster shop/db".to_owned()),
        "{run:?}"
    );
    assert!(run.stdout.contains("deletes-data"), "{run:?}");

    // Flux deletes nothing while it cannot build the parent.
    repo.write("flux/kustomization.yaml", "resources: [bd.yaml]\n");
    repo.commit("Misspell the file");
    let run = preview(&repo, &["--git-only"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(objects_with(&run.json(), "intended"), [""; 0]);
    assert!(!run.stdout.contains("owner-leaves"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn an_owner_that_can_no_longer_be_followed_deletes_nothing() {
    let edits = [
        ("destination: {", "destination: ["),
        ("- git:", "- scmProvider:"),
    ];
    for (old, new) in edits {
        let repo = commit_case("applicationset");
        repo.git(&["switch", "-q", "-c", "edit"]);
        repo.replace("argocd/apps.yaml", old, new);
        repo.commit("Edit the ApplicationSet");

        let run = preview(&repo, &["--git-only"]);

        assert_eq!(run.code, FOUND, "{run:?}");
        assert!(run.stdout.contains("root-unsure"), "{run:?}");
        assert!(!run.stdout.contains("owner-leaves"), "{run:?}");
        let objects = objects_with(&run.json(), "intended");
        let is_set = |name: &String| name.starts_with("ApplicationSet ");
        assert!(objects.iter().all(is_set), "{objects:?}");
    }
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_bootstrap_folder_that_cannot_be_read_is_not_deleted() {
    let repo = commit_case("bootstrap-folder");
    repo.write("argocd/kustomization.yaml", "resources: [apps.yaml]\n");
    repo.commit("Add a kustomization");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.write("argocd/kustomization.yml", "resources: [apps.yaml]\n");
    repo.commit("Add a second kustomization");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, FOUND, "{run:?}");
    assert!(run.stdout.contains("root-unsure"), "{run:?}");
    assert_eq!(objects_with(&run.json(), "intended"), [""; 0]);
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn an_invalid_file_of_overrides_is_named() {
    let repo = commit_case("applicationset");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.write("apps/web/.argocd-source.yaml", "kustomize: [\n");
    repo.commit("Override the source");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stdout.contains("apps/web/.argocd-source.yaml"),
        "{run:?}"
    );
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_build_that_reads_outside_its_artifact_is_a_warning() {
    let repo = commit_case("artifact-generator");
    repo.git(&["switch", "-q", "-c", "edit"]);
    let copy = "        - {from: \"@repo/apps/base/**\", to: \"@artifact/base/\"}\n";
    repo.replace("clusters/prod/flux.yaml", copy, "");
    repo.commit("Copy less");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(run.json()["findings"][0]["id"], "root-unsure");
    assert!(run.stdout.contains("apps/base/db"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn the_live_effect_of_a_recovery_keeps_the_fields_that_flux_patches() {
    let repo = commit_case("flux-patches");
    repo.leeward(&BUFFER).success();
    let live = case_folder("flux-patches").join("live.yaml");

    let run = preview(
        &repo,
        &[
            "--head",
            "leeward/trial/protect",
            "--live",
            &live.to_string_lossy(),
        ],
    );

    let cluster = &run.json()["roots"][0]["objects"][0];
    assert_eq!(cluster["action"], "change");
    assert_eq!(cluster["effective"], cluster["intended"]);
    assert_eq!(warning_ids(&run), [""; 0]);
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn quotes_around_a_default_are_no_drift() {
    let live = case_folder("quoted-default").join("live.yaml");

    let run = preview(
        &commit_edit("quoted-default"),
        &["--live", &live.to_string_lossy()],
    );

    assert_eq!(objects_with(&run.json(), "drift"), [""; 0]);
    assert_eq!(objects_with(&run.json(), "effective").len(), 1);
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_recovery_is_refused_only_if_a_patch_of_the_owner_undoes_it() {
    let with_patch = |operation: &str| {
        let repo = commit_case("flux-patches");
        let owner = format!(
            "{{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {{name: db}}, spec: {{\
             path: db, sourceRef: {{kind: GitRepository, name: flux-system}}, \
             patches: [{{target: {{kind: PerconaXtraDBCluster}}, patch: '- {operation}'}}]}}}}\n"
        );
        repo.write("flux/db.yaml", &owner);
        repo.commit("Patch the cluster");
        repo.leeward(&BUFFER)
    };

    with_patch("{op: add, path: /spec/backup/backoffLimit, value: 3}").success();

    // The base has this value already, so only the build with the overlay shows the conflict.
    let run = with_patch("{op: add, path: /spec/backup/pitr/enabled, value: true}");
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr
            .contains("controller-transform: `spec.patches[0]`"),
        "{run:?}"
    );
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn the_patches_of_an_owner_behind_an_artifact_generator_count() {
    let repo = commit_case("artifact-generator");

    let run = repo.leeward(&["propose", "--storage", "minio-a", "--incident", "trial"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr
            .contains("`shop/db` is refused: controller-transform"),
        "{run:?}"
    );
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_parent_that_does_not_build_removes_none_of_its_owners() {
    let repo = commit_case("deletion-in-git-only");
    let parent = "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: all}, \
        spec: {path: cluster, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}}\n";
    repo.write("all.yaml", parent);
    let kustomization = "namespace: team\nresources:\n- shop.yaml\n";
    repo.write("cluster/kustomization.yaml", kustomization);
    repo.commit("Let Flux apply the owner");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.append("cluster/kustomization.yaml", "- missing.yaml\n");
    repo.commit("List a file that does not exist");

    let report = preview(&repo, &["--git-only"]).json();

    let findings = report["findings"].as_array().unwrap().iter();
    let ids: Vec<&Value> = findings.map(|finding| &finding["id"]).collect();
    assert_eq!(ids, ["root-unbuilt"]);
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn kustomize_settings_need_a_kustomization() {
    let repo = commit_case("applicationset");
    repo.git(&["rm", "-q", "apps/web/kustomization.yaml"]);
    repo.commit("Make the folder plain");
    repo.git(&["switch", "-q", "-c", "edit"]);
    let settings = "kustomize: {namePrefix: x-}, targetRevision";
    repo.replace("argocd/apps.yaml", "targetRevision", settings);
    repo.commit("Add a prefix");

    let run = preview(&repo, &["--git-only"]);
    assert_eq!(run.code, REFUSED, "{run:?}");

    // Follow the hint.
    repo.write(
        "apps/web/kustomization.yaml",
        "resources: [settings.yaml]\n",
    );
    repo.commit("Add a kustomization");
    let objects = objects_with(&preview(&repo, &["--git-only"]).json(), "intended");
    assert!(objects.contains(&"ConfigMap web/x-settings".to_owned()));
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn renaming_a_bootstrap_file_changes_no_object() {
    let repo = commit_case("deletion-in-git-only");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.git(&["mv", "cluster/shop.yaml", "cluster/store.yaml"]);
    repo.commit("Rename the file");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, 0, "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_part_that_does_not_build_removes_nothing_from_its_folder() {
    let repo = commit_case("deletion-in-git-only");
    repo.git(&["rm", "-q", "apps/shop/kustomization.yaml"]);
    repo.replace("cluster/shop.yaml", "apps/shop", "apps");
    repo.commit("Deploy a plain folder");
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.write(
        "apps/shop/kustomization.yaml",
        "resources: [missing.yaml]\n",
    );
    repo.commit("Add a kustomization");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(objects_with(&run.json(), "intended"), [""; 0]);
}
