//! Tests the kustomization that each controller's settings give.

use leeward_kustomize::files::Memory;

use super::*;
use crate::discovery::{argo, flux};

fn path(text: &str) -> RepoPath {
    RepoPath::parse(text).unwrap()
}

fn flux_owner(mut spec: Value) -> Owner {
    spec["sourceRef"] = json!({"kind": "GitRepository", "name": "flux-system"});
    let manifest = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": "shop"}, "spec": spec,
    });
    flux::read_sync_spec(&manifest, &path("flux.yaml"))
        .unwrap()
        .owner
}

fn argo_owner(spec: &Value) -> Owner {
    let manifest = json!({
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
        "metadata": {"name": "shop"}, "spec": spec,
    });
    argo::read_sync_specs(&manifest, &path("argo.yaml"))
        .remove(0)
        .owner
}

/// Returns the folder that is built for `root`, and its kustomization.
fn prepare(files: &Memory, owner: &Owner, root: &str) -> (String, Value) {
    let settings = BuildSettings::read(files, owner, &path(root)).unwrap();
    let prepared = settings.prepare_kustomization(files, &path(root)).unwrap();
    let file = prepared.folder.join("kustomization.yaml").unwrap();
    let bytes = prepared.files.read(file.as_str()).unwrap();
    (
        prepared.folder.to_string(),
        serde_json::from_slice(&bytes).unwrap(),
    )
}

#[test]
fn flux_replaces_names_appends_to_lists_and_updates_images() {
    let files = Memory::from([
        (
            "app/kustomization.yaml",
            "Namespace: own\nnamePrefix: own-\npatches: [{path: own.yaml}]\n\
             images: [{name: web, newName: mirror/web, digest: 'sha256:1'}]",
        ),
        ("extra/kustomization.yaml", "kind: Component"),
    ]);
    let owner = flux_owner(json!({
        "path": "./app", "targetNamespace": "shop", "namePrefix": "eu-",
        "patches": [{"patch": "text", "target": {"kind": "Service"}, "options": {"allowNameChange": true}}],
        "components": ["../extra", "../missing"], "ignoreMissingComponents": true,
        "images": [{"name": "web", "newTag": "2"}, {"name": "job", "newTag": "3"}],
    }));

    let expected = json!({
        "Namespace": "shop", "namePrefix": "eu-", "components": ["../extra"],
        "patches": [{"path": "own.yaml"}, {"patch": "text", "target": {"kind": "Service"}}],
        "images": [{"name": "web", "newName": "mirror/web", "newTag": "2"}, {"name": "job", "newTag": "3"}],
    });
    assert_eq!(prepare(&files, &owner, "app"), ("app".to_owned(), expected));
}

#[test]
fn flux_includes_a_nested_kustomization_in_one_of_its_own() {
    let files = Memory::from([("apps/shop/kustomization.yaml", "namePrefix: own-")]);
    let patch = "{apiVersion: v1, kind: Service, metadata: {name: other}}";
    let owner =
        flux_owner(json!({"path": "apps", "namePrefix": "eu-", "patches": [{"patch": patch}]}));

    let (folder, kustomization) = prepare(&files, &owner, "apps/shop");

    assert_eq!(folder, "apps");
    assert_eq!(kustomization["resources"], json!(["shop"]));
    assert_eq!(kustomization["namePrefix"], "eu-");
    // The Service may be in another subfolder, so the patch must not require a match.
    assert_eq!(
        kustomization["patches"][0]["target"],
        json!({"kind": "Service", "name": "other"})
    );
}

#[test]
fn argo_cd_sets_images_as_kustomize_edit_does() {
    let files = Memory::from([(
        "app/kustomization.yaml",
        "images: [{name: web, newName: mirror/web, newTag: '1'}]",
    )]);
    for (argument, expected) in [
        ("web:2", json!({"name": "web", "newTag": "2"})),
        (
            "web=*:2",
            json!({"name": "web", "newName": "mirror/web", "newTag": "2"}),
        ),
        (
            "web=registry:5000/web@sha256:1",
            json!({"name": "web", "newName": "registry:5000/web", "digest": "sha256:1"}),
        ),
    ] {
        let source = json!({"path": "app", "kustomize": {"images": [argument]}});
        let (_, kustomization) = prepare(&files, &argo_owner(&json!({"source": source})), "app");
        assert_eq!(kustomization["images"], json!([expected]), "{argument}");
    }
}

#[test]
fn each_source_of_an_application_has_its_own_settings() {
    let files = Memory::from([
        ("a/kustomization.yaml", "resources: []"),
        ("b/kustomization.yaml", "resources: []"),
    ]);
    let sources = json!([{"path": "a"}, {"path": "b", "kustomize": {"namePrefix": "b-"}}]);
    let owner = argo_owner(&json!({"sources": sources}));

    assert_eq!(prepare(&files, &owner, "a").1["namePrefix"], Value::Null);
    assert_eq!(prepare(&files, &owner, "b").1["namePrefix"], "b-");
}

#[test]
fn a_file_in_the_folder_overrides_the_options_of_an_application() {
    let files = Memory::from([
        ("app/kustomization.yaml", "resources: []"),
        (
            "app/.argocd-source-shop.yaml",
            "kustomize: {images: ['web:3']}",
        ),
    ]);
    let source = json!({"path": "app", "kustomize": {"images": ["web:2"], "nameSuffix": "-eu"}});

    let (_, kustomization) = prepare(&files, &argo_owner(&json!({"source": source})), "app");

    assert_eq!(kustomization["images"][0]["newTag"], "3");
    assert_eq!(kustomization["nameSuffix"], "-eu");
}
