//! Property tests of the preview's guarantees: no change gives an empty preview, unread objects are
//! never reported as unchanged, and no secret appears in the result. A few example-based tests of
//! the same guarantees follow the properties.
//!
//! Most tests run once for each apply method of Flux and Argo CD. `owner(method)` is the
//! Kustomization or Application, and `applied` turns a manifest into the live object that it
//! creates.

use std::collections::BTreeMap;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::api_server::client_side_apply;
use super::controller::{desired, find_controller};
use super::diff::normalize;
use super::fixtures::{
    METHODS, applied, changed_root, default_options, fields_v1, has_differences, kustomization,
    live_state, owner, run_preview,
};
use super::object::{prediction, update};
use super::{
    ApplyMethod, ObjectAction, PreviewOptions, RootController, RootPreview, SecretReading, diff,
    schema,
};
use crate::model::live::{Absence, ErrorReason, LiveData, ReadResult, RequestError};
use crate::model::object::{Object, ObjectId};
use crate::preview::fixtures::preview;

/// Generates nested values. Maps draw from few keys, so that two values often overlap.
fn any_value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        any::<bool>().prop_map(Value::from),
        (0_i64..9).prop_map(Value::from),
        "[a-c]{1,2}".prop_map(Value::from),
        prop::collection::vec((0_i64..4).prop_map(Value::from), 0..3).prop_map(Value::from),
    ];

    leaf.prop_recursive(3, 20, 4, |inner| {
        // Maps are never empty: an emptied map becomes null on the first apply and empty on the
        // second.
        prop::collection::btree_map("[a-d]", inner, 1..4)
            .prop_map(|map| Value::Object(map.into_iter().collect()))
    })
}

pub(crate) fn any_spec() -> impl Strategy<Value = Value> {
    prop::collection::btree_map("[a-d]", any_value(), 1..4)
        .prop_map(|map| Value::Object(map.into_iter().collect()))
}

/// Returns an object of a kind that has no schema.
pub(crate) fn schemaless_object(spec: &Value) -> Value {
    json!({"apiVersion": "example.org/v1", "kind": "Thing", "metadata": {"name": "x", "namespace": "pxc"}, "spec": spec})
}

/// Merges `spec` into a live object, and records `manager` as the owner of those fields.
pub(crate) fn with_spec_edit(
    mut live: Value,
    manager: &str,
    operation: &str,
    spec: &Value,
) -> Value {
    let before = live.clone();
    live = client_side_apply::three_way_merge(&Value::Null, &json!({"spec": spec}), &live, None);
    let fields = fields_v1(&json!({"spec": spec}));
    let entry = json!({"manager": manager, "operation": operation, "time": "2026-11-20T08:00:00Z", "fieldsV1": fields});
    live["metadata"]["managedFields"]
        .as_array_mut()
        .unwrap()
        .push(entry);
    assert_ne!(live, before);
    live
}

/// Generates the name and operation of a field manager.
pub(crate) fn any_manager() -> impl Strategy<Value = (&'static str, &'static str)> {
    prop_oneof![
        Just(("kubectl-edit", "Update")),
        Just(("kubectl", "Apply")),
        Just(("my-operator", "Update")),
        Just(("ops", "Apply")),
        Just(("kubectl-client-side-apply", "Update")),
    ]
}

/// Predicts the object after the controller has applied `manifest`.
fn predict_apply(controller: &RootController, manifest: &Value, live: &Value) -> Value {
    let id = Object::new(manifest.clone()).id;
    let schema = schema::KindSchema::unknown();
    let sent = desired::desired_object(manifest, &id, controller, Some(live)).value;
    let input = prediction::ApplyInput {
        id: &id,
        before: Some(&sent),
        sent: &sent,
        live,
        schema: &schema,
        controller,
    };

    update::predict(&input).value
}

