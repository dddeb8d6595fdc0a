//! Tests of what counts as a manual change in the cluster (drift), and whether an apply reverts it.
//! The expected handling of manual changes was observed on real Flux and Argo CD controllers.
//!
//! In the fixtures, `cluster(size, storages)` is a manifest, `applied` turns it into a live object,
//! and `owner(method)` is the Kustomization or Application that deploys it.

use serde_json::{Value, json};

use super::format_effective_changes;
use crate::preview::ApplyMethod;
use crate::preview::controller::find_controller;
use crate::preview::diff::field_path;
use crate::preview::fixtures::{
    METHODS, applied, changed_root, cluster, default_options, fields_v1, has_differences,
    kustomization, live_state, owner, preview, run_preview,
};

const NO_CHANGES: [&str; 0] = [];

/// Sets a field of a live object, and records `manager` as its owner.
fn with_edit(
    mut live: Value,
    manager: &str,
    operation: &str,
    pointer: &str,
    value: &Value,
) -> Value {
    let path = field_path::FieldPath::parse(pointer);
    path.set(&mut live, value.clone());
    let mut set = fields_v1(value);
    for step in path.steps().iter().rev() {
        set = json!({format!("f:{step}"): set});
    }

    let entry = json!({"manager": manager, "operation": operation, "time": "2026-11-20T08:00:00Z", "fieldsV1": set});
    live["metadata"]["managedFields"]
        .as_array_mut()
        .unwrap()
        .push(entry);
    live
}

/// Edits a live object with `change`, and returns the effects of applying the unchanged manifest
/// again.
fn reapply_after(method: ApplyMethod, change: impl Fn(Value) -> Value) -> Vec<String> {
    let manifest = cluster(3, &json!({"a": {"type": "s3"}}));
    let object = change(applied(&manifest, method));
    let root_change = changed_root(&[&manifest], &[&manifest]);
    let preview = run_preview(
        &root_change,
        &live_state(&[object], owner(method)),
        method,
        &default_options(),
    );

    assert_eq!(preview.objects[0].error, None);
    format_effective_changes(&preview.objects[0])
}

#[test]
fn reapplying_an_untouched_object_changes_nothing() {
    for method in METHODS {
        assert_eq!(reapply_after(method, |live| live), NO_CHANGES, "{method:?}");
    }
}

#[test]
fn only_flux_removes_a_storage_added_with_kubectl() {
    let add = |live| {
        with_edit(
            live,
            "kubectl-patch",
            "Update",
            "/spec/backup/storages/b",
            &json!({"type": "s3"}),
        )
    };

    assert_eq!(
        reapply_after(ApplyMethod::Flux, add),
        ["spec.backup.storages.b {\"type\":\"s3\"} → none"]
    );
    assert_eq!(reapply_after(ApplyMethod::ArgoCd, add), NO_CHANGES);
    assert_eq!(reapply_after(ApplyMethod::ArgoCdSsa, add), NO_CHANGES);
}

#[test]
fn a_storage_that_another_manager_added_stays() {
    for (manager, operation) in [("my-operator", "Update"), ("ops", "Apply")] {
        let add = |live| {
            with_edit(
                live,
                manager,
                operation,
                "/spec/backup/storages/b",
                &json!({"type": "s3"}),
            )
        };

        for method in METHODS {
            assert_eq!(reapply_after(method, add), NO_CHANGES, "{method:?}");
        }
    }
}

#[test]
fn field_in_git_is_reset_regardless_of_its_manager() {
    for manager in ["kubectl-edit", "my-operator", "ops"] {
        let change = |live| with_edit(live, manager, "Update", "/spec/pxc/size", &json!(5));
        for method in METHODS {
            assert_eq!(
                reapply_after(method, change),
                ["spec.pxc.size 5 → 3"],
                "{method:?}"
            );
        }
    }
}

#[test]
fn a_list_is_reset_and_a_removed_key_comes_back() {
    let append = |live| {
        let list = json!([{"name": "daily"}, {"name": "mine"}]);
        with_edit(
            live,
            "kubectl-edit",
            "Update",
            "/spec/backup/schedule",
            &list,
        )
    };

    let remove = |mut live: Value| {
        live["spec"]["pxc"].as_object_mut().unwrap().remove("size");
        live
    };
    for method in METHODS {
        assert_eq!(reapply_after(method, append).len(), 1, "{method:?}");
        assert_eq!(
            reapply_after(method, remove),
            ["spec.pxc.size none → 3"],
            "{method:?}"
        );
    }
}

#[test]
fn only_flux_removes_an_annotation_added_with_kubectl() {
    let add = |live| {
        with_edit(
            live,
            "kubectl-edit",
            "Update",
            "/metadata/annotations/note",
            &json!("x"),
        )
    };

    assert_eq!(
        reapply_after(ApplyMethod::Flux, add),
        ["metadata.annotations {\"note\":\"***\"} → none"]
    );
    assert_eq!(reapply_after(ApplyMethod::ArgoCd, add), NO_CHANGES);
    assert_eq!(reapply_after(ApplyMethod::ArgoCdSsa, add), NO_CHANGES);
}

