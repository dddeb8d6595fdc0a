//! Derives variants of a JSON value.

use serde_json::{Value, json};

/// Applies a JSON Merge Patch (RFC 7386): `null` removes a field, and a list replaces the whole
/// list.
pub(crate) fn merge_patch(target: &mut Value, patch: &Value) {
    let Value::Object(changes) = patch else {
        *target = patch.clone();
        return;
    };

    if !target.is_object() {
        *target = json!({});
    }

    let fields = target.as_object_mut().expect("the value is an object");
    for (name, change) in changes {
        if change.is_null() {
            fields.remove(name);
        } else {
            merge_patch(fields.entry(name).or_insert(Value::Null), change);
        }
    }
}

/// Like [`merge_patch`], but stores a `null` instead of removing the field.
pub(crate) fn merge_json(value: &mut Value, patch: &Value) {
    match (value, patch) {
        (Value::Object(fields), Value::Object(patch)) => {
            for (name, field) in patch {
                merge_json(fields.entry(name).or_insert(Value::Null), field);
            }
        }
        (value, patch) => value.clone_from(patch),
    }
}
