//! The deep merge of JSON values.

use serde_json::Value;

/// Merges mappings key by key. Any other value of `overlay`, also null, replaces that of `base`.
pub fn merge_values(base: &mut Value, overlay: &Value) {
    match (base, overlay) {
        (Value::Object(base), Value::Object(overlay)) => {
            for (key, value) in overlay {
                merge_values(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (base, _) => base.clone_from(overlay),
    }
}
