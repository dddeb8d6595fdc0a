//! What happens to a generated object if one of its name is there already, or is not.
//!
//! Values may be secret: no message here holds one.

use std::sync::Arc;

use super::collection::Collection;
use super::error::{Result, invalid};
use super::generator::base64_lines;
use super::node::{Node, Scalar};
use super::object::{NEEDS_HASH, Object, Texts, text_map};
use super::version::{Version, Versions};

/// Takes the object into the collection, as `behavior` says: `create`, `merge` or `replace`.
pub(super) fn absorb(
    behavior: &str,
    collection: &mut Collection,
    mut object: Object,
    limit: usize,
    versions: &Versions,
) -> Result<()> {
    let id = object.id();
    let is_created = behavior == "create";
    match collection.with_any_id(&id).as_slice() {
        [] if is_created => collection.append(vec![object], limit),
        [] => Err(invalid(format!("`{id}` is not there, so nothing can be merged or replaced"))),
        [_] if is_created => Err(invalid(format!("`{id}` is there: `behavior` must be merge or replace"))),
        [at] => {
            let old = &mut collection.objects[*at];
            take_metadata(&mut object, old)?;
            if behavior == "merge" {
                let mut data = texts(old, "data");
                let plain = if object.kind() == "Secret" { texts(old, "stringData") } else { Texts::default() };
                if !plain.is_empty() && versions.has(Version::V5_8_3, "`stringData` of a Secret that is merged") {
                    data.extend(plain.into_iter().map(|(key, text)| (key, base64_lines(text.as_bytes()).into())));
                }
                merge_data(&mut object, data, "data");
                merge_data(&mut object, texts(old, "binaryData"), "binaryData");
            }
            if !object.id().equals(&old.id()) {
                return Err(invalid(format!("`{id}` has become another kind")));
            }
            object.variables = std::mem::take(&mut old.variables);
            *old = object;
            Ok(())
        }
        _ => Err(invalid(format!("several objects may be meant by `{id}`"))),
    }
}

/// Gives an object the metadata of the one it takes the place of; its own labels and annotations win, the notes do not.
fn take_metadata(object: &mut Object, old: &Object) -> Result<()> {
    let mut labels = old.texts("labels");
    labels.extend(object.texts("labels"));
    object.set_texts("labels", &labels)?;
    let own = object.texts("annotations");
    let mut merged = old.texts("annotations");
    merged.retain(|key, _| &**key != NEEDS_HASH || own.contains_key(key));
    merged.extend(own.into_iter().filter(|(key, _)| !Object::is_build_note(key)));
    object.set_texts("annotations", &merged)?;
    object.set_name(old.name())?;
    object.set_namespace(old.namespace())
}

/// Returns a map of texts.
fn texts(object: &Object, field: &str) -> Texts {
    let map = object.node.get(field).and_then(Node::as_map);
    let entry = |(key, value): &(Scalar, Node)| {
        (Arc::clone(&key.value), Arc::from(if value.is_null() { "" } else { value.text() }))
    };
    map.map(|map| map.entries.iter().map(entry).collect()).unwrap_or_default()
}

/// Merges the texts of the old object under those of the new one.
fn merge_data(object: &mut Object, mut merged: Texts, field: &str) {
    merged.extend(texts(object, field));
    if let Some(map) = object.node.as_map_mut() {
        map.remove(field);
        if !merged.is_empty() {
            map.push(field, text_map(&merged));
        }
    }
}
