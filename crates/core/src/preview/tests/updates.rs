//! Tests of changes in Git to an existing object: applied, skipped, or refused by the API server.
//!
//! In the fixtures, `cluster(size, storages)` is a manifest, `applied` turns it into a live object,
//! and `owner(method)` is the Kustomization or Application that deploys it.

use serde_json::json;

use super::format_effective_changes;
use crate::preview::diff::normalize;
use crate::preview::fixtures::{
    METHODS, applied, changed_root, cluster, default_options, live_state, owner, run_preview,
};
use crate::preview::{ApplyMethod, MergeTarget, ObjectAction, PreviewOptions, SecretReading};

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
            format_effective_changes(object),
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
fn a_refused_change_stops_pruning_in_flux() {
    let claim = |name: &str, class: &str| {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name, "namespace": "pxc"},
            "spec": {"storageClassName": class}})
    };
    let removed = claim("removed", "fast");
    // The storage class of a claim is immutable.
    let before = claim("changed", "fast");
    let after = claim("changed", "slow");

    for (method, expected) in [
        (ApplyMethod::Flux, ObjectAction::Unchanged),
        (ApplyMethod::ArgoCd, ObjectAction::Delete),
    ] {
        let objects = [applied(&before, method), applied(&removed, method)];
        let preview = run_preview(
            &changed_root(&[&before, &removed], &[&after]),
            &live_state(&objects, owner(method)),
            method,
            &default_options(),
        );

        let object = preview
            .objects
            .iter()
            .find(|object| object.id.name == "removed");
        assert_eq!(object.unwrap().action, expected, "{method:?}");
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
