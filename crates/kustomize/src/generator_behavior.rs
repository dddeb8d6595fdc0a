//! Applies the `behavior` of a generator: adds the generated object, or merges with or replaces an
//! existing one.
//!
//! Generated values may be secret, so error messages never include them.

use std::sync::Arc;

use super::collection::ObjectCollection;
use super::error::{Result, invalid};
use super::generator_data::base64_lines;
use super::node::{Node, Scalar};
use super::object::{NEEDS_HASH, Object, StringMap, string_map_node};
use super::version::{Version, VersionTracker};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Behavior {
    Create,
    Merge,
    Replace,
}

impl Behavior {
    /// Like kustomize, this treats an unknown value as `create`.
    pub(super) fn parse(text: &str) -> Self {
        match text {
            "merge" => Self::Merge,
            "replace" => Self::Replace,
            _ => Self::Create,
        }
    }

    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Merge => "merge",
            Self::Replace => "replace",
        }
    }
}

/// Adds a generated object to the collection, which may hold at most `max_objects`.
pub(super) fn add_generated(
    behavior: Behavior,
    collection: &mut ObjectCollection,
    mut object: Object,
    max_objects: usize,
    versions: &VersionTracker,
) -> Result<()> {
    let id = object.id();
    let must_be_new = behavior == Behavior::Create;
    match collection.find_all_by_id(&id).as_slice() {
        [] if must_be_new => collection.append(vec![object], max_objects),
        [] => Err(invalid(format!(
            "`{id}` is not there, so nothing can be merged or replaced"
        ))),
        [_] if must_be_new => Err(invalid(format!(
            "`{id}` is there: `behavior` must be merge or replace"
        ))),
        [index] => collection.edit(*index, |old| {
            inherit_metadata(&mut object, old)?;
            if behavior == Behavior::Merge {
                inherit_data(&mut object, old, versions);
            }

            if !object.id().equals(&old.id()) {
                return Err(invalid(format!("`{id}` has become another kind")));
            }

            // Entries of `vars` that referred to the old object now refer to the new one.
            object.variables = std::mem::take(&mut old.variables);
            *old = object;
            Ok(())
        }),
        _ => Err(invalid(format!("several objects may be meant by `{id}`"))),
    }
}

/// Copies the metadata of `old` to its replacement. The new labels and annotations win, except for
/// build annotations, in which kustomize keeps internal state such as previous names.
fn inherit_metadata(object: &mut Object, old: &Object) -> Result<()> {
    let mut labels = old.metadata_map("labels");
    labels.extend(object.metadata_map("labels"));
    object.set_metadata_map("labels", &labels)?;

    let new_annotations = object.metadata_map("annotations");
    let mut merged = old.metadata_map("annotations");
    // The name gets a hash suffix only if both the old and the new object ask for one.
    if !new_annotations.contains_key(NEEDS_HASH) {
        merged.remove(NEEDS_HASH);
    }
    merged.extend(
        new_annotations
            .into_iter()
            .filter(|(key, _)| !Object::is_build_annotation(key)),
    );
    object.set_metadata_map("annotations", &merged)?;

    object.set_name(old.name())?;
    object.set_namespace(old.namespace())
}

/// Copies the data of `old` to its replacement. The new entries win.
fn inherit_data(object: &mut Object, old: &Object, versions: &VersionTracker) {
    let mut old_data = read_data(old, "data");
    let old_string_data = read_data(old, "stringData");
    if object.kind() == "Secret" && !old_string_data.is_empty() {
        // Newer versions move the old Secret's `stringData` into `data`. Older ones drop it.
        let version = versions.record_use("`stringData` of a Secret that is merged");
        if version.is_at_least(Version::V5_8_3) {
            old_data.extend(
                old_string_data
                    .into_iter()
                    .map(|(key, text)| (key, base64_lines(text.as_bytes()).into())),
            );
        }
    }

    merge_data(object, old_data, "data");
    merge_data(object, read_data(old, "binaryData"), "binaryData");
}

/// Returns a top-level map such as `data`. Null values become empty strings.
fn read_data(object: &Object, field: &str) -> StringMap {
    let map = object.node.get(field).and_then(Node::as_map);
    let entry = |(key, value): &(Scalar, Node)| {
        (
            Arc::clone(&key.value),
            Arc::from(if value.is_null() { "" } else { value.text() }),
        )
    };
    map.map_or_default(|map| map.entries.iter().map(entry).collect())
}

/// Sets `field` to the old entries in `merged` plus the object's own entries, which win.
fn merge_data(object: &mut Object, mut merged: StringMap, field: &str) {
    merged.extend(read_data(object, field));
    if let Some(map) = object.node.as_map_mut() {
        map.remove(field);
        if !merged.is_empty() {
            map.push(field, string_map_node(&merged));
        }
    }
}
