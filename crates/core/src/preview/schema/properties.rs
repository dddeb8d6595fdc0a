//! Property tests: defaulting is idempotent, and semantic equality is an equivalence relation that
//! defaulting preserves.

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Map, Value, json};

use super::tests::with_spec;
use super::{KindSchema, SchemaNode};

/// Returns a schema that uses every feature and nests itself `depth` times.
fn schema(depth: usize) -> Value {
    let quantity = json!({"x-kubernetes-int-or-string": true, "pattern": r"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))$"});
    let mut fields = json!({
        "a": {"type": "string", "default": "x"}, "b": {"type": "string", "nullable": true, "default": ""},
        "c": {"type": "integer"}, "d": quantity, "e": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
    });
    if depth > 0 {
        let inner = schema(depth - 1);
        fields["f"] = json!({"type": "array", "items": inner});
        fields["g"] = json!({"type": "object", "additionalProperties": inner});
        fields["h"] = inner;
        fields["h"]["default"] = json!({});
    }

    json!({"type": "object", "properties": fields, "required": ["a", "c"]})
}

fn test_schema() -> KindSchema {
    with_spec(&schema(2))
}

/// Generates objects with declared and undeclared fields, of both valid and invalid types.
fn values() -> impl Strategy<Value = Value> {
    let scalars = ["1Gi", "1024Mi", "500m", "", "x", "0"]
        .map(Value::from)
        .to_vec();
    let others = vec![
        json!(null),
        json!(0),
        json!(0.5),
        json!(1),
        json!(1.0),
        json!(1_073_741_824),
        json!(false),
        json!({}),
        json!([]),
    ];

    let leaf = select([scalars, others].concat());
    let deeper = |inner: BoxedStrategy<Value>| {
        // The schema declares `a` to `h`, but not `z`.
        let names =
            select(vec!["a", "b", "c", "d", "e", "f", "g", "h", "z"]).prop_map(str::to_owned);
        let object = prop::collection::btree_map(names, inner.clone(), 0..6)
            .prop_map(|map| Value::Object(map.into_iter().collect::<Map<_, _>>()));
        prop_oneof![2 => object, 1 => prop::collection::vec(inner, 0..3).prop_map(Value::from)]
    };

    leaf.boxed()
        .prop_recursive(4, 40, 6, deeper)
        .prop_map(|spec| json!({"kind": "K", "spec": spec}))
}

/// Rewrites `1Gi` as `1024Mi`, and integers as floats.
fn respell(value: &Value) -> Value {
    match value {
        Value::String(text) if text == "1Gi" => json!("1024Mi"),
        Value::Number(number) if number.as_i64().is_some() => json!(number.as_f64()),
        Value::Array(list) => list.iter().map(respell).collect(),
        Value::Object(map) => Value::Object(
            map.iter()
                .map(|(name, value)| (name.clone(), respell(value)))
                .collect(),
        ),
        _ => value.clone(),
    }
}

fn with_defaults(schema: &KindSchema, value: &Value) -> Value {
    let mut value = value.clone();
    schema.apply_defaults(&mut value);
    value
}

proptest! {
    #[test]
    fn defaulting_is_idempotent_and_adds_only_declared_fields(value in values()) {
        let schema = test_schema();
        let filled = with_defaults(&schema, &value);
        prop_assert_eq!(&with_defaults(&schema, &filled), &filled);
        let before = schema.undeclared_fields(&value);
        prop_assert!(schema.undeclared_fields(&filled).iter().all(|path| before.contains(path)));
    }

    #[test]
    fn semantic_equality_is_an_equivalence(first in values(), second in values(), third in values()) {
        let schema = test_schema();
        let same = |first: &Value, other: &Value| schema.root.are_equivalent(first, other);
        prop_assert!(same(&first, &first));
        prop_assert_eq!(same(&first, &second), same(&second, &first));
        if same(&first, &second) && same(&second, &third) {
            prop_assert!(same(&first, &third));
        }
    }

    #[test]
    fn defaulting_preserves_semantic_equality(value in values()) {
        let schema = test_schema();
        let other = equivalent_value(&schema, &value);
        prop_assert!(schema.root.are_equivalent(&value, &other), "{value} {other}");
        let first = with_defaults(&schema, &value);
        let second = with_defaults(&schema, &other);
        prop_assert!(schema.root.are_equivalent(&first, &second), "{first} {second}");
    }
}

/// Returns a value with the same meaning but a different spelling.
fn equivalent_value(schema: &KindSchema, value: &Value) -> Value {
    let mut other = respell(value);
    restore_plain_strings(&mut other, value, Some(&schema.root));
    other
}

/// Undoes `respell` for strings that the schema does not declare as quantities.
fn restore_plain_strings(other: &mut Value, value: &Value, node: Option<&SchemaNode>) {
    match (other, value) {
        (Value::Object(map), Value::Object(original)) => {
            for (name, other) in map {
                restore_plain_strings(
                    other,
                    &original[name],
                    node.and_then(|node| node.child(name)),
                );
            }
        }
        (Value::Array(list), Value::Array(original)) => {
            for (other, original) in list.iter_mut().zip(original) {
                restore_plain_strings(other, original, node.and_then(SchemaNode::item));
            }
        }
        (other @ Value::String(_), _)
            if node.is_none_or(|node| node.shape.value_type != super::ValueType::Quantity) =>
        {
            *other = value.clone();
        }
        _ => {}
    }
}
