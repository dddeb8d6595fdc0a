//! The data of a kustomization file as typed values, as strict as Go's JSON decoder.
//!
//! Field names match whatever their case, null is nothing, an unknown field is an error. No message holds a value: values
//! may be secret.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, Deserializer, Expected, IntoDeserializer, Visitor};
use serde_json::Value;

use super::error::{BuildError, Result, invalid, unsupported};
use super::json::kind_word;

/// Reads a value; `place` is its path, for messages.
pub(super) fn decode<T: DeserializeOwned>(value: &Value, place: &str) -> Result<T> {
    T::deserialize(Decoder { value, place: place.to_owned(), is_lenient: false })
}

/// Reads a value of a file in which kustomize ignores unknown fields.
pub(super) fn decode_lenient<T: DeserializeOwned>(value: &Value, place: &str) -> Result<T> {
    T::deserialize(Decoder { value, place: place.to_owned(), is_lenient: true })
}

struct Decoder<'a> {
    value: &'a Value,
    place: String,
    is_lenient: bool,
}

impl<'de> Decoder<'de> {
    fn child(&self, name: &str, value: &'de Value) -> Self {
        let place = if self.place.is_empty() { name.to_owned() } else { format!("{}.{name}", self.place) };
        Self { value, place, is_lenient: self.is_lenient }
    }

    fn wrong(&self, expected: &str) -> BuildError {
        let fact = format!("`{}` must be {expected}, not {}", self.place, kind_word(self.value));
        // Go reads null as nothing, in a list or a map of texts too.
        if self.value.is_null() { unsupported(fact) } else { invalid(fact) }
    }

    /// The entries of a map, without those that are null.
    fn entries(&self) -> Result<Vec<(&'de str, &'de Value)>> {
        match self.value {
            Value::Null => Ok(Vec::new()),
            Value::Object(entries) => Ok(entries.iter().map(|(key, value)| (key.as_str(), value)).collect()),
            _ => Err(self.wrong("a map")),
        }
    }

    /// The error for a field nobody knows; odd letters may still match in Go.
    fn unknown(&self, key: &str) -> BuildError {
        let place = if self.place.is_empty() { String::new() } else { format!(" in `{}`", self.place) };
        let fact = format!("unknown field `{key}`{place}");
        if key.is_ascii() { invalid(fact) } else { unsupported(fact) }
    }
}

impl<'de> IntoDeserializer<'de, BuildError> for Decoder<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Decoder<'de> {
    type Error = BuildError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let expected = (&visitor as &dyn Expected).to_string();
        self.value.deserialize_any(visitor).map_err(|_| self.wrong(&expected))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let Value::Array(items) = self.value else { return Err(self.wrong("a list")) };
        let item = |value| Self { value, place: self.place.clone(), is_lenient: self.is_lenient };
        visitor.visit_seq(SeqDeserializer::new(items.iter().map(item)))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let entries = self.entries()?;
        visitor.visit_map(MapDeserializer::new(entries.iter().map(|(key, value)| (*key, self.child(key, value)))))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let mut fields: Vec<(&str, Self)> = Vec::new();
        for (key, value) in self.entries()? {
            let exact = known.iter().find(|name| **name == key);
            let name = exact.or_else(|| known.iter().find(|name| name.eq_ignore_ascii_case(key)));
            let Some(name) = name else {
                if self.is_lenient && key.is_ascii() {
                    continue;
                }
                return Err(self.unknown(key));
            };
            if fields.iter().any(|(seen, _)| seen == name) {
                return Err(unsupported(format!("two spellings of `{name}`")));
            }
            fields.push((name, self.child(name, value)));
        }
        fields.retain(|(_, field)| !field.value.is_null());
        visitor.visit_map(MapDeserializer::new(fields.into_iter()))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct newtype_struct
        tuple tuple_struct enum identifier ignored_any
    }
}
