//! Finds the field that an unknown one was meant to be.
//!
//! A hint names every step that the API server needs to accept the result.

use serde_json::{Value, json};

use super::defaults::UndeclaredField;
use super::{SchemaNode, ValueType};
use crate::model::name::closest_name;
use crate::model::substitution::has_variable_or_placeholder;

/// The largest edit distance at which an unknown field counts as a typo of a known one. A newer
/// operator is unlikely to add a field that is so close to an existing one.
const MAX_TYPO_DISTANCE: usize = 2;

/// These fields describe the block that holds them, so the same name in another block means something
/// else. For example, `backup.enabled` of the Helm chart is not `backup.pitr.enabled`.
const GENERIC_NAMES: [&str; 3] = ["enabled", "key", "name"];

/// The only value that the CRD allows for `retention.type`.
const RETENTION_TYPE: &str = "count";

/// A block, a field that the CRD requires in it, and the words for that field in a hint. The schemas
/// have no validation rules.
const REQUIRED_FIELDS: [(&str, &str, &str); 3] = [
    ("caBundle", "key", "`key`"),
    ("hostPath", "path", "`path`"),
    ("retention", "type", "`type: count`"),
];

/// The suggested fix for an unknown field: rename, merge, move or remove it.
pub(super) struct Correction {
    pub(super) hint: String,
    /// Whether the field that the user probably meant is unset.
    pub(super) is_missing: bool,
}

/// Returns the fix for an unknown field, if there is a likely one.
///
/// `may_be_new` says whether an operator that leeward does not know may have added the field. Only
/// a typo is then corrected.
pub(super) fn find_correction(field: &UndeclaredField<'_>, may_be_new: bool) -> Option<Correction> {
    let name = field.name;
    let siblings = || field.node.fields().map(|(known, _)| known);

    let distance = |known: &&str| strsim::osa_distance(&name.to_lowercase(), &known.to_lowercase());
    let is_typo = |known: &&str| distance(known) <= MAX_TYPO_DISTANCE.min(known.len() / 3);
    if let Some(known) = siblings().min_by_key(distance).filter(is_typo) {
        return Some(rename(field, known));
    }
    if may_be_new {
        return None;
    }
    if GENERIC_NAMES.contains(&name) {
        return Some(correct_generic_field(field));
    }
    move_down(field).or_else(|| move_up(field)).or_else(|| {
        let fits = |known: &&str| can_hold(field.node.child_or_any(known), field.value());
        Some(rename(field, closest_name(name, siblings().filter(fits))?))
    })
}

fn rename(field: &UndeclaredField<'_>, known: &str) -> Correction {
    if !field.object[known].is_null() {
        return Correction {
            hint: format!("merge it into `{known}`"),
            is_missing: false,
        };
    }

    let retyping = describe_retyping(field.value(), field.node.child_or_any(known));
    let completion = describe_completion(known, field.value());
    Correction {
        hint: format!("rename it to `{known}`{retyping}{completion}"),
        is_missing: true,
    }
}

/// Moves a field with a generic name only into a block that it completes. Any other move would
/// override a setting, or turn on a feature that is not set up.
fn correct_generic_field(field: &UndeclaredField<'_>) -> Correction {
    let completes = |(block, node): &(&str, &SchemaNode)| {
        let Some(settings) = field.object.get(block) else {
            return false;
        };
        let is_unset = |value: &Value| value.is_null() || value == "";
        let lacks = |name: &str| node.declares(name) && is_unset(&settings[name]);
        // The operator rejects a cluster with an enabled block that names no storage.
        let lacks_storage = lacks("storageName") && is_unset(&field.object["storageName"]);
        lacks(field.name) && !lacks_storage
    };

    match field.node.fields().find(completes) {
        Some((block, _)) => Correction {
            hint: move_hint(field, &[block]),
            is_missing: true,
        },
        None => Correction {
            hint: "remove it".to_owned(),
            is_missing: false,
        },
    }
}

