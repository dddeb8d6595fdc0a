//! Reads the accounts of a credentials file in JSON or YAML. Text in another format gives no
//! profile with keys.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_core::model::yaml;
use serde_json::Value;

use super::decode_base64;
use super::profile::{NOT_BASE64, NOT_LITERAL, Profile};

/// Returns one profile per object. It is named after the enclosing Kubernetes object, or else after
/// its map key.
pub(super) fn parse_json_or_yaml(text: &str) -> Vec<Profile> {
    let mut profiles = Vec::new();
    // `mc` writes one JSON object per line, which is not valid YAML.
    let json: Result<Vec<Value>, _> = serde_json::Deserializer::from_str(text)
        .into_iter()
        .collect();
    let documents = json
        .or_else(|_| yaml::parse_documents(text))
        .unwrap_or_default();
    for document in &documents {
        collect_profiles("", document, &mut profiles);
    }

    profiles
}

/// Adds a profile for each object in `value`, at any depth. `name` is that of `value` itself.
fn collect_profiles(name: &str, value: &Value, profiles: &mut Vec<Profile>) {
    match value {
        Value::Array(values) => values
            .iter()
            .for_each(|value| collect_profiles(name, value, profiles)),
        Value::Object(_) if value["kind"] == "Secret" && value["data"].is_object() => {
            let name = value["metadata"]["name"].as_str().unwrap_or(name);
            collect_profiles(name, &stored_data(value), profiles);
        }
        Value::Object(fields) => {
            let declared_name = value.pointer("/metadata/name").and_then(Value::as_str);
            let mut profile = Profile::new(name);
            for (key, value) in fields {
                collect_profiles(declared_name.unwrap_or(key), value, profiles);
                match value {
                    // The values of a SealedSecret are encrypted.
                    Value::String(_) if name == "encryptedData" => {
                        profile.add(key, NOT_LITERAL, None);
                    }
                    Value::String(text) => profile.add(key, text, None),
                    // The YAML parser loses the original spelling: `1e3` becomes 1000.
                    Value::Number(_) | Value::Bool(_) => profile.add(key, NOT_LITERAL, None),
                    _ => {}
                }
            }

            profiles.push(profile);
        }
        _ => {}
    }
}

/// Returns `data` of a Secret as the API server would store it, where `stringData` takes precedence.
fn stored_data(secret: &Value) -> Value {
    let mut data = secret["data"].as_object().cloned().unwrap_or_default();
    for (key, value) in secret["stringData"].as_object().into_iter().flatten() {
        let encoded = value.as_str().map(|text| STANDARD.encode(text).into());
        data.insert(key.clone(), encoded.unwrap_or_else(|| value.clone()));
    }

    // If any value is valid base64, mark those that are not. Otherwise, one invalid value would
    // make `decode_if_base64` treat all the keys as plain text.
    let is_encoded = |value: &Value| value.as_str().and_then(decode_base64).is_some();
    if data.values().any(is_encoded) {
        for value in data
            .values_mut()
            .filter(|value| value.is_string() && !is_encoded(value))
        {
            *value = NOT_BASE64.into();
        }
    }
    Value::Object(data)
}
