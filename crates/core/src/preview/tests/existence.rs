//! Tests of objects that are created, pruned, being deleted, or could not be read.
//!
//! In the fixtures, `cluster(size, storages)` is a manifest, `applied` turns it into a live object,
//! and `owner(method)` is the Kustomization or Application that deploys it.

use serde_json::{Value, json};

use crate::model::finding::Level;
use crate::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use crate::model::object::Object;
use crate::preview::controller::find_controller;
use crate::preview::fixtures::{
    METHODS, application, applied, changed_root, cluster, default_options, has_differences,
    live_state, owner, preview, run_preview,
};
use crate::preview::{ApplyMethod, Basis, ObjectAction};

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
fn argo_cd_prunes_an_object_that_it_tracks_only_by_label() {
    let method = ApplyMethod::ArgoCd;
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {"name": "buffer", "namespace": "pxc"}});

    for (application, expected) in [
        ("pxc", ObjectAction::Delete),
        ("other", ObjectAction::Unchanged),
    ] {
        let mut object = applied(&claim, method);
        object["metadata"]["annotations"] = Value::Null;
        object["metadata"]["labels"] = json!({"app.kubernetes.io/instance": application});

        let preview = run_preview(
            &changed_root(&[&claim], &[]),
            &live_state(&[object], owner(method)),
            method,
            &default_options(),
        );

        assert_eq!(preview.objects[0].action, expected, "{application}");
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

    assert!(warns(false), "`allowEmpty` is off");
    assert!(!warns(true), "`allowEmpty` is on");
}

#[test]
fn warns_about_a_terminating_object_and_lists_its_finalizers() {
    for method in METHODS {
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
            (Level::Warn, message),
            "{method:?}"
        );
    }
}
