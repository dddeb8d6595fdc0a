//! Lenient readers of JSON fields. A value of another type counts as missing.

use serde_json::Value;

/// Returns the elements of a list, or nothing for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or_default(Vec::as_slice)
}

/// Returns the strings in a list.
pub(crate) fn strings(value: &Value) -> impl Iterator<Item = &str> {
    items(value).iter().filter_map(Value::as_str)
}

pub(crate) fn string_list(value: &Value) -> Vec<String> {
    strings(value).map(str::to_owned).collect()
}

/// Returns a string, unless it is empty.
pub(crate) fn non_empty(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}

/// Returns a string field, unless it is missing or empty.
pub(crate) fn text_field(value: &Value, name: &str) -> Option<String> {
    non_empty(&value[name]).map(str::to_owned)
}

/// Returns the entries of the list `parent[name]`, each with its field path `prefix.name[index]`.
pub(crate) fn indexed_entries<'a>(
    parent: &'a Value,
    prefix: &str,
    name: &str,
) -> Vec<(String, &'a Value)> {
    items(&parent[name])
        .iter()
        .enumerate()
        .map(|(index, entry)| (format!("{prefix}.{name}[{index}]"), entry))
        .collect()
}
