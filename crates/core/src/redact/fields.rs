//! Takes the secrets out of a field whose name or place marks it as sensitive.

use serde_json::Value;

use super::MIN_SECRET_LENGTH;
use super::names::{find_secret_part, is_descriptive, is_sensitive_key};
use crate::model::incident::REVISION_ANNOTATION;

/// Returns the value of a field whose name marks it as a secret, rather than as a reference to one.
pub(super) fn field_secret(key: &str, value: &Value) -> Option<String> {
    // This annotation holds an incident id, which is no secret. Redacting it would also hide a part
    // of the names of Backups and schedules.
    if key == REVISION_ANNOTATION {
        return None;
    }

    let unprefixed = key.rsplit('/').next().unwrap_or(key);
    let name = unprefixed.to_ascii_lowercase().replace(['_', '-'], "");
    // A key such as `example.com/secret` holds a secret, whereas `tls-secret` names one.
    let is_secret_annotation = unprefixed.len() < key.len() && name == "secret";
    let names_secret_object = name.trim_end_matches('s').ends_with("secret");
    // A field such as `passwordSecretKey` names the entry of a Secret that has the password.
    let names_secret_entry = name.starts_with("existingsecret")
        || ["passwordkey", "passwordsecretkey", "tokensecretkey"]
            .iter()
            .any(|suffix| name.ends_with(suffix));
    let is_reference = is_descriptive(&name)
        || names_secret_entry
        || (names_secret_object && !name.ends_with("clientsecret"));
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => {
            Some(number.to_string()).filter(|text| text.len() >= MIN_SECRET_LENGTH)?
        }
        _ => return None,
    };

    let holds_secret = is_secret_annotation || (!is_reference && is_sensitive_key(unprefixed));
    find_secret_part(&text)
        .filter(|_| holds_secret)
        .map(str::to_owned)
}

/// Returns whether every value below `key` is a password, as in `secrets.passwords.root`.
pub(super) fn is_password_map(key: &str) -> bool {
    key.ends_with("passwords") || key.ends_with("Passwords")
}

/// Collects the strings and numbers in a value that consists of secrets, such as a map of passwords.
pub(super) fn collect_passwords(value: &Value, secrets: &mut Vec<String>) {
    match value {
        Value::Object(fields) => {
            for field in fields.values() {
                collect_passwords(field, secrets);
            }
        }
        Value::Array(items) => {
            for item in items {
                collect_passwords(item, secrets);
            }
        }
        Value::String(text) => secrets.extend(find_secret_part(text).map(str::to_owned)),
        Value::Number(_) => secrets.extend(field_secret("password", value)),
        _ => {}
    }
}

/// Collects the words of all strings in `value`.
pub(super) fn collect_all_words(value: &Value, secrets: &mut Vec<String>) {
    match value {
        Value::String(text) => secrets.extend(
            text.split_whitespace()
                .filter(|word| word.len() >= MIN_SECRET_LENGTH)
                .map(str::to_owned),
        ),
        Value::Array(items) => {
            for item in items {
                collect_all_words(item, secrets);
            }
        }
        Value::Object(fields) => {
            for field in fields.values() {
                collect_all_words(field, secrets);
            }
        }
        _ => {}
    }
}
