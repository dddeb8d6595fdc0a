//! The name suffix of generated objects: a hash over their content, so that a new content is a new name.
//!
//! Runs once, at the root, before name references follow. What is hashed, and how it is written for that, is kustomize's.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::collection::Collection;
use super::error::{Result, unsupported};
use super::json::{self, Writing};
use super::node::{Node, Tag};
use super::number;
use super::object::{ENABLED, NEEDS_HASH, Object};

/// Letters of a hash that stay in a name.
const LENGTH: usize = 10;

/// Hexadecimal digits, those replaced that could make words or look like numbers.
const LETTERS: &[u8; 16] = b"gh2k456789mbcdtf";

/// Adds the suffix to every object that asks for one.
pub(super) fn add_suffixes(collection: &mut Collection) -> Result<()> {
    for object in &mut collection.objects {
        if object.annotation(NEEDS_HASH) == Some(ENABLED) {
            let name = format!("{}-{}", object.name(), suffix(object)?);
            object.store_previous_id()?;
            object.set_name(&name)?;
        }
    }
    Ok(())
}

fn suffix(object: &Object) -> Result<String> {
    let (fields, optional): (&[&str], _) = match object.kind() {
        "ConfigMap" => (&["data"], "binaryData"),
        "Secret" => (&["data", "type"], "stringData"),
        other => return Err(unsupported(format!("a hash suffix for kind `{other}`"))),
    };
    // kustomize means to hash the name as well, but looks for it in a field called `metadata/name`.
    let mut content = json!({"kind": object.kind(), "name": field(object.node.get("metadata/name"))?});
    for name in fields {
        content[name] = field(object.node.get(name))?;
    }
    if let extra @ Value::Object(_) = field(object.node.get(optional))? {
        content[optional] = extra;
    }
    let digest = Sha256::digest(json::escaped(&content.to_string()));
    let halves = digest.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    Ok(halves.take(LENGTH).map(|half| char::from(LETTERS[usize::from(half)])).collect())
}

/// What is hashed of a field: the text of a scalar, the data of a map, "" for nothing.
fn field(node: Option<&Node>) -> Result<Value> {
    match node {
        None => Ok("".into()),
        Some(Node::Scalar(scalar)) if scalar.tag == Tag::Null => Ok("".into()),
        Some(Node::Scalar(scalar)) => Ok((*scalar.value).into()),
        Some(Node::List(_)) => Err(unsupported("a hash suffix for an object whose data is a list")),
        Some(node) => {
            let mut data = json::of_node(node, Writing::Block)?;
            for value in data.as_object_mut().into_iter().flat_map(serde_json::Map::values_mut) {
                // Every number has been a float.
                if let Some(number) = value.as_f64() {
                    *value = number::of_float(number).into();
                }
                if value.is_f64() {
                    return Err(unsupported("a hash suffix for data with a number that is not whole"));
                }
            }
            Ok(data)
        }
    }
}
