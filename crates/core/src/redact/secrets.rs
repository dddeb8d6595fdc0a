//! Heuristics that find plain-text secrets in Kubernetes objects: by the names of fields and
//! variables, and in strings with the rules for logs.
//!
//! They favour false positives: a harmless value is merely redacted, but a missed secret is
//! printed.

use std::collections::HashSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::fields::{collect_all_words, collect_passwords, field_secret, is_password_map};
use super::names::{find_secret_part, is_sensitive_key, is_sensitive_variable, may_be_secret};
use super::{MIN_SECRET_LENGTH, container_options, helm_values, line, patches};
use crate::model::raw_url::RawUrl;

/// Environment variables that hold a forge token. Among child processes only git needs them, for
/// credential helpers.
pub const FORGE_TOKENS: [&str; 8] = [
    "GH_TOKEN",
    "GITHUB_TOKEN",
    "GH_ENTERPRISE_TOKEN",
    "GITHUB_ENTERPRISE_TOKEN",
    "GITLAB_TOKEN",
    "GITEA_TOKEN",
    "FORGEJO_TOKEN",
    "CI_JOB_TOKEN",
];

/// Returns whether an object is a Kubernetes Secret.
pub(crate) fn is_secret(object: &Value) -> bool {
    object["kind"] == "Secret" && object["apiVersion"] == "v1"
}

/// Returns whether the API server accepts `key` in a Secret, once Flux has filled in its variables.
pub(crate) fn is_valid_secret_key(key: &str) -> bool {
    key.chars()
        .all(|character| character.is_ascii_alphanumeric() || "-._${}".contains(character))
}

/// Returns the possible secrets in an object: the data of Secrets and Secret templates, HTTP
/// headers, credentials in endpoint URLs, and the values of variables, options and fields with a
/// sensitive name. Helm values are also searched if they are YAML text, in a field or as `value`
/// itself.
pub fn secret_values(value: &Value) -> Vec<String> {
    let mut secrets = Vec::new();
    match value {
        Value::String(text) => helm_values::collect_from_values_text(text, &mut secrets),
        _ => collect_from_value(value, &mut secrets),
    }

    // Remove duplicates, because several heuristics can find the same secret.
    let mut seen = HashSet::new();
    secrets.retain(|secret| seen.insert(secret.clone()));
    secrets
}

/// Collects the words of the strings below sensitive keys.
pub(super) fn collect_sensitive_words(value: &Value, secrets: &mut Vec<String>) {
    match value {
        Value::Array(items) => {
            for item in items {
                collect_sensitive_words(item, secrets);
            }
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                if is_sensitive_key(key) {
                    collect_all_words(field, secrets);
                } else {
                    collect_sensitive_words(field, secrets);
                }
            }
        }
        _ => {}
    }
}

/// Walks `value` recursively and applies the heuristics that suit each node.
///
/// - An object may have Secret data, a variable's `name` and `value`, an `endpointUrl` with
///   credentials, fields with sensitive names, container options, a patch, or Helm values.
/// - An array is read as the arguments of a command.
/// - A string is searched by [`collect_from_text`].
pub(super) fn collect_from_value(value: &Value, secrets: &mut Vec<String>) {
    match value {
        Value::Object(fields) => {
            secrets.extend(secret_data(value));
            if fields.contains_key("args") || fields.contains_key("env") {
                container_options::collect(value, secrets);
            }
            let text = |field: &str| fields.get(field).and_then(Value::as_str);
            if let (Some(name), Some(secret)) = (text("name"), text("value")) {
                secrets.extend(variable_secret(name, secret));
            }
            if let Some(patch) = text("patch") {
                for document in patches::collect_from_patch(patch, &value["target"], secrets) {
                    collect_from_value(&document, secrets);
                }
            }
            if value["kind"] == "ApplicationSet" {
                let spec = &value["spec"];
                let mut expressions = Vec::new();
                for field in ["template", "templatePatch"] {
                    collect_from_value(&spec[field], &mut expressions);
                }
                patches::collect_from_generators(&spec["generators"], &expressions, secrets);
            }
            secrets.extend(text("endpointUrl").into_iter().flat_map(url_secrets));
            for (key, value) in fields {
                secrets.extend(field_secret(key, value));
                match value {
                    Value::Object(_) if is_password_map(key) => {
                        collect_passwords(value, secrets);
                    }
                    Value::String(text) if helm_values::is_values_text(key, text) => {
                        helm_values::collect_from_values_text(text, secrets);
                        continue;
                    }
                    _ => {}
                }
                collect_from_value(value, secrets);
            }
        }
        Value::Array(items) => {
            collect_from_arguments(items, secrets);
            for item in items {
                collect_from_value(item, secrets);
            }
        }
        Value::String(text) => collect_from_text(text, secrets),
        _ => {}
    }
}