/// Updates `managedFields` and the last-applied annotation as a real apply would. Flux also
/// replaces kubectl's entries.
fn record_apply(method: ApplyMethod, manifest: &Value, mut after: Value) -> Value {
    let fresh = applied(manifest, method);
    let is_replaced = |entry: &Value| {
        let name = entry["manager"].as_str().unwrap_or_default();
        name == fresh["metadata"]["managedFields"][0]["manager"]
            || (method.is_flux() && name.starts_with("kubectl"))
    };
    let entries = after["metadata"]["managedFields"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    let mut remaining: Vec<Value> = entries
        .into_iter()
        .filter(|entry| !is_replaced(entry))
        .collect();
    remaining.push(fresh["metadata"]["managedFields"][0].clone());
    after["metadata"]["managedFields"] = remaining.into();
    if !method.is_server_side() {
        after["metadata"]["annotations"][normalize::LAST_APPLIED] =
            fresh["metadata"]["annotations"][normalize::LAST_APPLIED].clone();
    }

    after
}

/// Previews a change from the manifests `before` to `after`, with the default options.
fn preview_change(
    before: &[&Value],
    after: &[&Value],
    live: &LiveData,
    method: ApplyMethod,
) -> RootPreview {
    run_preview(
        &changed_root(before, after),
        live,
        method,
        &default_options(),
    )
}

fn has_finding(preview: &RootPreview, id: &str) -> bool {
    preview.findings.iter().any(|finding| finding.id == id)
}

/// Previews a secret that changes from `old` to `new` in Git and was set to `manual` in the
/// cluster. Returns the debug and JSON output, once with a readable owner and once with a read
/// error.
fn outputs_for_secret_change(
    [old, new, manual]: [&str; 3],
    method: ApplyMethod,
    options: &PreviewOptions,
) -> [String; 2] {
    let before = secret_objects(old);
    let after = secret_objects(new);
    let mut live = LiveData::default();
    for (manifest, edited) in before.iter().zip(secret_objects(manual)) {
        let mut object = applied(manifest, method);
        object["spec"] = edited["spec"].clone();
        object["data"] = edited["data"].clone();
        live.objects
            .insert(Object::new(object.clone()).id, ReadResult::Found(object));
    }
    let root_change = changed_root(
        &before.iter().collect::<Vec<_>>(),
        &after.iter().collect::<Vec<_>>(),
    );

    // An error from a webhook can quote a secret that it received earlier.
    let read_error = RequestError::new(
        ErrorReason::CannotTell,
        format!("a webhook said `{manual}`"),
    )
    .hint(manual);
    [
        ReadResult::Found(owner(method)),
        ReadResult::Unread(read_error),
    ]
    .map(|owner_reading| {
        live.objects
            .insert(Object::new(owner(method)).id, owner_reading);
        let preview = run_preview(&root_change, &live, method, options);
        format!("{preview:?} {}", serde_json::to_string(&preview).unwrap())
    })
}

const UNREAD_REASONS: [ErrorReason; 8] = [
    ErrorReason::Forbidden,
    ErrorReason::Unauthorized,
    ErrorReason::Conflict,
    ErrorReason::Rejected,
    ErrorReason::Unreachable,
    ErrorReason::TimedOut,
    ErrorReason::CannotTell,
    ErrorReason::NotRequested,
];
const READ_FAILURES: [ErrorReason; 4] = [
    ErrorReason::Forbidden,
    ErrorReason::Unreachable,
    ErrorReason::TimedOut,
    ErrorReason::CannotTell,
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn unchanged_manifest_gives_an_empty_preview(spec in any_spec()) {
        let manifest = schemaless_object(&spec);
        for method in METHODS {
            let live = live_state(&[applied(&manifest, method)], owner(method));
            let preview = preview_change(&[&manifest], &[&manifest], &live, method);

            let object = &preview.objects[0];
            prop_assert_eq!(object.action, ObjectAction::Unchanged);
            prop_assert_eq!(object.error.clone(), None);
            prop_assert!(!has_differences(&preview), "{:?}", object);
            prop_assert_eq!(&object.findings, &[]);
        }
    }

    #[test]
    fn a_second_apply_changes_nothing(
        before in any_spec(),
        after in any_spec(),
        (manager, operation) in any_manager(),
        manual_spec in any_spec(),
    ) {
        let before = schemaless_object(&before);
        let after = schemaless_object(&after);
        for method in METHODS {
            // Record the manual edit only if it changes a value.
            let mut object = applied(&before, method);
            let edited = with_spec_edit(object.clone(), manager, operation, &manual_spec);
            if edited["spec"] != object["spec"] {
                object = edited;
            }
            let live = live_state(&[object.clone()], owner(method));
            let root_change = changed_root(&[&before], &[&after]);
            let controller = find_controller(&[owner(method)], &live, &root_change, None);

            let once = record_apply(method, &after, predict_apply(&controller, &after, &object));
            let twice = predict_apply(&controller, &after, &once);

            let changes = diff::differences(
                &normalize::normalized(&once),
                &normalize::normalized(&twice),
                &schema::KindSchema::unknown().root,
            );
            prop_assert_eq!(changes, vec![], "{:?}", method);
        }
    }

    #[test]
    fn intended_changes_take_effect_on_an_untouched_object(
        before in any_spec(),
        after in any_spec(),
    ) {
        let before = schemaless_object(&before);
        let after = schemaless_object(&after);
        for method in METHODS {
            let live = live_state(&[applied(&before, method)], owner(method));
            let preview = preview_change(&[&before], &[&after], &live, method);

            let object = &preview.objects[0];
            let changes_in_git = !object.intended_changes.is_empty();
            let changes_in_cluster = !object.effective_changes.is_empty();
            prop_assert_eq!(changes_in_git, changes_in_cluster, "{:?} {:?}", method, object);
            prop_assert_eq!(&object.findings, &[], "{:?}", method);
        }
    }

    #[test]
    fn unread_object_is_never_reported_as_unchanged(
        before in any_spec(),
        after in any_spec(),
        reason_index in 0..UNREAD_REASONS.len(),
    ) {
        let reason = UNREAD_REASONS[reason_index];
        let before = schemaless_object(&before);
        let after = schemaless_object(&after);
        for method in METHODS {
            let mut live = live_state(&[], owner(method));
            let unread = ReadResult::Unread(RequestError::new(reason, "no"));
            live.objects.insert(Object::new(before.clone()).id, unread);

            let updated = preview_change(&[&before], &[&after], &live, method);
            let removed = preview_change(&[&before], &[], &live, method);
            let created = preview_change(&[], &[&after], &live, method);
            for preview in [updated, removed, created] {
                let object = &preview.objects[0];
                prop_assert_eq!(object.action, ObjectAction::CannotTell);
                prop_assert_eq!(object.error.as_ref().map(|error| error.reason), Some(reason));
                prop_assert_eq!(preview.has_failure(), reason.is_failure());
            }
        }
    }

    #[test]
    fn settings_that_were_not_read_are_never_taken_for_the_live_ones(
        before in any_spec(),
        after in any_spec(),
        failure_index in 0..READ_FAILURES.len(),
        is_failed in any::<bool>(),
    ) {
        let reason = if is_failed { READ_FAILURES[failure_index] } else { ErrorReason::NotRequested };
        let before = schemaless_object(&before);
        let after = schemaless_object(&after);
        for method in METHODS {
            let mut live = live_state(&[applied(&before, method)], owner(method));
            let unread = || ReadResult::Unread(RequestError::new(reason, "no answer"));
            live.objects.insert(Object::new(owner(method)).id, unread());
            live.objects.insert(argocd_cm(), unread());

            let updated = preview_change(&[&before], &[&after], &live, method);
            let removed = preview_change(&[&before], &[], &live, method);
            for preview in [&updated, &removed] {
                prop_assert_eq!(preview.read_error.as_ref().map(|error| error.reason), Some(reason));
                prop_assert_eq!(preview.has_failure(), is_failed);
                prop_assert!(has_finding(preview, "owner-not-read"));
            }
            // Only a removal depends on the owner's unread prune setting.
            prop_assert_eq!(removed.objects[0].action, ObjectAction::CannotTell);
            prop_assert!(updated.objects[0].action != ObjectAction::CannotTell);

            // Argo CD's tracking method is inferred from a live object. Without one, it is assumed.
            let absent = ReadResult::Absent(Absence::Object);
            live.objects.insert(Object::new(before.clone()).id, absent);
            let created = preview_change(&[], &[&after], &live, method);
            prop_assert!(!has_finding(&updated, "tracking-assumed"));
            prop_assert_eq!(has_finding(&created, "tracking-assumed"), method.is_argo_cd());
        }
    }

    #[test]
    fn preview_contains_no_secret(
        old in "[ -~]{8,16}",
        new in "[ -~]{8,16}",
        manual in "[ -~]{8,16}",
        mode_index in 0_usize..3,
    ) {
        let secrets = [old.trim(), new.trim(), manual.trim()];
        prop_assume!(secrets.iter().all(|secret| secret.len() >= 8));
        let modes = [
            SecretReading::NotRead,
            SecretReading::Metadata,
            SecretReading::KeyedDigest(vec![7; 32]),
        ];
        let options = PreviewOptions { secrets: modes[mode_index].clone(), ..default_options() };

        for method in METHODS {
            for output in outputs_for_secret_change(secrets, method, &options) {
                for form in secrets.into_iter().flat_map(encodings) {
                    prop_assert!(!output.contains(&form), "{form} in {output}");
                }
            }
        }
    }
}

fn argocd_cm() -> ObjectId {
    Object::new(
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "argocd-cm", "namespace": "argocd"}}),
    )
    .id
}

