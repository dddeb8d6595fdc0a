//! Normalizes objects before they are compared, and reads and sets their labels and annotations.

use serde_json::Value;

use super::field_path::is_empty;
use crate::preview::api_server::builtin::TABLES;
use crate::redact::is_secret;

/// The annotation in which a client-side apply stores its manifest.
pub(crate) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns a copy without generated fields such as `status`, and with a Secret's `stringData`
/// folded into `data`.
pub(crate) fn normalized(value: &Value) -> Value {
    let mut value = value.clone();
    for (pointer, generated) in &TABLES.generated {
        if let Some(fields) = value.pointer_mut(pointer).and_then(Value::as_object_mut) {
            fields.retain(|name, _| !generated.contains(name));
        }
    }

    // The API server drops empty maps of labels and annotations.
    if let Some(metadata) = value.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|_, value| !is_empty(value));
    }

    fold_string_data(&mut value);
    value
}

/// Folds `stringData` of a Secret into `data`, as the API server does.
pub(crate) fn fold_string_data(value: &mut Value) {
    if !is_secret(value) {
        return;
    }
    let Some(fields) = value.as_object_mut() else {
        return;
    };
    let Some(Value::Object(texts)) = fields.remove("stringData") else {
        return;
    };

    let data = fields
        .entry("data")
        .or_insert_with(|| Value::Object(serde_json::Map::new()));
    let Some(data) = data.as_object_mut() else {
        return;
    };

    for (key, text) in texts {
        let text = text
            .as_str()
            .map_or_else(|| text.to_string(), str::to_owned);
        data.insert(key, Value::from(encode_base64(text.as_bytes())));
    }
}

pub(crate) fn encode_base64(bytes: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

/// Returns the manifest of the last client-side apply.
pub(crate) fn last_applied(live: &Value) -> Option<Value> {
    let text = live
        .get("metadata")?
        .get("annotations")?
        .get(LAST_APPLIED)?
        .as_str()?;
    serde_json::from_str::<Value>(text)
        .ok()
        .filter(Value::is_object)
}

pub(crate) fn label<'a>(value: &'a Value, name: &str) -> Option<&'a str> {
    value.get("metadata")?.get("labels")?.get(name)?.as_str()
}

pub(crate) fn annotation<'a>(value: &'a Value, name: &str) -> Option<&'a str> {
    value
        .get("metadata")?
        .get("annotations")?
        .get(name)?
        .as_str()
}

/// Sets a key in `section`, which is `labels` or `annotations`.
pub(crate) fn set_metadata(value: &mut Value, section: &str, key: &str, text: &str) {
    if value["metadata"][section].is_object() || value["metadata"][section].is_null() {
        value["metadata"][section][key] = text.into();
    }
}
