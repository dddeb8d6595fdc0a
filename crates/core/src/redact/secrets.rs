//! Heuristics that find plain-text secrets in Kubernetes objects, mostly by the names of fields,
//! variables and options.
//!
//! They favour false positives: a harmless value is merely redacted, but a missed secret is
//! printed.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::{MIN_SECRET_LENGTH, container_options, helm_values};
use crate::model::incident::REVISION_ANNOTATION;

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
/// Words in the name of a variable or an option that make its value a secret.
const VARIABLE_KEYWORDS: [&str; 9] = [
    "KEY",
    "SECRET",
    "TOKEN",
    "PASS",
    "PWD",
    "_PW",
    "CREDENTIAL",
    "AUTH",
    "PRIVATE",
];
/// Words in a normalized field name that make its value a secret.
const FIELD_KEYWORDS: &str = "TOKEN PASS PWD SECRETKEY SECRETACCESSKEY ACCESSKEY PRIVATEKEY APIKEY CLIENTSECRET CREDENTIAL \
                         AUTHORIZATION BEARER";
/// Suffixes of field names that refer to a secret or describe it, such as `secretName`, without
/// holding it.
const REFERENCE_SUFFIXES: [&str; 9] = [
    "SECRET", "SECRETS", "NAME", "REF", "PATH", "FILE", "TYPE", "POLICY", "SECONDS",
];
/// Values that are never treated as secrets.
const TRIVIAL_VALUES: [&str; 8] = ["true", "false", "yes", "no", "on", "off", "null", "none"];

/// Returns whether an object is a Kubernetes Secret.
pub fn is_secret(object: &Value) -> bool {
    object["kind"] == "Secret" && object["apiVersion"] == "v1"
}

/// Returns whether a field name suggests that its value is a secret or refers to one.
pub fn is_sensitive_key(key: &str) -> bool {
    key.to_ascii_lowercase().contains("secret_") || has_field_keyword(&normalize_key(key))
}