#[test]
fn manual_change_is_reported_as_drift_with_a_revert_warning() {
    let before = cluster(3, &json!({}));
    let after = cluster(3, &json!({"b": {"type": "s3"}}));
    for method in METHODS {
        let object = with_edit(
            applied(&before, method),
            "kubectl-edit",
            "Update",
            "/spec/pxc/size",
            &json!(5),
        );
        let live = live_state(&[object], owner(method));
        let preview = run_preview(
            &changed_root(&[&before], &[&after]),
            &live,
            method,
            &default_options(),
        );

        let object = &preview.objects[0];
        let drift: Vec<_> = object
            .drift
            .iter()
            .map(|change| (change.path.as_str(), change.changed_by.as_deref()))
            .collect();

        assert_eq!(drift, [("spec.pxc.size", Some("kubectl-edit, 2026-11-20"))]);
        assert_eq!(
            object
                .intended_changes
                .iter()
                .map(|change| change.path.as_str())
                .collect::<Vec<_>>(),
            ["spec.backup.storages.b"]
        );

        let messages: Vec<_> = object
            .findings
            .iter()
            .map(|finding| (finding.id, finding.message.as_str()))
            .collect();
        let message = "merging this also reverts a manual change: spec.pxc.size 5 → 3 (kubectl-edit, 2026-11-20)";

        assert_eq!(messages, [("effective-beyond-intended", message)]);
    }
}

#[test]
fn defaults_in_the_items_of_a_list_are_no_drift() {
    let manifest = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "x", "namespace": "pxc"},
        "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}},
            "spec": {"containers": [{"name": "m", "image": "i:1", "env": [{"name": "A", "value": "1"}]}]}}}});
    for method in METHODS {
        let mut object = applied(&manifest, method);
        object["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"] = "Always".into();
        let live = live_state(&[object], owner(method));
        let preview = run_preview(
            &changed_root(&[&manifest], &[&manifest]),
            &live,
            method,
            &default_options(),
        );

        assert!(
            !has_differences(&preview),
            "{method:?} {:?}",
            preview.objects[0]
        );
    }
}

#[test]
fn flux_build_metadata_is_not_a_difference() {
    let manifest = cluster(3, &json!({}));
    let mut owner = kustomization();
    owner["spec"]["buildMetadata"] = json!(["originAnnotations"]);
    let mut object = applied(&manifest, ApplyMethod::Flux);
    object["metadata"]["annotations"] = json!({"config.kubernetes.io/origin": "path: cr.yaml\n"});
    object["metadata"]["managedFields"][0]["fieldsV1"] = fields_v1(&object);
    let live = live_state(&[object], owner.clone());
    let root_change = changed_root(&[&manifest], &[&manifest]);
    let preview = preview(
        &root_change,
        &find_controller(&[owner], &live, &root_change, None),
        &live,
        &default_options(),
    );

    assert!(!has_differences(&preview), "{:?}", preview.objects[0]);
}

#[test]
fn argo_cd_does_not_track_crds_and_keeps_the_installation_id() {
    let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "things.example.test"}, "spec": {"group": "example.test"}});
    let manifest = cluster(3, &json!({}));
    let mut object = applied(&manifest, ApplyMethod::ArgoCdSsa);
    object["metadata"]["annotations"]["argocd.argoproj.io/installation-id"] = "one".into();
    object["metadata"]["managedFields"][0]["fieldsV1"] = fields_v1(&object);
    let mut live_definition = applied(&definition, ApplyMethod::ArgoCdSsa);
    live_definition["metadata"]
        .as_object_mut()
        .unwrap()
        .remove("annotations");
    let root_change = changed_root(&[&manifest, &definition], &[&manifest, &definition]);
    let live = live_state(&[object, live_definition], owner(ApplyMethod::ArgoCdSsa));
    let preview = run_preview(
        &root_change,
        &live,
        ApplyMethod::ArgoCdSsa,
        &default_options(),
    );

    assert!(!has_differences(&preview), "{:?}", preview.objects);
    assert!(
        preview
            .objects
            .iter()
            .all(|object| object.findings.is_empty()),
        "{:?}",
        preview.objects
    );
}

#[test]
fn missing_tracking_metadata_is_not_a_manual_change() {
    let manifest = cluster(3, &json!({}));
    for method in METHODS {
        let mut object = applied(&manifest, method);
        let metadata = object["metadata"].as_object_mut().unwrap();
        for section in ["labels", "annotations"] {
            let keys = [
                "kustomize.toolkit.fluxcd.io/name",
                "kustomize.toolkit.fluxcd.io/namespace",
            ];
            let Some(section) = metadata.get_mut(section).and_then(Value::as_object_mut) else {
                continue;
            };
            section.retain(|key, _| {
                !keys.contains(&key.as_str()) && key != "argocd.argoproj.io/tracking-id"
            });
        }

        metadata.retain(|_, value| value.as_object().is_none_or(|fields| !fields.is_empty()));
        let preview = run_preview(
            &changed_root(&[&manifest], &[&manifest]),
            &live_state(&[object], owner(method)),
            method,
            &default_options(),
        );
        let ids: Vec<_> = preview.objects[0]
            .findings
            .iter()
            .map(|finding| finding.id)
            .collect();

        assert_eq!(ids, ["marks-missing"], "{method:?}");
    }
}
