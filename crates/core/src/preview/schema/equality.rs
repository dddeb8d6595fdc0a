//! Semantic equality of values under a schema.
//!
//! Both values are normalized and then compared, which makes this an equivalence relation.

use serde_json::{Map, Value};

use super::node::{SchemaNode, ValueType};
use crate::model::quantity;

impl SchemaNode {
    /// Returns whether two values mean the same to the API server.
    ///
    /// Quantities are compared numerically (`1Gi` equals `1024Mi`), `1` equals `1.0`, and a null
    /// field equals a missing one unless it is nullable. List order matters, even in sets. Except
    /// in a quantity, `"80"` differs from `80`.
    pub fn are_equivalent(&self, first: &Value, second: &Value) -> bool {
        first == second || normalize(first, Some(self)) == normalize(second, Some(self))
    }

    fn counts_as_missing(&self, value: &Value) -> bool {
        value.is_null() && !self.nullable
    }
}

/// Returns the normal form of a value. `node` is `None` for an undeclared field.
fn normalize(value: &Value, node: Option<&SchemaNode>) -> Value {
    let value_type = node.map_or(ValueType::Any, |node| node.shape.value_type);
    match value {
        Value::String(text) if value_type == ValueType::Quantity => normalize_quantity(text),
        Value::Number(number) if value_type == ValueType::Quantity => {
            normalize_quantity(&number.to_string())
        }
        Value::Number(number) => as_integer(number).map_or_else(|| value.clone(), Value::from),
        Value::Array(list) => list
            .iter()
            .map(|value| normalize(value, node.and_then(SchemaNode::item)))
            .collect(),
        Value::Object(map) => Value::Object(normalize_map(map, node)),
        _ => value.clone(),
    }
}

/// Normalizes each field, and drops those that count as missing.
fn normalize_map(map: &Map<String, Value>, node: Option<&SchemaNode>) -> Map<String, Value> {
    let counts_as_missing = |field: Option<&SchemaNode>, value: &Value| match field {
        Some(field) => field.counts_as_missing(value),
        None => value.is_null(),
    };
    let normalize_field = |(name, value): (&String, &Value)| {
        let field = node.and_then(|node| node.child(name));
        let value = normalize(value, field);
        (!counts_as_missing(field, &value)).then(|| (name.clone(), value))
    };
    map.iter().filter_map(normalize_field).collect()
}

/// Converts a quantity to nano units. An invalid quantity is returned unchanged.
fn normalize_quantity(text: &str) -> Value {
    quantity::parse_nanos(text).map_or_else(|| text.into(), |nanos| format!("{nanos}n").into())
}

/// Returns a number such as `1` or `1.0` as an integer. Floats are exact only up to about 9e15.
fn as_integer(number: &serde_json::Number) -> Option<i64> {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the value has no fraction and lies inside 2^53"
    )]
    let from_float =
        |float: f64| (float.fract() == 0.0 && float.abs() < 9e15).then_some(float as i64);
    if number.is_f64() {
        number.as_f64().and_then(from_float)
    } else {
        number.as_i64()
    }
}
