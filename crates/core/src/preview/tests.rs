//! Tests of whole previews: manual changes, pruning and refused applies.
//! The expected handling of manual changes was observed on real Flux and Argo CD controllers.
//!
//! In the fixtures, `cluster(size, storages)` is a manifest, `applied` turns it into a live object,
//! and `owner(method)` is the Kustomization or Application that deploys it.

use serde_json::{Value, json};

use super::controller::find_controller;
use super::diff::{crosscheck, field_path, normalize};
use super::fixtures::{
    METHODS, application, applied, changed_root, cluster, default_options, fields_v1,
    has_differences, kustomization, live_state, owner, run_preview,
};
use super::{
    ApplyMethod, Basis, MergeTarget, ObjectAction, ObjectPreview, PreviewOptions, SecretReading,
    preview,
};
use crate::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use crate::model::object::Object;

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

/// Formats the effective changes.
fn effective(object: &ObjectPreview) -> Vec<String> {
    let text = |value: &Option<Value>| crosscheck::format_value(value.as_ref());
    object
        .effective_changes
        .iter()
        .map(|change| {
            format!(
                "{} {} → {}",
                change.path,
                text(&change.before),
                text(&change.after)
            )
        })
        .collect()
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
    effective(&preview.objects[0])
}

#[test]
fn reapplying_an_untouched_object_changes_nothing() {
    for method in METHODS {
        assert_eq!(reapply_after(method, |live| live), NO_CHANGES, "{method:?}");
    }
}

#[test]
fn a_flux_ignore_rule_is_reported_with_and_without_managed_fields() {
    let method = ApplyMethod::Flux;
    let before = cluster(3, &json!({}));
    let after = cluster(5, &json!({}));
    let mut flux = owner(method);
    flux["spec"]["ignore"] = json!([{"paths": ["/spec/pxc/size"]}]);

    let with_managers = applied(&before, method);
    let mut without_managers = with_managers.clone();
    let metadata = without_managers["metadata"].as_object_mut().unwrap();
    metadata.remove("managedFields");

    for live in [with_managers, without_managers] {
        let preview = run_preview(
            &changed_root(&[&before], &[&after]),
            &live_state(&[live], flux.clone()),
            method,
            &default_options(),
        );

        let findings = &preview.objects[0].findings;
        assert!(
            findings
                .iter()
                .any(|finding| finding.message.contains("`spec.ignore[0]`")),
            "{findings:#?}"
        );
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
        ["metadata.annotations {\"note\":\"x\"} → none"]
    );
    assert_eq!(reapply_after(ApplyMethod::ArgoCd, add), NO_CHANGES);
    assert_eq!(reapply_after(ApplyMethod::ArgoCdSsa, add), NO_CHANGES);
}

