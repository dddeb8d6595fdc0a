//! Validates an object against the schema of a CRD, with a subset of an API server's checks.
//!
//! It reports invalid values, and unknown fields that the server would silently prune. A schema
//! keyword that is unknown here is an error too. It does not check CEL rules, `anyOf`, unique list
//! entries, formats other than `int32`, or patterns other than that of a quantity.

mod self_test;

use serde_json::{Map, Value};

/// Keywords that [`check_keyword`] skips. They are handled in [`validate_value`], do not affect
/// validity, or are CEL rules for other parts of the spec.
const SKIPPED_KEYWORDS: [&str; 15] = [
    "properties",
    "additionalProperties",
    "items",
    "type",
    "nullable",
    "x-kubernetes-preserve-unknown-fields",
    "x-kubernetes-int-or-string",
    "description",
    "default",
    "anyOf",
    "x-kubernetes-group-version-kind",
    "x-kubernetes-list-type",
    "x-kubernetes-list-map-keys",
    "x-kubernetes-map-type",
    "x-kubernetes-validations",
];

/// Returns all errors as `PATH: MESSAGE`.
pub(crate) fn validate(schema: &Value, object: &Value) -> Vec<String> {
    let mut errors = Vec::new();
    validate_value(schema, object, "", &mut errors);
    errors
}

fn validate_value(schema: &Value, value: &Value, path: &str, errors: &mut Vec<String>) {
    let schema = schema.as_object().unwrap();
    if value.is_null() {
        if schema.get("nullable") != Some(&Value::Bool(true)) {
            errors.push(format!("{path}: null"));
        }
        return;
    }

    let has_right_type = match schema.get("type").and_then(Value::as_str) {
        _ if schema.contains_key("x-kubernetes-int-or-string") => {
            value.is_i64() || value.is_string()
        }
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("integer") => value.is_i64(),
        Some("number") => value.is_number(),
        Some("boolean") => value.is_boolean(),
        _ => schema.contains_key("x-kubernetes-preserve-unknown-fields"),
    };

    if !has_right_type {
        errors.push(format!(
            "{path}: not of type {}",
            schema.get("type").unwrap_or(&Value::Null)
        ));
        return;
    }

    for (keyword, constraint) in schema {
        if let Some(message) = check_keyword(keyword, constraint, schema, value) {
            errors.push(format!("{path}: {message}"));
        }
    }

    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                validate_field(schema, name, field, path, errors);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                validate_value(&schema["items"], item, &format!("{path}/{index}"), errors);
            }
        }
        _ => {}
    }
}

/// Validates one field. `schema` and `path` belong to the object that contains it.
fn validate_field(
    schema: &Map<String, Value>,
    name: &str,
    value: &Value,
    path: &str,
    errors: &mut Vec<String>,
) {
    let field_path = format!("{path}/{name}");
    // Every object has these fields, so a CRD does not need to declare them.
    if path.is_empty() && ["apiVersion", "kind", "metadata"].contains(&name) {
        return;
    }

    let property = schema
        .get("properties")
        .and_then(|properties| properties.get(name));
    let map_value = schema
        .get("additionalProperties")
        .filter(|additional| additional.is_object());
    match property.or(map_value) {
        Some(schema) => validate_value(schema, value, &field_path, errors),
        None if schema.get("additionalProperties") == Some(&Value::Bool(true)) => {}
        None if schema.get("x-kubernetes-preserve-unknown-fields") == Some(&Value::Bool(true)) => {}
        None => errors.push(format!("{field_path}: pruned")),
    }
}

/// Returns a message if `value` violates the keyword.
fn check_keyword(
    keyword: &str,
    constraint: &Value,
    schema: &Map<String, Value>,
    value: &Value,
) -> Option<String> {
    let number = value.as_f64().unwrap_or_default();
    let length = || u64::try_from(value.as_str().unwrap_or_default().chars().count()).unwrap();
    let is_valid = match keyword {
        "format" => matches_format(constraint.as_str().unwrap(), value),
        _ if SKIPPED_KEYWORDS.contains(&keyword) => true,
        "required" => {
            return find_missing_field(constraint, schema, value)
                .map(|name| format!("`{name}` is missing"));
        }
        "enum" => constraint.as_array().unwrap().contains(value),
        "minimum" => number >= constraint.as_f64().unwrap(),
        "maximum" => number <= constraint.as_f64().unwrap(),
        "minLength" => length() >= constraint.as_u64().unwrap(),
        "maxLength" => length() <= constraint.as_u64().unwrap(),
        "pattern" => matches_pattern(constraint.as_str().unwrap(), value),
        _ => return Some(format!("keyword `{keyword}` is not implemented")),
    };

    if is_valid {
        None
    } else {
        Some(format!("{value} against {keyword} {constraint}"))
    }
}

/// Returns the first required field that is absent and has no default.
fn find_missing_field<'a>(
    required: &'a Value,
    schema: &Map<String, Value>,
    value: &Value,
) -> Option<&'a str> {
    let has_default = |name: &str| schema["properties"][name].get("default").is_some();
    let mut names = required
        .as_array()
        .unwrap()
        .iter()
        .map(|name| name.as_str().unwrap());
    names.find(|name| value.get(name).is_none() && !has_default(name))
}

fn matches_format(format: &str, value: &Value) -> bool {
    match format {
        "int32" => value
            .as_i64()
            .is_some_and(|value| i32::try_from(value).is_ok()),
        _ => true,
    }
}

/// Checks only the pattern of a Kubernetes quantity, such as `1Gi`. Other patterns always pass.
fn matches_pattern(pattern: &str, value: &Value) -> bool {
    let is_quantity_pattern = pattern.contains("[KMGTPE]i");
    match value.as_str() {
        Some(text) if is_quantity_pattern => is_quantity(text),
        _ => true,
    }
}

fn is_quantity(text: &str) -> bool {
    let digits = text.trim_start_matches(['+', '-']);
    let suffix = digits.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let has_valid_suffix = [
        "", "n", "u", "m", "k", "K", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei",
    ]
    .contains(&suffix);
    has_valid_suffix && digits.starts_with(|c: char| c.is_ascii_digit())
}
