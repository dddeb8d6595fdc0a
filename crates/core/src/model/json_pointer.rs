//! Operations on JSON pointers (RFC 6901) that `serde_json` lacks.

use serde_json::{Value, json};

/// Returns the unescaped keys of a pointer: `/spec/backup` gives `spec` and `backup`.
pub(crate) fn keys(pointer: &str) -> impl Iterator<Item = String> {
    pointer.split('/').skip(1).map(unescape)
}

/// Splits a pointer into that of the parent and the unescaped last key.
pub(crate) fn split_last(pointer: &str) -> Option<(&str, String)> {
    let (parent, key) = pointer.rsplit_once('/')?;
    Some((parent, unescape(key)))
}

fn unescape(key: &str) -> String {
    key.replace("~1", "/").replace("~0", "~")
}

/// Returns the value at `pointer`, which is null if it was missing. Missing parents become
/// mappings. Returns `None` if a parent is a scalar, or a list without such an index.
pub fn get_or_create<'a>(document: &'a mut Value, pointer: &str) -> Option<&'a mut Value> {
    keys(pointer).try_fold(document, |parent, key| {
        if parent.is_null() {
            *parent = json!({});
        }

        match parent {
            Value::Object(fields) => Some(fields.entry(key).or_insert(Value::Null)),
            Value::Array(items) => items.get_mut(key.parse::<usize>().ok()?),
            _ => None,
        }
    })
}