#[test]
fn distinguishes_an_absent_owner_from_an_unread_one() {
    let manifest = schemaless_object(&json!({"a": 1}));
    let outcome_with = |reading: Option<ReadResult>| {
        let mut live = live_state(&[applied(&manifest, ApplyMethod::Flux)], kustomization());
        live.objects.remove(&Object::new(kustomization()).id);
        live.objects
            .extend(reading.map(|reading| (Object::new(kustomization()).id, reading)));
        let preview = run_preview(
            &changed_root(&[&manifest], &[&manifest]),
            &live,
            ApplyMethod::Flux,
            &default_options(),
        );

        (
            preview.has_failure(),
            preview
                .findings
                .iter()
                .map(|finding| finding.message.clone())
                .collect::<Vec<_>>(),
        )
    };

    let git = "assuming its settings from Git, the live ones may differ";
    let forbidden = ReadResult::Unread(RequestError::new(ErrorReason::Forbidden, "no right"));
    let id = "`Kustomization flux-system/pxc`";
    assert_eq!(
        outcome_with(Some(forbidden)),
        (true, vec![format!("{id} was not read (no right): {git}")])
    );
    assert_eq!(
        outcome_with(None),
        (
            false,
            vec![format!("{id} was not read (not requested): {git}")]
        )
    );

    let absent = format!("{id} is not in the cluster: assuming its settings from Git");
    assert_eq!(
        outcome_with(Some(ReadResult::Absent(Absence::Object))),
        (false, vec![absent])
    );
}

