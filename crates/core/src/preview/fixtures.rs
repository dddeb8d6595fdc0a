//! Manifests, live objects and shortcuts for the preview's unit tests.

use serde_json::{Value, json};

use super::controller::{RootController, find_controller};
use super::{
    ApplyMethod, MergeTarget, ObjectAction, PreviewOptions, RootChange, RootPreview, SecretReading,
    SharedPreviewData, preview_root,
};
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// A database cluster with `size` nodes and these backup storages.
pub(crate) fn cluster(size: u8, storages: &Value) -> Value {
    json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "cluster1", "namespace": "pxc"},
        "spec": {"pxc": {"size": size}, "backup": {"storages": storages, "schedule": [{"name": "daily"}]}}})
}

/// A Kustomization that prunes.
pub(crate) fn kustomization() -> Value {
    json!({"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": "pxc", "namespace": "flux-system"}, "spec": {"path": "./pxc", "prune": true}})
}

/// An Application with automated sync, pruning and the given sync options.
pub(crate) fn application(options: &[&str]) -> Value {
    json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "pxc", "namespace": "argocd"},
        "spec": {"source": {"path": "pxc"}, "destination": {"namespace": "pxc"},
            "syncPolicy": {"automated": {"prune": true}, "syncOptions": options}}})
}

/// A Kustomization or Application that uses `method`.
pub(crate) fn owner(method: ApplyMethod) -> Value {
    match method {
        ApplyMethod::Flux => kustomization(),
        ApplyMethod::ArgoCd => application(&[]),
        ApplyMethod::ArgoCdSsa => application(&["ServerSideApply=true"]),
    }
}

/// Returns the `fieldsV1` for a value, without identifying and generated fields.
pub(crate) fn fields_v1(value: &Value) -> Value {
    match value {
        Value::Object(map) if !map.is_empty() => {
            let is_unmanaged = |key: &str| {
                [
                    "apiVersion",
                    "kind",
                    "name",
                    "namespace",
                    "managedFields",
                    "status",
                ]
                .contains(&key)
            };

            let mut fields: serde_json::Map<String, Value> = map
                .iter()
                .filter(|(key, _)| !is_unmanaged(key))
                .map(|(key, value)| (format!("f:{key}"), fields_v1(value)))
                .collect();
            fields.insert(".".into(), json!({}));

            Value::Object(fields)
        }
        _ => json!({}),
    }
}

/// Returns the live object that results from applying `manifest` to an empty cluster.
pub(crate) fn applied(manifest: &Value, method: ApplyMethod) -> Value {
    let mut live = manifest.clone();
    let id = Object::new(manifest.clone()).id;
    let metadata = live["metadata"].as_object_mut().unwrap();
    if method.is_flux() {
        let labels = json!({"kustomize.toolkit.fluxcd.io/name": "pxc", "kustomize.toolkit.fluxcd.io/namespace": "flux-system"});
        metadata.insert("labels".into(), labels);
    } else {
        let tracking_id = format!("pxc:{}/{}:pxc/{}", id.group, id.kind, id.name);
        metadata.insert(
            "annotations".into(),
            json!({"argocd.argoproj.io/tracking-id": tracking_id}),
        );
    }

    let sent = live.clone();
    let (manager, operation) = match method {
        ApplyMethod::Flux => ("kustomize-controller", "Apply"),
        ApplyMethod::ArgoCd => ("argocd-controller", "Update"),
        ApplyMethod::ArgoCdSsa => ("argocd-controller", "Apply"),
    };
    if !method.is_server_side() {
        let key = "kubectl.kubernetes.io/last-applied-configuration";
        live["metadata"]["annotations"][key] = sent.to_string().into();
    }

    live["metadata"]["uid"] = "1".into();
    live["metadata"]["managedFields"] = json!([
        {"manager": manager, "operation": operation, "time": "2026-11-01T00:00:00Z", "fieldsV1": fields_v1(&live)}]);
    live
}

pub(crate) fn default_options() -> PreviewOptions {
    PreviewOptions {
        secrets: SecretReading::NotRead,
        operator: None,
        merge_target: MergeTarget::default(),
    }
}

/// The deployed folder `pxc`, with its manifests before and after the change.
pub(crate) fn changed_root(before: &[&Value], after: &[&Value]) -> RootChange {
    let objects = |values: &[&Value]| {
        values
            .iter()
            .map(|value| Object::new((*value).clone()))
            .collect()
    };

    RootChange {
        path: RepoPath::parse("pxc").unwrap(),
        before: objects(before),
        after: objects(after),
        in_base: true,
        in_head: true,
    }
}

/// Returns the state of a cluster that contains `objects` and their `owner`.
pub(crate) fn live_state(objects: &[Value], owner: Value) -> LiveData {
    let mut live = LiveData::default();
    for value in objects.iter().cloned().chain([owner]) {
        live.objects
            .insert(Object::new(value.clone()).id, ReadResult::Found(value));
    }
    live
}

/// Previews a root whose owner in Git uses `method`.
pub(crate) fn run_preview(
    root_change: &RootChange,
    live: &LiveData,
    method: ApplyMethod,
    options: &PreviewOptions,
) -> RootPreview {
    let controller = find_controller(&[owner(method)], live, root_change, None);
    assert_eq!(controller.method, method);
    preview(root_change, &controller, live, options)
}

pub(crate) const METHODS: [ApplyMethod; 3] = [
    ApplyMethod::Flux,
    ApplyMethod::ArgoCd,
    ApplyMethod::ArgoCdSsa,
];

/// Returns whether any object is created, changed or deleted, or has drifted.
pub(crate) fn has_differences(preview: &RootPreview) -> bool {
    preview.objects.iter().any(|object| {
        let has_action = matches!(
            object.action,
            ObjectAction::Create | ObjectAction::Change | ObjectAction::Delete
        );
        has_action
            || [
                &object.intended_changes,
                &object.effective_changes,
                &object.drift,
            ]
            .iter()
            .any(|changes| !changes.is_empty())
    })
}

/// Previews a root that is the only one of its change.
pub(crate) fn preview(
    root_change: &RootChange,
    controller: &RootController,
    live: &LiveData,
    options: &PreviewOptions,
) -> RootPreview {
    let roots = [(root_change, controller)];
    let shared = SharedPreviewData::new(&roots, live, options);
    preview_root(root_change, controller, live, options, &shared)
}