#[test]
fn a_storage_that_leaves_git_leaves_the_cluster() {
    let before = cluster(3, &json!({"a": {"type": "s3"}, "b": {"type": "s3"}}));
    let after = cluster(3, &json!({"a": {"type": "s3"}}));
    for method in METHODS {
        let live = live_state(&[applied(&before, method)], owner(method));
        let preview = run_preview(
            &changed_root(&[&before], &[&after]),
            &live,
            method,
            &default_options(),
        );
        let object = &preview.objects[0];

        assert_eq!(
            effective(object),
            ["spec.backup.storages.b {\"type\":\"s3\"} → none"],
            "{method:?}"
        );
        assert_eq!(
            (
                object.action,
                object.intended_changes.len(),
                object.findings.len()
            ),
            (ObjectAction::Change, 1, 0)
        );
    }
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
fn without_last_applied_nothing_is_removed_and_that_is_a_warning() {
    let before = cluster(3, &json!({"b": {"type": "s3"}}));
    let after = cluster(3, &json!({}));
    let mut object = applied(&before, ApplyMethod::ArgoCd);
    object["metadata"]["annotations"]
        .as_object_mut()
        .unwrap()
        .remove(normalize::LAST_APPLIED);
    let live = live_state(&[object], owner(ApplyMethod::ArgoCd));
    let preview = run_preview(
        &changed_root(&[&before], &[&after]),
        &live,
        ApplyMethod::ArgoCd,
        &default_options(),
    );

    let ids: Vec<_> = preview.objects[0]
        .findings
        .iter()
        .map(|finding| finding.id)
        .collect();
    assert_eq!(
        (preview.objects[0].action, ids),
        (
            ObjectAction::Unchanged,
            vec!["intended-vanishes", "left-alone"]
        )
    );
}

#[test]
fn unread_object_has_an_unknown_outcome() {
    let before = cluster(3, &json!({}));
    let after = cluster(5, &json!({}));
    let id = Object::new(before.clone()).id;
    for reading in [
        Some(ReadResult::Unread(RequestError::new(
            ErrorReason::Forbidden,
            "no",
        ))),
        None,
    ] {
        let mut live = live_state(&[], owner(ApplyMethod::Flux));
        live.objects
            .extend(reading.clone().map(|reading| (id.clone(), reading)));
        let preview = run_preview(
            &changed_root(&[&before], &[&after]),
            &live,
            ApplyMethod::Flux,
            &default_options(),
        );

        let object = &preview.objects[0];
        assert_eq!(
            (object.action, object.basis, object.intended_changes.len()),
            (ObjectAction::CannotTell, Basis::NoPrediction, 1)
        );
        assert_eq!(preview.has_failure(), reading.is_some());
    }
}

#[test]
fn an_object_that_leaves_git_is_deleted_only_where_its_controller_prunes_it() {
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {"name": "buffer", "namespace": "pxc"}, "spec": {"storageClassName": "fast"}});
    for method in METHODS {
        let outcome_with = |change: &dyn Fn(&mut Value)| {
            let mut object = applied(&claim, method);
            change(&mut object);
            let live = live_state(&[object], owner(method));
            let preview = run_preview(
                &changed_root(&[&claim], &[]),
                &live,
                method,
                &default_options(),
            );

            let ids: Vec<&str> = preview.objects[0]
                .findings
                .iter()
                .map(|finding| finding.id)
                .collect();
            (preview.objects[0].action, ids)
        };

        assert_eq!(
            outcome_with(&|_| {}),
            (ObjectAction::Delete, vec!["deletes-data"])
        );

        // Each controller has an annotation that protects an object.
        let keep = |object: &mut Value| {
            object["metadata"]["annotations"]["kustomize.toolkit.fluxcd.io/prune"] =
                "disabled".into();
            object["metadata"]["annotations"]["argocd.argoproj.io/sync-options"] =
                "Prune=false".into();
        };

        assert_eq!(
            outcome_with(&keep),
            (ObjectAction::Unchanged, vec!["not-pruned"])
        );

        // Only Flux spares an object that it is told to ignore.
        let ignore = |object: &mut Value| {
            object["metadata"]["annotations"]["kustomize.toolkit.fluxcd.io/ssa"] = "Ignore".into();
        };
        let expected = if method.is_flux() {
            ObjectAction::Unchanged
        } else {
            ObjectAction::Delete
        };

        let (action, _) = outcome_with(&ignore);
        assert_eq!(action, expected);

        // Only Argo CD spares an object that has an owner reference.
        let add_owner = |object: &mut Value| {
            object["metadata"]["ownerReferences"] =
                json!([{"kind": "StatefulSet", "name": "cluster1-pxc"}]);
        };
        let expected = if method.is_flux() {
            ObjectAction::Delete
        } else {
            ObjectAction::Unchanged
        };

        let (action, _) = outcome_with(&add_owner);
        assert_eq!(action, expected);

        // Neither prunes an object that it does not track.
        let remove_tracking = |object: &mut Value| {
            object["metadata"]["labels"] = Value::Null;
            object["metadata"]["annotations"] = Value::Null;
        };

        assert_eq!(
            outcome_with(&remove_tracking),
            (ObjectAction::Unchanged, vec!["not-pruned"])
        );
    }
}

#[test]
fn a_refused_change_stops_the_stage_in_flux() {
    let claim = |class: &str| {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "buffer", "namespace": "pxc"},
            "spec": {"storageClassName": class}})
    };
    let before = cluster(3, &json!({}));
    let after = cluster(5, &json!({}));

    // The storage class of a claim is immutable. `expected` is the action for the cluster, which is
    // applied together with the claim.
    for (method, expected) in [
        (ApplyMethod::Flux, ObjectAction::Unchanged),
        (ApplyMethod::ArgoCd, ObjectAction::Change),
        (ApplyMethod::ArgoCdSsa, ObjectAction::Change),
    ] {
        let objects = [applied(&before, method), applied(&claim("fast"), method)];
        let root_change = changed_root(&[&before, &claim("fast")], &[&after, &claim("slow")]);
        let preview = run_preview(
            &root_change,
            &live_state(&objects, owner(method)),
            method,
            &default_options(),
        );

        let actions: Vec<ObjectAction> =
            preview.objects.iter().map(|object| object.action).collect();
        assert_eq!(actions, [expected, ObjectAction::Unchanged], "{method:?}");
        assert!(
            preview.objects[1]
                .findings
                .iter()
                .any(|finding| finding.id == "immutable-field")
        );
        assert!(
            preview
                .findings
                .iter()
                .any(|finding| finding.id == "apply-refused")
        );
    }
}