/// Returns objects that contain `secret` as Secret data, in a template and in an environment
/// variable.
fn secret_objects(secret: &str) -> Vec<Value> {
    let manifest = |kind: &str, version: &str| json!({"apiVersion": version, "kind": kind, "metadata": {"name": "x", "namespace": "pxc"}});
    let with = |mut value: Value, parts: BTreeMap<&str, Value>| {
        for (key, part) in parts {
            value[key] = part;
        }
        value
    };
    let data = json!({"key": normalize::encode_base64(secret.as_bytes())});
    let template = json!({"target": {"template": {"data": {"key": secret}}}});
    let env = json!({"env": [{"name": "AWS_SECRET_ACCESS_KEY", "value": secret}], "note": format!("uses {secret} here")});

    vec![
        with(
            manifest("Secret", "v1"),
            [("data", data), ("stringData", json!({"other": secret}))].into(),
        ),
        with(
            manifest("ExternalSecret", "external-secrets.io/v1"),
            [("spec", template)].into(),
        ),
        with(manifest("Thing", "example.org/v1"), [("spec", env)].into()),
    ]
}

fn encodings(secret: &str) -> Vec<String> {
    vec![
        secret.to_owned(),
        normalize::encode_base64(secret.as_bytes()),
        crate::model::percent::encode_segment(secret),
    ]
}

