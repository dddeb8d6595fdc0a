//! Reads a manifest file without a kustomization, as kubectl and Argo CD do, and writes one.

use serde_json::Value;

use super::budget::NodeBudget;
use super::error::BuildError;
use super::options::Limits;
use super::parse::DuplicateKeys;
use super::{documents, emit, json};

/// Returns the non-empty documents of the file at `path`, with lists replaced by their items.
///
/// Scalars follow YAML 1.1, so an unquoted `yes` is a boolean. In a kustomize build it is a string.
///
/// # Errors
///
/// Fails if the file is not valid YAML or JSON, or exceeds a limit.
pub fn read_manifest(path: &str, bytes: &[u8]) -> Result<Vec<Value>, BuildError> {
    read_documents(bytes).map_err(|error| error.in_file(path))
}

/// Returns the YAML of an object, as a build prints it.
///
/// # Errors
///
/// Fails if the object has a key or a character that the builder does not support.
pub fn write_manifest(object: &Value) -> Result<String, BuildError> {
    emit::emit_document(&json::to_node(object))
}

fn read_documents(bytes: &[u8]) -> Result<Vec<Value>, BuildError> {
    let limits = Limits::default();
    let budget = NodeBudget::new(&limits);
    let text = documents::decode_text(bytes)?;

    let mut objects = Vec::new();
    for document in documents::split(&text)? {
        let value = json::read(document.as_bytes(), DuplicateKeys::Allow, &budget)?;
        flatten_lists(value, &mut objects);
    }
    Ok(objects)
}

fn flatten_lists(mut value: Value, objects: &mut Vec<Value>) {
    if value.is_null() || value.as_object().is_some_and(serde_json::Map::is_empty) {
        return;
    }

    let is_list = value["kind"]
        .as_str()
        .is_some_and(|kind| kind.ends_with("List"));
    if !is_list {
        objects.push(value);
        return;
    }

    match value.get_mut("items") {
        Some(Value::Array(items)) => {
            for item in items.drain(..) {
                flatten_lists(item, objects);
            }
        }
        Some(Value::Null) => {}
        _ => objects.push(value),
    }
}