#[test]
fn absent_object_is_created_with_warnings_about_missing_prerequisites() {
    let manifest = cluster(3, &json!({}));
    for (absence, ids) in [
        (Absence::Object, vec![]),
        (Absence::Namespace, vec!["namespace-missing"]),
        (Absence::Kind, vec!["kind-missing"]),
    ] {
        let mut live = live_state(&[], owner(ApplyMethod::Flux));
        live.objects.insert(
            Object::new(manifest.clone()).id,
            ReadResult::Absent(absence),
        );
        let preview = run_preview(
            &changed_root(&[], &[&manifest]),
            &live,
            ApplyMethod::Flux,
            &default_options(),
        );

        let object = &preview.objects[0];
        assert_eq!(
            object
                .findings
                .iter()
                .map(|finding| finding.id)
                .collect::<Vec<_>>(),
            ids
        );

        let paths: Vec<&str> = object
            .effective_changes
            .iter()
            .map(|change| change.path.as_str())
            .collect();
        assert_eq!(
            (object.action, paths),
            (ObjectAction::Create, vec!["metadata.labels", "spec"])
        );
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
fn a_hook_that_is_gone_since_the_last_sync_is_no_difference() {
    for (annotation, is_hook) in [
        ("argocd.argoproj.io/hook", true),
        ("helm.sh/hook", true),
        ("example.test/hook", false),
    ] {
        let job = json!({"apiVersion": "batch/v1", "kind": "Job",
            "metadata": {"name": "check", "namespace": "pxc", "annotations": {annotation: "test"}}, "spec": {}});
        let mut live = live_state(&[], owner(ApplyMethod::ArgoCd));
        live.objects.insert(
            Object::new(job.clone()).id,
            ReadResult::Absent(Absence::Object),
        );
        let preview = run_preview(
            &changed_root(&[&job], &[&job]),
            &live,
            ApplyMethod::ArgoCd,
            &default_options(),
        );

        assert_eq!(
            has_differences(&preview),
            !is_hook,
            "{annotation}: {:?}",
            preview.objects[0]
        );
    }
}

#[test]
fn argo_cd_does_not_prune_its_last_object_by_itself() {
    let manifest = cluster(3, &json!({}));
    let warns = |allows_empty: bool| {
        let mut owner = application(&[]);
        owner["spec"]["syncPolicy"]["automated"]["allowEmpty"] = allows_empty.into();
        let live = live_state(&[applied(&manifest, ApplyMethod::ArgoCd)], owner.clone());
        let root_change = changed_root(&[&manifest], &[]);
        let preview = preview(
            &root_change,
            &find_controller(&[owner], &live, &root_change, None),
            &live,
            &default_options(),
        );

        preview
            .findings
            .iter()
            .any(|finding| finding.id == "not-automated")
    };

    assert!(warns(false) && !warns(true));
}

#[test]
fn a_map_that_git_empties_is_refused_on_the_server() {
    let before = cluster(3, &json!({"a": {"type": "s3"}}));
    let after = cluster(3, &json!({}));
    let with_schema = PreviewOptions {
        secrets: SecretReading::NotRead,
        operator: Some("1.20.0".into()),
        merge_target: MergeTarget::default(),
    };

    // A server-side apply turns the emptied map into null, which the schema forbids.
    for (method, expected) in [
        (ApplyMethod::Flux, ObjectAction::Unchanged),
        (ApplyMethod::ArgoCd, ObjectAction::Change),
        (ApplyMethod::ArgoCdSsa, ObjectAction::Unchanged),
    ] {
        let live = live_state(&[applied(&before, method)], owner(method));
        let preview = run_preview(
            &changed_root(&[&before], &[&after]),
            &live,
            method,
            &with_schema,
        );
        let object = &preview.objects[0];

        assert_eq!(object.action, expected, "{method:?}");
        let is_refused = object
            .findings
            .iter()
            .any(|finding| finding.id == "null-refused");
        assert_eq!(
            is_refused,
            expected == ObjectAction::Unchanged,
            "{method:?}"
        );
    }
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

#[test]
fn warns_about_a_terminating_object_and_lists_its_finalizers() {
    for method in [
        ApplyMethod::ArgoCd,
        ApplyMethod::ArgoCdSsa,
        ApplyMethod::Flux,
    ] {
        let manifest = cluster(3, &json!({}));
        let mut terminating = applied(&manifest, method);
        terminating["metadata"]["deletionTimestamp"] = json!("2026-11-22T10:00:00Z");
        terminating["metadata"]["finalizers"] = json!(["percona.com/delete-pvc"]);
        let preview = run_preview(
            &changed_root(&[&manifest], &[&manifest]),
            &live_state(&[terminating], owner(method)),
            method,
            &default_options(),
        );

        let finding = preview.objects[0]
            .findings
            .iter()
            .find(|finding| finding.id == "being-deleted")
            .unwrap();
        let message = "`PerconaXtraDBCluster pxc/cluster1` is being deleted since 2026-11-22T10:00:00Z and waits for `percona.com/delete-pvc`: changes to it will be lost";

        assert_eq!(
            (finding.level, finding.message.as_str()),
            (crate::model::finding::Level::Warn, message),
            "{method:?}"
        );
    }
}
