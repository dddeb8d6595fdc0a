//! Generates the build settings of a Flux Kustomization.
//!
//! It leaves out two cases in which the pinned `flux` differs from the later controller that leeward
//! follows. The scenarios of `fidelity` have the first:
//!
//! - An entry of `images` that overrides only a part of the kustomization's own entry.
//! - A variable that has neither a value nor a default.

use serde_json::{Value, json};

use super::to_yaml;
use crate::support::random::Random;

const DIGEST: &str = "sha256:24a0c4b4a4c0eb97a1aabb8e29f18e917d05abfe1b7a7c07857230879ce7d3d3";

/// Returns the `spec` of an owner whose manifests name `namespace`.
pub(super) fn generate(random: &mut Random, namespace: Option<&str>) -> Value {
    let options = [
        ("targetNamespace", json!(random.pick(&["shop", "target"]))),
        ("namePrefix", json!("eu-")),
        ("nameSuffix", json!("-blue")),
        ("patches", some_of(random, patches(namespace))),
        ("components", some_of(random, components())),
        ("ignoreMissingComponents", json!(true)),
        ("images", images(random)),
        ("commonMetadata", common_metadata(random)),
        ("postBuild", json!({"substitute": variables(random)})),
    ];

    let mut spec = json!({});
    for (name, value) in options {
        if random.one_in(2) {
            spec[name] = value;
        }
    }
    spec
}

/// Returns the path and the content of each component's kustomization.
pub(super) fn component_files() -> impl Iterator<Item = (String, String)> {
    let resize = "- {op: add, path: /spec/resources/limits, value: {storage: 9Gi}}";
    let pause =
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true}}";
    let components = [
        ("labels", json!({"labels": [{"pairs": {"part": "all"}}]})),
        (
            "resize",
            json!({"patches": [{"target": {"kind": "PersistentVolumeClaim"}, "patch": resize}]}),
        ),
        ("pause", json!({"patches": [{"patch": pause}]})),
        (
            "extra",
            json!({"configMapGenerator": [{"name": "extra", "literals": ["site=${site}"]}]}),
        ),
    ];

    components.into_iter().map(|(name, mut fields)| {
        fields["apiVersion"] = json!("kustomize.config.k8s.io/v1alpha1");
        fields["kind"] = json!("Component");
        let path = format!("components/{name}/kustomization.yaml");
        (path, to_yaml(&fields))
    })
}

/// Returns one to three of `entries`, in any order.
fn some_of(random: &mut Random, mut entries: Vec<Value>) -> Value {
    random.shuffle(&mut entries);
    entries.truncate(1 + random.below(3));
    Value::Array(entries)
}

/// The last component does not exist.
fn components() -> Vec<Value> {
    let names = ["labels", "resize", "pause", "extra", "missing"];
    names
        .map(|name| json!(format!("../../components/{name}")))
        .into()
}

fn patches(namespace: Option<&str>) -> Vec<Value> {
    let merge = |version: &str, kind: &str, name: &str, mut fields: Value| {
        fields["apiVersion"] = json!(version);
        fields["kind"] = json!(kind);
        fields["metadata"]["name"] = json!(name);
        if let Some(namespace) = namespace {
            fields["metadata"]["namespace"] = json!(namespace);
        }
        to_yaml(&fields)
    };
    let container = json!({"name": "web", "env": [{"name": "ZONE", "value": "${site}-1"}]});
    let add_variable = json!({"spec": {"template": {"spec": {"containers": [container]}}}});
    let annotate = json!({"metadata": {"annotations": {"patched": "here"}}});
    let edit_settings = merge(
        "v1",
        "ConfigMap",
        "settings",
        json!({"data": {"plain": null}}),
    );
    let edit_service = merge(
        "v1",
        "Service",
        "web",
        json!({"spec": {"type": "NodePort"}}),
    );
    let resize = json!({"spec": {"pxc": {"size": 5}}});

    vec![
        json!({"patch": merge("apps/v1", "Deployment", "web", add_variable.clone())}),
        json!({"patch": merge("pxc.percona.com/v1", "PerconaXtraDBCluster", "db", resize)}),
        json!({"patch": merge("v1", "ConfigMap", "script", json!({"$patch": "delete"}))}),
        json!({"patch": format!("{edit_settings}---\n{edit_service}")}),
        json!({
            "target": {"group": "apps", "kind": "Deployment"},
            "patch": merge("apps/v1", "Deployment", "any", add_variable),
        }),
        json!({
            "target": {"labelSelector": "tier in (front, back)"},
            "patch": merge("v1", "Any", "any", annotate.clone()),
        }),
        json!({
            "target": {"annotationSelector": "team=shop", "namespace": "shop"},
            "patch": merge("v1", "Any", "any", annotate),
        }),
        json!({
            "target": {"kind": "Deployment", "name": "web"},
            "patch": "- {op: add, path: /spec/minReadySeconds, value: 7}",
        }),
        json!({
            "target": {"kind": "PerconaXtraDBCluster", "name": "d.*"},
            "patch": r#"[{"op": "replace", "path": "/spec/backup/schedule/0/schedule", "value": "0 5 * * *"}]"#,
        }),
        json!({
            "target": {"kind": "ConfigMap", "name": "generated-.*"},
            "patch": "- {op: add, path: /data/patched, value: here}",
        }),
        json!({"target": {"kind": "Job"}, "patch": "- {op: remove, path: /spec}"}),
    ]
}

fn images(random: &mut Random) -> Value {
    let web = [
        json!({"name": "example.test/web", "newName": "mirror.test/web", "newTag": "2"}),
        json!({"name": "example.test/web", "newName": "mirror.test/web", "digest": DIGEST}),
        json!({"name": "own.test/web", "newTag": "3"}),
    ];
    let proxy = [
        json!({"name": "example.test:5000/proxy", "newName": "mirror.test/proxy"}),
        json!({"name": "example.test:5000/proxy", "newTag": "${site}"}),
        json!({"name": "example.test:5000/proxy", "newTag": "2", "digest": DIGEST}),
    ];
    let entries = [web, proxy].map(|choices| choices[random.below(choices.len())].clone());
    some_of(random, entries.into())
}

fn common_metadata(random: &mut Random) -> Value {
    let labels = json!({"fleet": "one", "tier": "common"});
    let annotations = json!({"team": "platform", "example.test/by": "flux"});
    match random.below(3) {
        0 => json!({"labels": labels}),
        1 => json!({"annotations": annotations}),
        _ => json!({"labels": labels, "annotations": annotations}),
    }
}

fn variables(random: &mut Random) -> Value {
    let mut variables = json!({"site": random.pick(&["eu", "west-2"])});
    for (name, value) in [
        ("replicas", "4"),
        ("size", "5Gi"),
        ("region", random.pick(&["south", "", "'1'"])),
    ] {
        if random.one_in(2) {
            variables[name] = json!(value);
        }
    }
    variables
}