/// Looks for the same name in the blocks beside the field.
fn move_down(field: &UndeclaredField<'_>) -> Option<Correction> {
    let name = field.name;
    let accepts = |(block, node): &(&str, &SchemaNode)| {
        // A list or a map needs an entry that the field can join.
        let has_place =
            node.item().or(node.values()).is_none() || has_entries(&field.object[block]);
        let is_allowed = (*block, name) != ("retention", "type") || field.value() == RETENTION_TYPE;
        let entry = entry_schema(node);
        has_place
            && is_allowed
            && entry.declares(name)
            && can_hold(entry.child_or_any(name), field.value())
    };
    let mut blocks: Vec<&str> = field
        .node
        .fields()
        .filter(accepts)
        .map(|(block, _)| block)
        .collect();

    // The `type` of a storage names its block, even if that block is still missing.
    let is_used = |block: &&str| !field.object[block].is_null() || field.object["type"] == *block;
    if blocks.iter().any(is_used) {
        blocks.retain(is_used);
    }

    let lacks_field = |block: &&str| {
        field.node.child_or_any(block).declares(name) && field.object[block][name].is_null()
    };
    (!blocks.is_empty()).then(|| Correction {
        hint: move_hint(field, &blocks),
        is_missing: blocks.iter().all(lacks_field),
    })
}

/// Looks for the same name, in any case, one level further up, where it must not replace a value.
fn move_up(field: &UndeclaredField<'_>) -> Option<Correction> {
    let (object, node) = field.parent?;
    let (name, schema) = node
        .fields()
        .find(|(name, _)| name.eq_ignore_ascii_case(field.name))?;
    (can_hold(schema, field.value()) && object[name].is_null()).then(|| {
        let renaming = if name == field.name {
            String::new()
        } else {
            format!(" as `{name}`")
        };
        let retyping = describe_retyping(field.value(), schema);
        Correction {
            hint: format!("move it one level up{renaming}{retyping}"),
            is_missing: true,
        }
    })
}

/// Advises moving a field into one of the blocks beside it.
///
/// The hint has the whole path, because a name alone is ambiguous: a storage can be called `s3`,
/// and a field directly below `storages` would become a storage.
fn move_hint(field: &UndeclaredField<'_>, blocks: &[&str]) -> String {
    let prefix = field.path.strip_suffix(field.name).unwrap_or_default();
    let destination = |block: &&str| {
        let node = field.node.child_or_any(block);
        let element = if node.item().is_some() {
            "[]"
        } else if node.values().is_some() {
            ".NAME"
        } else {
            ""
        };
        format!("`{}{block}{element}`", prefix.escape_debug())
    };

    let destinations: Vec<String> = blocks.iter().map(destination).collect();
    let mut hint = format!("move it into {}", destinations.join(" or "));
    if let [block] = blocks {
        let node = entry_schema(field.node.child_or_any(block)).child_or_any(field.name);
        let mut settings = field.object[block].as_object().cloned().unwrap_or_default();
        settings.insert(field.name.to_owned(), field.value().clone());
        hint += &describe_retyping(field.value(), node);
        hint += &describe_completion(block, &settings.into());
    }
    hint
}

/// Returns the schema of the entries of a list or a map, or else that of the block itself.
fn entry_schema(block: &SchemaNode) -> &SchemaNode {
    block.item().or(block.values()).unwrap_or(block)
}

fn has_entries(value: &Value) -> bool {
    match value {
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
        _ => false,
    }
}

/// Returns whether `value` could be meant for a field with the schema `node`. A list or a mapping
/// fits only a list or a mapping. A scalar fits a scalar, or a list of scalars.
fn can_hold(node: &SchemaNode, value: &Value) -> bool {
    let takes_scalar =
        |node: &SchemaNode| !matches!(node.shape.value_type, ValueType::Object | ValueType::List);
    if value.is_object() || value.is_array() {
        !takes_scalar(node)
    } else {
        takes_scalar(node.item().unwrap_or(node))
    }
}

/// Returns the end of a hint if `value` does not have the type of `node`.
fn describe_retyping(value: &Value, node: &SchemaNode) -> String {
    // An empty object stands for a value that was not read, and a variable has no type yet.
    let is_unknown = *value == json!({}) || value.as_str().is_some_and(has_variable_or_placeholder);
    let expected = match node.shape.value_type {
        _ if is_unknown || value.is_null() => return String::new(),
        ValueType::String if !value.is_string() => "a string",
        ValueType::Integer | ValueType::Number if !value.is_number() => "a number",
        ValueType::Boolean if !value.is_boolean() => "a boolean",
        ValueType::Object if !value.is_object() => "a mapping",
        ValueType::List if !value.is_array() => "a list",
        _ => return String::new(),
    };
    format!(", and write its value as {expected}")
}

/// Returns the end of a hint if the `settings` of a block lack a required field.
fn describe_completion(block: &str, settings: &Value) -> String {
    REQUIRED_FIELDS
        .into_iter()
        .find(|(name, required, _)| *name == block && settings[required].is_null())
        .map_or_default(|(.., words)| format!(", and add {words} there"))
}
