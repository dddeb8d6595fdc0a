//! Property test: an intended change that has no effect always produces a warning, whoever owns the
//! field.
//!
//! Otherwise a changed reference to a Secret could silently fail to apply. The test replays the
//! effective changes on the live object, so that it does not depend on the code that produces the
//! warning.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::model::object::Object;
use crate::preview::controller::find_controller;
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize;
use crate::preview::fixtures::{
    METHODS, applied, changed_root, default_options, fields_v1, live_state, owner, preview,
};
use crate::preview::properties::{any_manager, any_spec, schemaless_object, with_spec_edit};
use crate::preview::{ApplyMethod, FieldChange, ObjectAction, ObjectPreview, diff, schema};

/// A condition that can keep a change in Git from reaching the cluster.
#[derive(Debug, Clone, Copy, PartialEq)]
enum ApplyObstacle {
    /// Another manager wrote its own values.
    ManualEdit,
    /// Another manager shares ownership of all fields in Git.
    SharedOwnership,
    /// The controller ignores every changed field.
    IgnoredFields,
    /// The last-applied annotation or `managedFields` is missing.
    NoApplyHistory,
    /// An annotation tells the controller to skip the object.
    Excluded,
}

fn any_obstacle() -> impl Strategy<Value = ApplyObstacle> {
    prop_oneof![
        Just(ApplyObstacle::ManualEdit),
        Just(ApplyObstacle::SharedOwnership),
        Just(ApplyObstacle::IgnoredFields),
        Just(ApplyObstacle::NoApplyHistory),
        Just(ApplyObstacle::Excluded)
    ]
}

/// Returns a Kustomization or Application that ignores the given fields.
fn owner_ignoring(method: ApplyMethod, pointers: &[String]) -> Value {
    let mut owner = owner(method);
    if method.is_flux() {
        owner["spec"]["ignore"] = json!([{"paths": pointers}]);
    } else {
        owner["spec"]["ignoreDifferences"] =
            json!([{"group": "*", "kind": "*", "jsonPointers": pointers}]);
        let options = owner["spec"]["syncPolicy"]["syncOptions"]
            .as_array_mut()
            .unwrap();
        options.push("RespectIgnoreDifferences=true".into());
    }

    owner
}

/// Returns the live object and its owner, set up with an obstacle. `manager` and `operation`
/// identify the other field manager, and `manual_spec` is what it writes in a `ManualEdit`.
fn set_up(
    obstacle: ApplyObstacle,
    method: ApplyMethod,
    before: &Value,
    after: &Value,
    manager: &str,
    operation: &str,
    manual_spec: &Value,
) -> (Value, Value) {
    let mut object = applied(before, method);
    let mut owner = owner(method);
    match obstacle {
        ApplyObstacle::ManualEdit => {
            object = with_spec_edit(object, manager, operation, manual_spec);
        }
        ApplyObstacle::SharedOwnership => {
            let fields = fields_v1(&json!({"spec": before["spec"]}));
            let entry = json!({"manager": manager, "operation": operation, "fieldsV1": fields});
            object["metadata"]["managedFields"]
                .as_array_mut()
                .unwrap()
                .push(entry);
        }
        ApplyObstacle::IgnoredFields => {
            let changes = diff::differences(before, after, &schema::KindSchema::unknown().root);
            owner = owner_ignoring(
                method,
                &changes
                    .into_iter()
                    .map(|change| change.pointer)
                    .collect::<Vec<_>>(),
            );
        }
        ApplyObstacle::NoApplyHistory if !method.is_server_side() => {
            object["metadata"]["annotations"]
                .as_object_mut()
                .unwrap()
                .remove(normalize::LAST_APPLIED);
        }
        ApplyObstacle::NoApplyHistory => {
            object["metadata"]
                .as_object_mut()
                .unwrap()
                .remove("managedFields");
        }
        ApplyObstacle::Excluded => {
            let (key, value) = if method.is_flux() {
                ("kustomize.toolkit.fluxcd.io/ssa", "Ignore")
            } else {
                ("argocd.argoproj.io/hook", "Sync")
            };
            object["metadata"]["annotations"][key] = value.into();
        }
    }

    (object, owner)
}

