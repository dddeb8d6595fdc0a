//! Field-by-field comparison of Kubernetes objects.
//!
//! An added or removed subtree is reported as one change, and so is a changed list.

pub(super) mod crosscheck;
pub(super) mod drift;
pub(super) mod field_path;
pub(super) mod normalize;
mod subset;

use serde_json::{Value, json};

use self::field_path::FieldPath;
use crate::model::object::ObjectId;
use crate::preview::identity::is_built_in;
use crate::preview::schema::SchemaNode;
use crate::preview::{FieldChange, NAME_POINTER};

/// Returns the fields that differ in meaning. For example, the quantities `1Gi` and `1024Mi` are
/// equal.
pub(crate) fn differences(before: &Value, after: &Value, node: &SchemaNode) -> Vec<FieldChange> {
    let mut changes = Vec::new();
    compare(
        before,
        after,
        node,
        &FieldPath::default(),
        &SchemaNode::are_equivalent,
        &mut changes,
    );
    changes
}

/// Returns the fields that differ once the API server has stored them.
/// It normalizes quantities in built-in kinds, but keeps their spelling in custom resources.
pub(crate) fn stored_differences(
    id: &ObjectId,
    before: &Value,
    after: &Value,
    node: &SchemaNode,
) -> Vec<FieldChange> {
    if is_built_in(id) {
        return differences(before, after, node);
    }

    let mut changes = Vec::new();
    // Unlike `differences`, compare the values literally.
    compare(
        before,
        after,
        node,
        &FieldPath::default(),
        &|_, old, new| old == new,
        &mut changes,
    );

    changes
}

/// Returns the changes of an object that only one side has. Its name is among them, which tells it
/// apart from an object that only gains or loses fields.
pub(crate) fn existence_changes(
    before: Option<&Value>,
    after: Option<&Value>,
    node: &SchemaNode,
) -> Vec<FieldChange> {
    let mut changes = match (before, after) {
        (None, Some(after)) => differences(&identity_only(after), after, node),
        (Some(before), None) => differences(before, &identity_only(before), node),
        _ => return Vec::new(),
    };

    let name = |manifest: Option<&Value>| Some(manifest?["metadata"]["name"].clone());
    let path = FieldPath::parse(NAME_POINTER);
    changes.push(change_at(&path, name(before), name(after)));
    changes
}

/// Appends the differences at or below `path` to `changes`.
fn compare(
    before: &Value,
    after: &Value,
    node: &SchemaNode,
    path: &FieldPath,
    is_same: &dyn Fn(&SchemaNode, &Value, &Value) -> bool,
    changes: &mut Vec<FieldChange>,
) {
    if is_same(node, before, after) {
        return;
    }

    match (before, after) {
        (Value::Object(old), Value::Object(new)) if node.is_granular() => {
            let mut keys: Vec<&String> = old.keys().chain(new.keys()).collect();
            keys.sort_unstable();
            keys.dedup();
            for key in keys {
                let before = old.get(key).unwrap_or(&Value::Null);
                let after = new.get(key).unwrap_or(&Value::Null);
                compare(
                    before,
                    after,
                    node.child_or_any(key),
                    &path.child(key),
                    is_same,
                    changes,
                );
            }
        }
        _ => {
            // Null counts as absent.
            let present = |value: &Value| Some(value.clone()).filter(|value| !value.is_null());
            changes.push(change_at(path, present(before), present(after)));
        }
    }
}

pub(crate) fn change_at(
    path: &FieldPath,
    before: Option<Value>,
    after: Option<Value>,
) -> FieldChange {
    FieldChange {
        pointer: path.pointer(),
        path: path.dotted(),
        before,
        after,
        changed_by: None,
    }
}

/// Strips an object down to its type, name and namespace. Creations and deletions are compared with
/// this.
pub(crate) fn identity_only(value: &Value) -> Value {
    let metadata =
        json!({"name": value["metadata"]["name"], "namespace": value["metadata"]["namespace"]});
    json!({"apiVersion": value["apiVersion"], "kind": value["kind"], "metadata": metadata})
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::preview::schema::KindSchema;

    #[test]
    fn an_added_part_is_one_field_and_a_list_is_one_field() {
        let before = json!({"spec": {"a": 1, "list": [1], "gone": {"x": 1}}});
        let after = json!({"spec": {"a": 1, "list": [1, 2], "new": {"y": {"z": 1}}, "none": null}});
        let changes = differences(&before, &after, &KindSchema::unknown().root);
        let summary: Vec<(&str, &str)> = changes
            .iter()
            .map(|change| {
                let kind = match (&change.before, &change.after) {
                    (Some(_), Some(_)) => "changed",
                    (Some(_), None) => "removed",
                    (None, Some(_)) => "added",
                    (None, None) => "empty",
                };
                (change.path.as_str(), kind)
            })
            .collect();

        assert_eq!(
            summary,
            [
                ("spec.gone", "removed"),
                ("spec.list", "changed"),
                ("spec.new", "added")
            ]
        );
    }
}
