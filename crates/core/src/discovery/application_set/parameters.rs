//! The parameters of a template, and the text that Argo CD makes of their values.

use serde_json::{Map, Value};

use crate::model::json_fields::strings;

/// The longest name of a Kubernetes object.
const MAX_NAME_LENGTH: usize = 253;

/// Parameters by name. They are nested for Go templates, and have dotted names otherwise.
pub(super) type Parameters = Map<String, Value>;

/// The template language of a set.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    /// The default, which only replaces names such as `{{path.basename}}`.
    FastTemplate,
    Go {
        /// Whether a missing parameter prints `<no value>`. `goTemplateOptions` can change that.
        prints_missing: bool,
    },
}

impl Syntax {
    /// Returns the syntax that the `spec` of an `ApplicationSet` selects.
    pub(super) fn from_spec(spec: &Value) -> Self {
        if spec["goTemplate"] != true {
            return Self::FastTemplate;
        }

        let missing_key = strings(&spec["goTemplateOptions"])
            .filter_map(|option| option.strip_prefix("missingkey="))
            .last();
        Self::Go {
            prints_missing: matches!(missing_key, None | Some("default" | "invalid")),
        }
    }

    /// Converts nested parameters to the form that this syntax uses.
    pub(super) fn arrange(self, nested: Parameters) -> Parameters {
        match self {
            Self::FastTemplate => flatten(&nested),
            Self::Go { .. } => nested,
        }
    }
}

/// Converts nested mappings and lists to strings with dotted names, such as `ports.0.name`.
pub(super) fn flatten(nested: &Parameters) -> Parameters {
    let mut flat = Parameters::new();
    for (name, value) in nested {
        add_leaves(name.clone(), value, &mut flat);
    }
    flat
}

fn add_leaves(name: String, value: &Value, flat: &mut Parameters) {
    match value {
        Value::Object(fields) => {
            for (key, field) in fields {
                add_leaves(format!("{name}.{key}"), field, flat);
            }
        }
        Value::Array(list) => {
            for (index, item) in list.iter().enumerate() {
                add_leaves(format!("{name}.{index}"), item, flat);
            }
        }
        leaf => {
            flat.insert(name, format_value(leaf).into());
        }
    }
}

/// Formats a value as Go's `%v` does.
pub(super) fn format_value(value: &Value) -> String {
    match value {
        Value::Null => "<nil>".to_owned(),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => format_number(number.as_f64().unwrap_or_default()),
        Value::String(text) => text.clone(),
        Value::Array(list) => {
            let items: Vec<String> = list.iter().map(format_value).collect();
            format!("[{}]", items.join(" "))
        }
        Value::Object(fields) => {
            let entries: Vec<String> = fields
                .iter()
                .map(|(key, field)| format!("{key}:{}", format_value(field)))
                .collect();
            format!("map[{}]", entries.join(" "))
        }
    }
}

/// Argo CD reads every number as a float, so that a million becomes `1e+06`.
fn format_number(number: f64) -> String {
    if number == 0.0 || (1e-4..1e6).contains(&number.abs()) {
        return number.to_string();
    }

    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e').unwrap_or_default();
    match exponent.strip_prefix('-') {
        Some(digits) => format!("{mantissa}e-{digits:0>2}"),
        None => format!("{mantissa}e+{exponent:0>2}"),
    }
}

/// Converts text to a valid object name, as in the parameter `nameNormalized`.
pub(super) fn normalize_name(name: &str) -> String {
    let valid: String = name
        .chars()
        .map(|character| match character {
            'a'..='z' | 'A'..='Z' | '0'..='9' | '.' => character.to_ascii_lowercase(),
            _ => '-',
        })
        .take(MAX_NAME_LENGTH)
        .collect();
    valid.trim_matches(['-', '.']).to_owned()
}

/// Returns whether any string in a value has a template expression.
pub(super) fn has_expression(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains("{{"),
        Value::Array(list) => list.iter().any(has_expression),
        Value::Object(fields) => fields
            .iter()
            .any(|(key, field)| key.contains("{{") || has_expression(field)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn formats_values_as_go_does() {
        for (value, expected) in [
            (json!(0), "0"),
            (json!(999_999), "999999"),
            (json!(1_000_000), "1e+06"),
            (json!(123_456_789_012_u64), "1.23456789012e+11"),
            (json!(-1.5), "-1.5"),
            (json!(0.000_01), "1e-05"),
            (json!(["a", true, null]), "[a true <nil>]"),
            (json!({"a": 1, "b": "x"}), "map[a:1 b:x]"),
        ] {
            assert_eq!(format_value(&value), expected);
        }
    }

    #[test]
    fn normalizes_names() {
        assert_eq!(normalize_name("_My App.v2-"), "my-app.v2");
        assert_eq!(normalize_name(&"a".repeat(300)).len(), MAX_NAME_LENGTH);
    }
}