/// Returns the `data` of a Secret, any `stringData`, and the `data` of templates such as that of an
/// `ExternalSecret`. Outside a Secret, values with `{{` are template expressions and are skipped.
fn secret_data(object: &Value) -> Vec<String> {
    let texts = |fields: &Value| -> Vec<String> {
        let fields = fields.as_object().into_iter().flatten();
        fields
            .filter_map(|(_, value)| value.as_str().map(str::to_owned))
            .collect()
    };
    let mut secrets = texts(&object["stringData"]);
    let fields = object.as_object().into_iter().flatten();
    let templates = fields.filter(|(key, _)| key.to_lowercase().ends_with("template"));
    secrets.extend(templates.flat_map(|(_, template)| texts(&template["data"])));
    if !is_secret(object) {
        secrets.retain(|text| !text.contains("{{"));
        return secrets;
    }

    // A line of an env file without `=` becomes a key as a whole, including its value.
    let keys = ["data", "stringData"]
        .into_iter()
        .filter_map(|field| object[field].as_object())
        .flat_map(|entries| entries.keys());
    secrets.extend(keys.filter(|key| !is_valid_secret_key(key)).cloned());

    for text in texts(&object["data"]) {
        // The `base64` command wraps its output, and Kubernetes accepts that.
        let encoded: String = text.split_whitespace().collect();
        secrets.extend(
            STANDARD
                .decode(encoded)
                .ok()
                .and_then(|bytes| String::from_utf8(bytes).ok()),
        );
        secrets.push(text);
    }

    secrets
}

/// Collects secrets from the items of a command line. An option and its value can be two items, and
/// a value can contain spaces.
fn collect_from_arguments(items: &[Value], secrets: &mut Vec<String>) {
    let arguments: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
    for (name, value) in arguments.iter().filter_map(|item| item.split_once('=')) {
        if !name.contains(char::is_whitespace) {
            secrets.extend(variable_secret(name, value.trim()));
        }
    }
    if arguments.len() > 1 {
        collect_from_text(&arguments.join(" "), secrets);
    }
}

/// Collects secrets inside a string, such as a script, a configuration file, a URL or JSON.
pub(super) fn collect_from_text(text: &str, secrets: &mut Vec<String>) {
    // Most strings are names, images and schedules. They are not worth compiling the rules for.
    let is_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "./:_-".contains(c);
    let is_word = text.chars().all(|c| c.is_ascii_alphabetic());
    if is_word || text.chars().all(is_name) || !text.contains(char::is_alphabetic) {
        return;
    }

    if text.starts_with(['{', '['])
        && let Ok(value) = serde_json::from_str::<Value>(text)
    {
        return collect_from_value(&value, secrets);
    }

    let is_secret = |found: &&str| {
        // The rules find the user and the password of a URL as one piece.
        let password = found.rsplit(':').next().unwrap_or_default();
        found.len() >= MIN_SECRET_LENGTH && may_be_secret(found) && may_be_secret(password)
    };
    let candidates = line::find_secrets(text).into_iter().map(trim_punctuation);
    secrets.extend(candidates.filter(is_secret).map(str::to_owned));
}

/// Removes quotes, commas and semicolons from both ends of `text`.
fn trim_punctuation(text: &str) -> &str {
    let text = text.trim_matches(['"', '\'', '`', ',', ';']);
    // Keep the closing brace of a variable such as `${NAME}`, but remove that of an enclosing
    // mapping.
    if text.contains('{') {
        text
    } else {
        text.trim_end_matches('}')
    }
}

/// Returns the `user:password` part of a URL, and the password alone.
fn url_secrets(url: &str) -> Vec<String> {
    let rest = RawUrl::new(url).without_scheme();
    let Some((userinfo, _)) = rest.rsplit_once('@') else {
        return Vec::new();
    };

    let password = userinfo.split_once(':').map(|(_, password)| password);
    [Some(userinfo), password]
        .into_iter()
        .flatten()
        .filter(|text| !text.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Returns the value of a variable or option if its name is sensitive.
fn variable_secret(name: &str, value: &str) -> Option<String> {
    find_secret_part(value)
        .filter(|_| is_sensitive_variable(name))
        .map(str::to_owned)
}

#[cfg(test)]
mod tests;
