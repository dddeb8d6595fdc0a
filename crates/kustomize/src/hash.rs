//! Appends a hash of the content to the names of generated objects, using the same algorithm as
//! kustomize.
//!
//! This runs once for the top-level kustomization, before name references are updated.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::collection::ObjectCollection;
use super::error::{Result, unsupported};
use super::json::{self, RoundTrip};
use super::node::{Node, Tag};
use super::number;
use super::object::{ENABLED, NEEDS_HASH, Object};

const SUFFIX_LENGTH: usize = 10;

/// Hexadecimal digits with `0`, `1`, `3`, `a` and `e` replaced, so that a suffix is unlikely to
/// spell a word.
const ALPHABET: &[u8; 16] = b"gh2k456789mbcdtf";

/// Adds the suffix to every object that its generator marked for one.
pub(super) fn add_suffixes(collection: &mut ObjectCollection) -> Result<()> {
    for object in collection.objects_mut() {
        if object.annotation(NEEDS_HASH) == Some(ENABLED) {
            let name = format!("{}-{}", object.name(), compute_suffix(object)?);
            object.store_previous_id()?;
            object.set_name(&name)?;
        }
    }
    Ok(())
}

fn compute_suffix(object: &Object) -> Result<String> {
    let (always_hashed, hashed_if_map): (&[&str], _) = match object.kind() {
        "ConfigMap" => (&["data"], "binaryData"),
        "Secret" => (&["data", "type"], "stringData"),
        other => return Err(unsupported(format!("a hash suffix for kind `{other}`"))),
    };

    // kustomize means to hash the name as well, but looks for it in a field called `metadata/name`.
    // That literal key normally does not exist, so the hashed name is the empty string.
    let mut content =
        json!({"kind": object.kind(), "name": hashed_value(object.node.get("metadata/name"))?});
    for name in always_hashed {
        content[name] = hashed_value(object.node.get(name))?;
    }
    if let extra @ Value::Object(_) = hashed_value(object.node.get(hashed_if_map))? {
        content[hashed_if_map] = extra;
    }

    let digest = Sha256::digest(json::escape_like_go(&content.to_string()));
    let nibbles = digest.iter().flat_map(|byte| [byte >> 4, byte & 0x0F]);
    Ok(nibbles
        .take(SUFFIX_LENGTH)
        .map(|nibble| char::from(ALPHABET[usize::from(nibble)]))
        .collect())
}

/// Returns the value that is hashed for a field. A missing or null field counts as an empty string.
fn hashed_value(node: Option<&Node>) -> Result<Value> {
    match node {
        None => Ok("".into()),
        Some(Node::Scalar(scalar)) if scalar.tag == Tag::Null => Ok("".into()),
        Some(Node::Scalar(scalar)) => Ok((*scalar.value).into()),
        Some(Node::List(_)) => Err(unsupported(
            "a hash suffix for an object whose data is a list",
        )),
        Some(node) => {
            let mut data = json::from_node(node, RoundTrip::Block)?;
            for value in data
                .as_object_mut()
                .into_iter()
                .flat_map(serde_json::Map::values_mut)
            {
                // Go decodes every JSON number as a float, and writes a whole one back as an
                // integer. `from_float` does the same, so a value that is still a float is not a
                // plain integer.
                if let Some(number) = value.as_f64() {
                    *value = number::from_float(number).into();
                }
                if value.is_f64() {
                    return Err(unsupported(
                        "a hash suffix for data with a number that is not whole",
                    ));
                }
            }

            Ok(data)
        }
    }
}
