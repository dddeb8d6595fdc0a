//! Writes one string as the YAML in which Flux substitutes, and reads the result.
//!
//! Flux writes the whole object, with quotes only where a string needs them. The value of a variable
//! has no line break, so its effect stays within the string's own entry.

use leeward_kustomize::{read_manifest, write_manifest};
use serde_json::{Map, Value, json};

/// The key of the document that holds the string.
const FIELD: &str = "field";

/// The place of a string in its object. It decides what the result may be: `a: b` is a mapping in a
/// list, but an error after a key.
#[derive(Debug, Clone, Copy)]
pub(super) enum Position {
    Key,
    Value,
    ListItem,
}

impl Position {
    /// Returns a document with `text` in this position, or `None` if the builder cannot write it.
    pub(super) fn write(self, text: &str) -> Option<String> {
        let field = match self {
            Self::Key => json!({text: null}),
            Self::Value => json!(text),
            Self::ListItem => json!([text]),
        };
        write_manifest(&json!({FIELD: field})).ok()
    }

    /// Returns what is in this position of a document, or `None` if the document is not valid.
    pub(super) fn read(self, document: &str) -> Option<Value> {
        let mut documents = read_manifest("", document.as_bytes()).ok()?;
        let field = documents.first_mut()?.get_mut(FIELD)?;

        match self {
            Self::Key => field
                .as_object()
                .map(Map::keys)?
                .next()
                .cloned()
                .map(Value::String),
            Self::Value => Some(field.take()),
            Self::ListItem => field.get_mut(0).map(Value::take),
        }
    }
}
