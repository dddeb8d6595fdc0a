//! JSON Merge Patch (RFC 7386), which tests use to vary a manifest.

use serde_json::{Value, json};

/// Merges `patch` into `target`. A `null` removes a field, and a list replaces the whole list.
pub(crate) fn merge_patch(target: &mut Value, patch: &Value) {
    let Value::Object(changes) = patch else {
        *target = patch.clone();
        return;
    };

    if !target.is_object() {
        *target = json!({});
    }

    let fields = target.as_object_mut().expect("the value is an object");
    for (key, patch) in changes {
        if patch.is_null() {
            fields.remove(key);
        } else {
            merge_patch(fields.entry(key.clone()).or_insert(Value::Null), patch);
        }
    }
}