/// Applies the effective changes to the live object.
fn replay_changes(live: &Value, object: &ObjectPreview) -> Value {
    let mut after = live.clone();
    for change in &object.effective_changes {
        let path = FieldPath::parse(&change.pointer);
        match &change.after {
            Some(value) => path.set(&mut after, value.clone()),
            None => path.remove(&mut after),
        }
    }
    after
}

/// Returns whether `found` contains all of `wanted`. Maps may have additional keys.
fn is_contained(wanted: &Value, found: &Value) -> bool {
    match (wanted, found) {
        (Value::Object(wanted), Value::Object(found)) => wanted.iter().all(|(key, value)| {
            found
                .get(key)
                .is_some_and(|found| is_contained(value, found))
        }),
        _ => wanted == found,
    }
}

/// Returns whether nothing of `before` remains, ignoring keys that others added to the same map.
fn is_gone(before: &Value, found: Option<&Value>) -> bool {
    match (before, found) {
        (_, None | Some(Value::Null)) => true,
        (Value::Object(before), Some(Value::Object(found))) => before
            .iter()
            .all(|(key, value)| is_gone(value, found.get(key))),
        _ => false,
    }
}

fn took_effect(change: &FieldChange, object: &Value) -> bool {
    let found = FieldPath::parse(&change.pointer).get(object);
    match (&change.after, &change.before) {
        (Some(after), _) => found.is_some_and(|found| is_contained(after, found)),
        (None, Some(before)) => is_gone(before, found),
        (None, None) => true,
    }
}

/// Returns whether the preview admits that it cannot predict the changed field.
fn is_reported_as_unknown(change: &FieldChange, object: &ObjectPreview) -> bool {
    let overlaps_unsure_field = object.unsure_fields.iter().any(|unsure| {
        change.pointer.starts_with(&unsure.pointer) || unsure.pointer.starts_with(&change.pointer)
    });
    object.action == ObjectAction::CannotTell || overlaps_unsure_field
}

/// Returns whether the preview warns that the change has no effect.
fn has_warning(change: &FieldChange, object: &ObjectPreview) -> bool {
    let prefix = format!("`{}` will not change: ", change.path);
    object
        .findings
        .iter()
        .any(|finding| finding.id == "intended-vanishes" && finding.message.starts_with(&prefix))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn ineffective_change_produces_a_warning(
        before in any_spec(), after in any_spec(), obstacle in any_obstacle(),
        (manager, operation) in any_manager(), manual_spec in any_spec(),
    ) {
        let before = schemaless_object(&before);
        let after = schemaless_object(&after);
        for method in METHODS {
            let (object, owner) = set_up(obstacle, method, &before, &after, manager, operation, &manual_spec);
            let live = live_state(std::slice::from_ref(&object), owner.clone());
            let root_change = changed_root(&[&before], &[&after]);
            let controller = find_controller(&[owner], &live, &root_change, None);
            let result = preview(&root_change, &controller, &live, &default_options()).objects.remove(0);
            let id = Object::new(before.clone()).id;
            prop_assert_eq!(&result.id, &id);
            let final_object = replay_changes(&object, &result);
            for change in &result.intended_changes {
                prop_assert!(
                    took_effect(change, &final_object)
                        || has_warning(change, &result)
                        || is_reported_as_unknown(change, &result),
                    "{obstacle:?} {method:?} {change:?} of {result:?}"
                );
            }
        }
    }
}

#[test]
fn warns_that_an_ignored_secret_reference_will_not_change() {
    let storage = |secret: &str| json!({"backup": {"storages": {"a": {"s3": {"credentialsSecret": secret}}}}});
    let before = schemaless_object(&storage("old"));
    let after = schemaless_object(&storage("new"));
    for method in METHODS {
        let pointer = "/spec/backup/storages/a/s3/credentialsSecret".to_owned();
        let owner = owner_ignoring(method, &[pointer]);
        let live = live_state(&[applied(&before, method)], owner.clone());
        let root_change = changed_root(&[&before], &[&after]);
        let controller = find_controller(&[owner], &live, &root_change, None);
        let result = preview(&root_change, &controller, &live, &default_options())
            .objects
            .remove(0);
        let ids: Vec<&str> = result.findings.iter().map(|finding| finding.id).collect();

        assert!(
            result.effective_changes.is_empty() && ids.contains(&"intended-vanishes"),
            "{method:?} {result:?}"
        );
    }
}
