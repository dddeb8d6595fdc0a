//! Values as a person writes them in a manifest: block style, the usual fields first, quotes only around what needs them.

use serde_json::Value;

/// The fields that come first, in this order; the others follow by name.
const FIRST: [&str; 9] =
    ["name", "type", "schedule", "storageName", "verifyTLS", "bucket", "region", "endpointUrl", "credentialsSecret"];
/// Words that some readers of YAML take for something else than text.
const WORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];

/// Returns a mapping or a list as a YAML document.
pub(in crate::render) fn write_document(value: &Value) -> String {
    let lines = match value {
        Value::Array(items) => items.iter().flat_map(|item| element(item, 0)).collect(),
        _ => mapping(value, 0),
    };
    lines.join("\n") + "\n"
}

/// Returns the lines of a field, the first without indentation.
pub(super) fn field(key: &str, value: &Value, column: usize) -> Vec<String> {
    let key = scalar(&Value::String(key.to_owned()));
    let below = match value {
        Value::Object(fields) if !fields.is_empty() => mapping(value, column + 2),
        Value::Array(items) if !items.is_empty() => items.iter().flat_map(|item| element(item, column)).collect(),
        _ => return vec![format!("{key}: {}", scalar(value))],
    };
    [format!("{key}:")].into_iter().chain(below).collect()
}

/// Returns the lines of a mapping.
fn mapping(value: &Value, column: usize) -> Vec<String> {
    let mut fields: Vec<(&String, &Value)> = value.as_object().into_iter().flatten().collect();
    fields.sort_by_key(|(key, _)| FIRST.iter().position(|first| first == key).unwrap_or(FIRST.len()));
    let lines = fields.into_iter().flat_map(|(key, value)| {
        let mut lines = field(key, value, column);
        lines[0].insert_str(0, &" ".repeat(column));
        lines
    });
    lines.collect()
}

/// Returns the lines of an element of a list whose dashes are at a column.
fn element(value: &Value, column: usize) -> Vec<String> {
    let mut lines = match value {
        Value::Object(fields) if !fields.is_empty() => mapping(value, column + 2),
        _ => vec![format!("{:1$}{2}", "", column + 2, scalar(value))],
    };
    lines[0].replace_range(column..=column, "-");
    lines
}

/// Returns a value on one line.
pub(super) fn scalar(value: &Value) -> String {
    let is_plain = |text: &str| {
        text.starts_with(|c: char| c.is_ascii_alphabetic())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ':'))
            && !text.ends_with(':')
            && !WORDS.contains(&text.to_ascii_lowercase().as_str())
    };
    match value {
        Value::String(text) if is_plain(text) => text.clone(),
        _ => value.to_string(),
    }
}