/// Returns the possible secrets in an object: the data of Secrets and Secret templates, HTTP
/// headers, credentials in endpoint URLs, and the values of variables, options and fields with a
/// sensitive name. Helm values are also searched if they are YAML text, in a field or as `value`
/// itself.
pub fn secret_values(value: &Value) -> Vec<String> {
    let mut secrets = Vec::new();
    if let Value::String(text) = value {
        helm_values::collect_from_values_text(text, &mut secrets);
    }
    collect_from_value(value, &mut secrets);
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

/// Walks `value` recursively and applies the heuristics that suit each node.
///
/// - An object may have Secret data, a variable's `name` and `value`, an `endpointUrl` with
///   credentials, fields with sensitive names, container options, or Helm values.
/// - An array is read as the arguments of a command.
/// - A string is searched by [`collect_from_text`].
///
/// The heuristics overlap, so a secret may be collected more than once.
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
                // A variable may hold the options of a program.
                if secret.trim_start().starts_with('-') {
                    collect_from_arguments(&[secret.trim()], secrets);
                }
            }
            secrets.extend(text("endpointUrl").into_iter().flat_map(url_secrets));
            for (key, value) in fields {
                secrets.extend(field_secret(key, value));
                match value {
                    Value::Object(_) if helm_values::is_password_map(key) => {
                        helm_values::collect_passwords(value, secrets);
                    }
                    Value::String(text) if helm_values::is_values_text(key, text) => {
                        helm_values::collect_from_values_text(text, secrets);
                    }
                    _ => {}
                }
                collect_from_value(value, secrets);
            }
        }
        Value::Array(items) => {
            let texts: Vec<&str> = items
                .iter()
                .map(|item| item.as_str().unwrap_or_default())
                .collect();
            collect_from_arguments(&texts, secrets);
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

/// Collects secrets from words of a command line: `--name=value`, `name=value`, and `--name value`
/// in one item or two.
fn collect_from_arguments(items: &[&str], secrets: &mut Vec<String>) {
    for (index, item) in items.iter().enumerate() {
        let ends_name = |c: char| c == '=' || (item.starts_with('-') && c.is_whitespace());
        if let Some((name, value)) = item.split_once(ends_name) {
            secrets.extend(option_secrets(name, value.trim()));
        }
        if let Some(last_word) = item.split_whitespace().next_back()
            && last_word.starts_with('-')
            && !last_word.contains('=')
            && let Some(value) = items.get(index + 1)
            && !value.starts_with("--")
        {
            secrets.extend(option_secrets(last_word, value));
        }
    }
}

/// Returns the value of an option with a sensitive name. For a header option, also returns the
/// header's content, with and without a scheme such as `Bearer`.
fn option_secrets(name: &str, value: &str) -> Vec<String> {
    let is_header = name.to_ascii_uppercase().contains("HEADER") || name == "-H";
    let mut secrets: Vec<String> = variable_secret(name, value).into_iter().collect();
    if is_header && let Some((_header_name, content)) = value.split_once([':', '=']) {
        let content = content.trim();
        if !content.is_empty() {
            secrets.push(content.to_owned());
        }
        if let Some((_scheme, token)) = content.split_once(' ') {
            secrets.push(token.trim().to_owned());
        }
    }

    secrets
}

/// Collects secrets inside a string: embedded JSON, bearer tokens, and options or settings in a
/// script.
fn collect_from_text(text: &str, secrets: &mut Vec<String>) {
    collect_from_embedded_json(text, secrets);

    let is_multiline = text.contains('\n');
    for line in text.lines() {
        let words: Vec<&str> = line.split_whitespace().map(trim_punctuation).collect();

        let mut candidates = bearer_tokens(&words);
        if is_command_or_setting(&words) {
            collect_from_arguments(&words, &mut candidates);
            candidates.extend(setting_secret(line));
        } else {
            // A line such as `--token=x` in a longer text. If it is a whole list item or variable
            // instead, `collect_from_value` has already handled its first option.
            if is_multiline {
                collect_from_arguments(&[line.trim()], &mut candidates);
            }
            collect_from_arguments(words.get(1..).unwrap_or_default(), &mut candidates);
        }

        candidates.retain(|candidate| candidate.len() >= MIN_SECRET_LENGTH);
        secrets.extend(candidates);
    }
}

/// Collects secrets from `text` if it is a JSON object or array.
fn collect_from_embedded_json(text: &str, secrets: &mut Vec<String>) {
    if text.starts_with(['{', '['])
        && let Ok(value) = serde_json::from_str::<Value>(text)
    {
        collect_from_value(&value, secrets);
    }
}

/// Returns each word that follows `Bearer`, also in forms such as `Authorization:"Bearer x"`.
fn bearer_tokens(words: &[&str]) -> Vec<String> {
    let mut tokens = Vec::new();
    for pair in words.windows(2) {
        let after_name = pair[0].rsplit([':', '=']).next().unwrap_or_default();
        let scheme = after_name.trim_start_matches(['"', '\'']);
        if scheme.eq_ignore_ascii_case("bearer") {
            tokens.push(pair[1].to_owned());
        }
    }
    tokens
}

/// Returns whether the words of a line look like `run --token x` or `password = x`.
fn is_command_or_setting(words: &[&str]) -> bool {
    words.len() > 1 && !words[0].contains('=') && !words[0].starts_with('-')
}

/// Returns the value of a `name = value` line if the name is a single, sensitive word.
fn setting_secret(line: &str) -> Option<String> {
    let (name, value) = line.split_once('=')?;
    let name = name.trim();
    if name.contains(char::is_whitespace) {
        return None;
    }
    variable_secret(name, trim_punctuation(value.trim()))
}

/// Removes quotes, commas and semicolons from both ends of `text`.
fn trim_punctuation(text: &str) -> &str {
    text.trim_matches(['"', '\'', '`', ',', ';'])
}

/// Returns the value of a field whose name marks it as a secret, rather than as a reference to one.
pub(super) fn field_secret(key: &str, value: &Value) -> Option<String> {
    // Its value is an incident id, which is also part of the names of Backups and schedules.
    if key == REVISION_ANNOTATION {
        return None;
    }

    let unprefixed = key.rsplit('/').next().unwrap_or(key);
    let normalized = normalize_key(unprefixed);
    // A key such as `example.com/secret` holds a secret, whereas a plain `secret` names one.
    let is_secret_annotation = unprefixed.len() < key.len() && normalized == "SECRET";
    let is_reference = REFERENCE_SUFFIXES
        .iter()
        .any(|end| normalized.ends_with(end))
        && !normalized.ends_with("CLIENTSECRET");
    let holds_secret = is_secret_annotation || (!is_reference && has_field_keyword(&normalized));
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => {
            Some(number.to_string()).filter(|text| text.len() >= MIN_SECRET_LENGTH)?
        }
        _ => return None,
    };

    (holds_secret && may_be_secret(&text)).then_some(text)
}

/// Returns a key without its punctuation, in upper case.
fn normalize_key(key: &str) -> String {
    key.chars()
        .filter(|c| c.is_alphanumeric())
        .collect::<String>()
        .to_ascii_uppercase()
}

fn has_field_keyword(normalized_key: &str) -> bool {
    FIELD_KEYWORDS
        .split(' ')
        .any(|word| normalized_key.contains(word))
}

/// Rules out empty values, booleans and variable references such as `$(NAME)`.
pub(super) fn may_be_secret(value: &str) -> bool {
    let is_variable = value.starts_with('$') && value.ends_with([')', '}']);
    !value.is_empty()
        && !is_variable
        && !TRIVIAL_VALUES.contains(&value.to_ascii_lowercase().as_str())
}

/// Returns the `user:password` part of a URL, and the password alone.
fn url_secrets(url: &str) -> Vec<String> {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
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
    (may_be_secret(value) && is_sensitive_variable(name)).then(|| value.to_owned())
}

pub(super) fn is_sensitive_variable(name: &str) -> bool {
    let upper = name.to_ascii_uppercase();
    VARIABLE_KEYWORDS.iter().any(|word| upper.contains(word))
}

#[cfg(test)]
mod tests;
