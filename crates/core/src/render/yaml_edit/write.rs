//! Formats new values as a person would write them in a manifest: the usual fields first, and few
//! quotes.

use serde_json::{Map, Value};

use super::lines;
use crate::model::yaml::indent;

/// The fields that come first, in this order. The others follow by name.
const LEADING_FIELDS: [&str; 9] = [
    "name",
    "type",
    "schedule",
    "storageName",
    "verifyTLS",
    "bucket",
    "region",
    "endpointUrl",
    "credentialsSecret",
];
/// Words that some YAML parsers read as a boolean or null unless they are quoted.
const RESERVED_WORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];

/// How many columns a nested block is indented relative to its key.
#[derive(Clone, Copy)]
pub(super) struct Indentation {
    mapping: usize,
    list: usize,
}

impl Indentation {
    pub(super) const DEFAULT: Self = Self {
        mapping: 2,
        list: 0,
    };

    /// Measures the first nested mapping and the first nested list in `text`. Uses `fallback` where
    /// there is none.
    pub(super) fn detect(text: &str, fallback: Self) -> Self {
        let content = text.lines().filter(|line| lines::is_content(line));
        let mut mapping = None;
        let mut list = None;

        // Compare each `key:` line with the next one. A next key in the same column is a sibling.
        for (line, next_line) in content.clone().zip(content.skip(1)) {
            let without_comment = line.split(" #").next().unwrap_or(line);
            if lines::is_list_item(line) || !without_comment.trim_end().ends_with(':') {
                continue;
            }
            let step = indent(next_line).checked_sub(indent(line));
            if lines::is_list_item(next_line) {
                list = list.or(step);
            } else if step != Some(0) {
                mapping = mapping.or(step);
            }
        }

        Self {
            mapping: mapping.unwrap_or(fallback.mapping),
            list: list.unwrap_or(fallback.list),
        }
    }
}

/// Formats a value as a YAML document in block style.
pub(crate) fn write_document(value: &Value) -> String {
    format_block(value, Indentation::DEFAULT).join("\n") + "\n"
}

/// Returns whether a value is a mapping or a list that is not empty.
pub(super) fn has_entries(value: &Value) -> bool {
    match value {
        Value::Object(fields) => !fields.is_empty(),
        Value::Array(items) => !items.is_empty(),
        _ => false,
    }
}

/// Returns the lines of a field in block style, or of a list item if there is no `key`.
pub(super) fn format_block_entry(
    key: Option<&str>,
    value: &Value,
    indentation: Indentation,
) -> Vec<String> {
    let value_lines = format_block(value, indentation);
    let indent_by = |width: usize| value_lines.iter().map(move |line| " ".repeat(width) + line);

    match key.map(format_string) {
        // The first line follows the dash, and the other lines align with it.
        None => [format!("- {}", value_lines[0])]
            .into_iter()
            .chain(indent_by(2).skip(1))
            .collect(),
        Some(key) if has_entries(value) => {
            let width = if value.is_array() {
                indentation.list
            } else {
                indentation.mapping
            };
            [format!("{key}:")]
                .into_iter()
                .chain(indent_by(width))
                .collect()
        }
        Some(key) => vec![format!("{key}: {}", value_lines[0])],
    }
}

fn format_block(value: &Value, indentation: Indentation) -> Vec<String> {
    match value {
        Value::Object(fields) if !fields.is_empty() => sort_fields(fields)
            .flat_map(|(key, value)| format_block_entry(Some(key), value, indentation))
            .collect(),
        Value::Array(items) if !items.is_empty() => items
            .iter()
            .flat_map(|item| format_block_entry(None, item, indentation))
            .collect(),
        _ => vec![format_scalar(value)],
    }
}

/// Formats a field in flow style, or only the value if there is no `key`. String values are always
/// quoted.
pub(super) fn format_flow_entry(key: Option<&str>, value: &Value, is_json: bool) -> String {
    let text = match value {
        Value::Object(fields) => {
            let entries = sort_fields(fields)
                .map(|(key, value)| format_flow_entry(Some(key), value, is_json));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
        }
        Value::Array(items) => {
            let entries = items
                .iter()
                .map(|item| format_flow_entry(None, item, is_json));
            format!("[{}]", entries.collect::<Vec<_>>().join(", "))
        }
        _ => value.to_string(),
    };

    match key {
        None => text,
        Some(key) if is_json => format!("{}: {text}", Value::from(key)),
        Some(key) => format!("{}: {text}", format_string(key)),
    }
}

/// Formats a scalar or an empty collection for use in block style.
pub(super) fn format_scalar(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), format_string)
}

fn format_string(text: &str) -> String {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ':'))
        && !text.ends_with(':')
        && !RESERVED_WORDS.contains(&text.to_ascii_lowercase().as_str());

    if is_plain {
        text.to_owned()
    } else {
        Value::from(text).to_string()
    }
}

fn sort_fields(fields: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> {
    let mut fields: Vec<_> = fields.iter().collect();
    fields.sort_by_key(|(key, _)| {
        LEADING_FIELDS
            .iter()
            .position(|leading| leading == key)
            .unwrap_or(usize::MAX)
    });
    fields.into_iter()
}
