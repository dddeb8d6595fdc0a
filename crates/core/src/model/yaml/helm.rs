//! Builds values from YAML as Helm does. Its parser follows YAML 1.1, and applies the entries of a
//! mapping in order, so a repeated key or a merge key overrides the entries above it.
//!
//! Unlike Helm, this module reads `010` and `1_000` as text.

use std::fmt;

use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, IgnoredAny, MapAccess, SeqAccess,
    VariantAccess as _, Visitor,
};
use serde_json::{Map, Value};

const MERGE_KEY: &str = "<<";

/// Reads one node of the YAML text `source`.
#[derive(Clone, Copy)]
pub(super) struct ValueReader<'de> {
    source: &'de str,
}

impl<'de> ValueReader<'de> {
    pub(super) fn new(source: &'de str) -> Self {
        Self { source }
    }

    /// Returns whether a quote or a tag marks `scalar`, a slice of the source, as a string.
    /// `serde_yaml` does not report the style of a scalar.
    fn is_explicit_string(self, scalar: &'de str) -> bool {
        let offset = scalar
            .as_ptr()
            .addr()
            .checked_sub(self.source.as_ptr().addr());
        let before = offset.and_then(|offset| self.source.get(..offset));
        before.is_none_or(|text| text.ends_with(['"', '\'']) || text.trim_end().ends_with("!!str"))
    }
}

impl<'de> DeserializeSeed<'de> for ValueReader<'de> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ValueReader<'de> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a Helm value")
    }

    fn visit_none<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<Value, E> {
        Ok(flag.into())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Value, E> {
        Ok(number.into())
    }

    // A number this long may be a password, which redaction finds only by its exact digits.
    fn visit_i128<E: Error>(self, number: i128) -> Result<Value, E> {
        Ok(number.to_string().into())
    }

    fn visit_u128<E: Error>(self, number: u128) -> Result<Value, E> {
        Ok(number.to_string().into())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<Value, E> {
        Ok(match text {
            _ if self.is_explicit_string(text) => text.into(),
            "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" => true.into(),
            "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" => false.into(),
            _ => text.into(),
        })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(self)? {
            items.push(item);
        }
        Ok(items.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut mapping: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = mapping.next_key::<String>()? {
            let value = mapping.next_value_seed(self)?;
            if key == MERGE_KEY {
                merge(&mut fields, value)?;
            } else {
                fields.insert(key, value);
            }
        }
        Ok(fields.into())
    }

    /// Ignores an unknown tag.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<Value, A::Error> {
        let (IgnoredAny, content) = tagged.variant()?;
        content.newtype_variant_seed(self)
    }
}

/// Applies the value of a merge key. In a list, the first mapping has the highest precedence.
fn merge<E: Error>(fields: &mut Map<String, Value>, value: Value) -> Result<(), E> {
    let sources = match value {
        Value::Array(items) => items,
        single => vec![single],
    };

    for source in sources.into_iter().rev() {
        let Value::Object(merged) = source else {
            return Err(E::custom("`<<` needs a mapping or a list of mappings"));
        };
        fields.extend(merged);
    }
    Ok(())
}
