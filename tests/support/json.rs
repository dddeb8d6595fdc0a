//! Derives variants of a JSON value.

use serde_json::Value;

/// Merges objects recursively. Any other value in `patch`, including `null`, replaces the existing
/// one.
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