#[test]
fn secret_that_is_a_common_word_does_not_garble_messages() {
    let secret = |word: &str| {
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "x", "namespace": "pxc"},
            "stringData": {"key": word}})
    };
    let before = schemaless_object(&json!({"a": {"happen": "manual"}}));
    let after = schemaless_object(&json!({"a": {"happen": "change"}}));
    let mut owner = kustomization();
    owner["spec"]["ignore"] = json!([{"paths": ["/spec/a/happen"]}]);
    let mut live = live_state(&[applied(&before, ApplyMethod::Flux)], owner.clone());
    let id = Object::new(secret("x")).id;
    live.objects.insert(
        id,
        ReadResult::Unread(RequestError::new(ErrorReason::NotRequested, "no")),
    );
    let words = ["happen", "manual", "change", "intended", "leaves"].map(secret);

    for word in &words {
        let root_change = changed_root(&[&before, word], &[&after, word]);
        let controller = find_controller(&[owner.clone()], &live, &root_change, None);
        let preview = preview(&root_change, &controller, &live, &default_options());
        let message = &preview.objects[0].findings[0].message;
        assert!(message.contains("` will not change: "), "{message}");
        let value = word["stringData"]["key"].as_str().unwrap();
        assert!(
            !format!("{:?}", preview.objects[0].intended_changes).contains(&format!("\"{value}\"")),
            "{preview:?}"
        );
    }
}

#[test]
fn a_changed_secret_shows_as_changed() {
    let before = &secret_objects("open sesame one")[0];
    let after = &secret_objects("open sesame two")[0];
    let live = live_state(&[applied(before, ApplyMethod::Flux)], kustomization());
    let digest = PreviewOptions {
        secrets: SecretReading::KeyedDigest(vec![7; 32]),
        ..default_options()
    };
    let preview = run_preview(
        &changed_root(&[before], &[after]),
        &live,
        ApplyMethod::Flux,
        &digest,
    );

    let object = &preview.objects[0];
    assert_eq!(object.action, ObjectAction::Change);
    assert_eq!(object.effective_changes.len(), 2);
    assert!(
        object
            .effective_changes
            .iter()
            .all(|change| change.before.is_some() && change.before != change.after)
    );

    // Without digests, the Secret is not read. Labels still tell the two sides in Git apart.
    let preview = run_preview(
        &changed_root(&[before], &[after]),
        &live,
        ApplyMethod::Flux,
        &default_options(),
    );
    let object = &preview.objects[0];

    assert_eq!(
        (object.action, object.effective_changes.len()),
        (ObjectAction::CannotTell, 0)
    );

    let values: Vec<_> = object
        .intended_changes
        .iter()
        .map(|change| (change.before.clone(), change.after.clone()))
        .collect();
    assert_eq!(
        values,
        vec![(Some(json!("*** (before)")), Some(json!("*** (after)"))); 2]
    );
}
