//! A serde deserializer that decodes kustomization fields by the rules of Go's `encoding/json`.
//!
//! Field names are case-insensitive, a null field counts as absent, and an unknown field is an
//! error. Values may be secret, so error messages never include them.
//!
//! An error is `invalid` if kustomize fails too, and `unsupported` if kustomize may accept the
//! input.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, Deserializer, Expected, IntoDeserializer, Visitor};
use serde_json::Value;

use super::error::{BuildError, Result, invalid, unsupported};
use super::json::type_name;

/// Decodes a whole document.
pub(super) fn decode<T: DeserializeOwned>(document: &Value) -> Result<T> {
    T::deserialize(GoDecoder {
        value: document,
        field_path: String::new(),
        ignores_unknown_fields: false,
    })
}

/// Like [`decode`], but ignores unknown fields.
pub(super) fn decode_lenient<T: DeserializeOwned>(document: &Value) -> Result<T> {
    decode_field_lenient(document, "")
}

/// Like [`decode_lenient`], for a value that error messages call `field_path`.
pub(super) fn decode_field_lenient<T: DeserializeOwned>(
    value: &Value,
    field_path: &str,
) -> Result<T> {
    T::deserialize(GoDecoder {
        value,
        field_path: field_path.to_owned(),
        ignores_unknown_fields: true,
    })
}

struct GoDecoder<'a> {
    value: &'a Value,
    /// The path of `value` for error messages. It is empty for a whole document.
    field_path: String,
    ignores_unknown_fields: bool,
}

impl<'de> GoDecoder<'de> {
    fn child(&self, name: &str, value: &'de Value) -> Self {
        let field_path = if self.field_path.is_empty() {
            name.to_owned()
        } else {
            format!("{}.{name}", self.field_path)
        };
        Self {
            value,
            field_path,
            ignores_unknown_fields: self.ignores_unknown_fields,
        }
    }

    fn type_error(&self, expected: &str) -> BuildError {
        let message = format!(
            "`{}` must be {expected}, not {}",
            self.field_path,
            type_name(self.value)
        );

        // Go also accepts null inside a list or a map of strings, so kustomize would not fail here.
        if self.value.is_null() {
            unsupported(message)
        } else {
            invalid(message)
        }
    }

    /// Returns the entries of a map. Null counts as an empty map.
    fn entries(&self) -> Result<Vec<(&'de str, &'de Value)>> {
        match self.value {
            Value::Null => Ok(Vec::new()),
            Value::Object(entries) => Ok(entries
                .iter()
                .map(|(key, value)| (key.as_str(), value))
                .collect()),
            _ => Err(self.type_error("a map")),
        }
    }

    /// Returns the error for an unknown field. Go folds case by Unicode rules, so it might match a
    /// non-ASCII key to a field. Such a key is therefore reported as unsupported instead of
    /// invalid.
    fn unknown_field_error(&self, key: &str) -> BuildError {
        let field_path = if self.field_path.is_empty() {
            String::new()
        } else {
            format!(" in `{}`", self.field_path)
        };
        let message = format!("unknown field `{key}`{field_path}");

        if key.is_ascii() {
            invalid(message)
        } else {
            unsupported(message)
        }
    }
}

impl<'de> IntoDeserializer<'de, BuildError> for GoDecoder<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for GoDecoder<'de> {
    type Error = BuildError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let expected = (&visitor as &dyn Expected).to_string();
        self.value
            .deserialize_any(visitor)
            .map_err(|_| self.type_error(&expected))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.value.is_null() {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let Value::Array(items) = self.value else {
            return Err(self.type_error("a list"));
        };
        let item = |value| Self {
            value,
            field_path: self.field_path.clone(),
            ignores_unknown_fields: self.ignores_unknown_fields,
        };
        visitor.visit_seq(SeqDeserializer::new(items.iter().map(item)))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let entries = self.entries()?;
        visitor.visit_map(MapDeserializer::new(
            entries
                .iter()
                .map(|(key, value)| (*key, self.child(key, value))),
        ))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        field_names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let mut fields: Vec<(&str, Self)> = Vec::new();
        for (key, value) in self.entries()? {
            let exact = field_names.iter().find(|name| **name == key);
            let name = exact.or_else(|| {
                field_names
                    .iter()
                    .find(|name| name.eq_ignore_ascii_case(key))
            });

            let Some(name) = name else {
                if self.ignores_unknown_fields && key.is_ascii() {
                    continue;
                }
                return Err(self.unknown_field_error(key));
            };

            if fields.iter().any(|(seen, _)| seen == name) {
                return Err(unsupported(format!("two spellings of `{name}`")));
            }

            fields.push((name, self.child(name, value)));
        }

        // Null fields are dropped last, so that the checks above apply to them too.
        fields.retain(|(_, field)| !field.value.is_null());
        visitor.visit_map(MapDeserializer::new(fields.into_iter()))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct newtype_struct
        tuple tuple_struct enum identifier ignored_any
    }
}
