//! What the API server and the controllers add to an object and nobody writes: taken away before two are compared.
//! Used on both sides of every comparison. Must never take away what Git can say.

use serde_json::Value;

use super::builtin::TABLES;
use super::field::is_empty;
use crate::redact::is_secret;

/// The annotation in which a client-side apply keeps what it sent.
pub(super) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns an object without what the server makes; `stringData` of a Secret folded into `data`.
pub(super) fn comparable(value: &Value) -> Value {
    let mut value = value.clone();
    for (place, made) in &TABLES.made {
        if let Some(fields) = value.pointer_mut(place).and_then(Value::as_object_mut) {
            fields.retain(|name, _| !made.contains(name));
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
pub(super) fn fold_string_data(value: &mut Value) {
    if !is_secret(value) {
        return;
    }
    let Some(fields) = value.as_object_mut() else { return };
    let Some(Value::Object(texts)) = fields.remove("stringData") else { return };
    let data = fields.entry("data").or_insert_with(|| Value::Object(serde_json::Map::new()));
    let Some(data) = data.as_object_mut() else { return };
    for (key, text) in texts {
        let text = text.as_str().map_or_else(|| text.to_string(), str::to_owned);
        data.insert(key, Value::from(encoded(text.as_bytes())));
    }
}

/// Returns bytes as base64.
pub(super) fn encoded(bytes: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

/// Returns what a client-side apply sent last.
pub(super) fn last_applied(live: &Value) -> Option<Value> {
    let text = live.get("metadata")?.get("annotations")?.get(LAST_APPLIED)?.as_str()?;
    serde_json::from_str::<Value>(text).ok().filter(Value::is_object)
}

pub(super) fn label<'a>(value: &'a Value, name: &str) -> Option<&'a str> {
    value.get("metadata")?.get("labels")?.get(name)?.as_str()
}

pub(super) fn annotation<'a>(value: &'a Value, name: &str) -> Option<&'a str> {
    value.get("metadata")?.get("annotations")?.get(name)?.as_str()
}
