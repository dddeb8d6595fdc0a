//! Helm's rules for merging values.

use serde_json::{Map, Value, json};

use crate::model::json_merge::merge_values;

/// Merges layers of values, lowest precedence first. Mappings merge key by key. Any other value,
/// including a list and null, replaces the one below it.
pub(crate) fn merge_layers<'a>(layers: impl IntoIterator<Item = &'a Value>) -> Value {
    let mut merged = json!({});
    for layer in layers.into_iter().filter(|layer| layer.is_object()) {
        merge_values(&mut merged, layer);
    }
    merged
}

/// Merges the layers that a user gives Helm, and then lays them over the `values.yaml` of an umbrella
/// chart. So a mapping that one layer removes and a later one sets again keeps the umbrella's keys.
pub fn merge_release<'a>(umbrella: &Value, layers: impl IntoIterator<Item = &'a Value>) -> Value {
    merge_layers([umbrella, &merge_layers(layers)])
}

/// Fills in a chart's defaults. A null removes a default, and stays where there is none.
pub fn apply_defaults(values: &mut Value, defaults: &Value) {
    let (Value::Object(values), Value::Object(defaults)) = (values, defaults) else {
        return;
    };

    for (key, default) in defaults {
        match values.get_mut(key) {
            None => {
                values.insert(key.clone(), default.clone());
            }
            Some(Value::Null) => {
                values.remove(key);
            }
            Some(value) => apply_defaults(value, default),
        }
    }
}

/// Returns the layer that `--set NAME=TEXT` adds, or `--set-string` if `is_string` is true.
///
/// Returns `None` for a list index, an escape or a list of values, which leeward does not evaluate.
pub fn parameter_layer(name: &str, text: &str, is_string: bool) -> Option<Value> {
    if name.contains(['[', '\\']) || text.starts_with('{') {
        return None;
    }

    let value = if is_string {
        Value::from(text)
    } else {
        parse_parameter(text)
    };
    let nest = |value, key: &str| Value::Object(Map::from_iter([(key.to_owned(), value)]));
    Some(name.rsplit('.').fold(value, nest))
}

/// `--set` reads booleans, null and integers without a leading zero. All else is a string.
fn parse_parameter(text: &str) -> Value {
    match text.to_ascii_lowercase().as_str() {
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        "null" => Value::Null,
        "0" => Value::from(0),
        _ if text.starts_with('0') => Value::from(text),
        _ => text
            .parse::<i64>()
            .map_or_else(|_| text.into(), Value::from),
    }
}

/// Returns whether `{{ if VALUE }}` takes its branch in a template. The string `"false"` does.
pub(crate) fn is_truthy(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(flag) => *flag,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    }
}
