//! Two values → the fields that differ, each at the highest place where they do; a list is one field.
//! Used for all three differences of the preview. Must never report a field that both sides write differently only.

use serde_json::{Value, json};

use super::Change;
use super::field::FieldPath;
use super::identity::is_built_in;
use super::schema::Node;
use crate::model::object::ObjectId;

/// Returns the fields that differ in meaning.
pub(super) fn differences(before: &Value, after: &Value, node: &Node) -> Vec<Change> {
    let mut found = Vec::new();
    compare((before, after), node, &FieldPath::default(), &|node, one, other| node.same(one, other), &mut found);
    found
}

/// Returns the fields that the API server stores differently: custom resources keep the text of an amount, the kinds of
/// Kubernetes write every amount in one way.
pub(super) fn stored(id: &ObjectId, before: &Value, after: &Value, node: &Node) -> Vec<Change> {
    if is_built_in(id) {
        return differences(before, after, node);
    }
    let mut found = Vec::new();
    compare((before, after), node, &FieldPath::default(), &|_, one, other| one == other, &mut found);
    found
}

/// Compares two values at one place.
fn compare(
    (before, after): (&Value, &Value),
    node: &Node,
    path: &FieldPath,
    is_same: &dyn Fn(&Node, &Value, &Value) -> bool,
    found: &mut Vec<Change>,
) {
    if is_same(node, before, after) {
        return;
    }
    match (before, after) {
        (Value::Object(one), Value::Object(other)) if node.is_granular() => {
            let mut keys: Vec<&String> = one.keys().chain(other.keys()).collect();
            keys.sort_unstable();
            keys.dedup();
            for key in keys {
                let sides = (one.get(key).unwrap_or(&Value::Null), other.get(key).unwrap_or(&Value::Null));
                compare(sides, node.field(key), &path.child(key), is_same, found);
            }
        }
        _ => {
            // Null is as good as absent.
            let present = |value: &Value| Some(value.clone()).filter(|value| !value.is_null());
            found.push(change(path, present(before), present(after)));
        }
    }
}

/// Returns one field that differs.
pub(super) fn change(path: &FieldPath, before: Option<Value>, after: Option<Value>) -> Change {
    Change { pointer: path.pointer(), path: path.shown(), before, after, by: None }
}

/// Returns what an object has that is not made yet: its identity alone.
pub(super) fn bare(value: &Value) -> Value {
    let metadata = json!({"name": value["metadata"]["name"], "namespace": value["metadata"]["namespace"]});
    json!({"apiVersion": value["apiVersion"], "kind": value["kind"], "metadata": metadata})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preview::schema::Schema;
    use serde_json::json;

    #[test]
    fn an_added_part_is_one_field_and_a_list_is_one_field() {
        let before = json!({"spec": {"a": 1, "list": [1], "gone": {"x": 1}}});
        let after = json!({"spec": {"a": 1, "list": [1, 2], "new": {"y": {"z": 1}}, "none": null}});
        let found = differences(&before, &after, &Schema::unknown().root);
        let shown: Vec<(&str, bool, bool)> =
            found.iter().map(|c| (c.path.as_str(), c.before.is_some(), c.after.is_some())).collect();
        assert_eq!(shown, [("spec.gone", true, false), ("spec.list", true, true), ("spec.new", false, true)]);
    }
}
