//! Edits a user's YAML file in place, keeping its comments, indentation, line endings and encoding.
//!
//! There are two entry points:
//! - [`YamlFile`] changes any values, for example in a manifest.
//! - [`insert_item`] and [`remove_item`] add an entry to a kustomization, and later remove exactly
//!   those bytes.
//!
//! Both locate entries with `outline` and change their text with `editor`. The outline is not a
//! full YAML parser and can be wrong, so every result is parsed and compared with the expected
//! value. If they differ, the edit is refused.
//!
//! The `yamlpatch` crate is not used, because it cannot append to flow lists and parses the file
//! again after each edit.

mod diff;
mod editor;
mod file;
mod kustomization;
mod lines;
mod outline;
mod write;

use serde_json::Value;

use crate::model::yaml;
pub(crate) use diff::KeyRename;
pub use file::{YamlFile, apply_difference};
pub use kustomization::{
    KustomizationItem, PatchTarget, insert_item, insert_items, remove_item, try_remove_items,
};
pub(crate) use write::write_document;

/// Returns whether `text` is a single document with the value `expected`.
fn parses_to(text: &str, expected: &Value) -> bool {
    yaml::parse_documents(text).is_ok_and(|documents| documents == std::slice::from_ref(expected))
}
