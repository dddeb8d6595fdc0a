//! Simulates a server-side apply.
//!
//! The sent manifest is merged into the live object. Then fields that the controller owned and no
//! longer sends are removed. Fields that another manager owns, or that have no owner, stay.

use std::collections::BTreeMap;

use serde_json::Value;

use super::managed_fields::{FieldManager, FieldSet, PathElement, item_key};
use crate::preview::diff::field_path::is_empty;
use crate::preview::schema::{ListMerge, SchemaNode};

/// The owners of an object's fields before an apply.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct FieldOwnership {
    /// The controller's fields, including those that it takes over from other managers.
    pub(crate) controller: FieldSet,
    pub(crate) others: FieldSet,
}

impl FieldOwnership {
    /// Splits the managed fields between the controller and all other managers.
    pub(crate) fn from_managers(
        managers: &[FieldManager],
        is_controller: impl Fn(&FieldManager) -> bool,
    ) -> Self {
        let mut ownership = Self::default();
        for manager in managers {
            let side = if is_controller(manager) {
                &mut ownership.controller
            } else {
                &mut ownership.others
            };
            side.add(&manager.fields);
        }
        ownership
    }
}

/// Returns the object after a server-side apply that forces conflicts.
pub(crate) fn apply(
    live: &Value,
    sent: &Value,
    ownership: &FieldOwnership,
    node: &SchemaNode,
) -> Value {
    let merged = merge_values(live, sent, node);
    let mut kept = ownership.others.clone();
    kept.add(&FieldSet::from_value(sent, node));
    remove_released(&merged, &ownership.controller, &kept, node)
}

/// Merges the sent value into the live one.
fn merge_values(live: &Value, sent: &Value, node: &SchemaNode) -> Value {
    match (live, sent) {
        (Value::Object(live), Value::Object(sent)) if node.is_granular() => {
            let mut merged = live.clone();
            for (key, value) in sent {
                let child = live.get(key).map_or_else(
                    || value.clone(),
                    |old| merge_values(old, value, node.child_or_any(key)),
                );
                merged.insert(key.clone(), child);
            }
            Value::Object(merged)
        }
        (Value::Array(live), Value::Array(sent)) => {
            Value::Array(merge_lists(live, sent, &node.server_merge, |old, new| {
                merge_values(old, new, node.item_or_any())
            }))
        }
        _ => sent.clone(),
    }
}

/// Merges two lists in the order of `sent`. Items that only `live` has keep their position among
/// their neighbours: live `[a, x, b]` and sent `[b, c]` give `[a, x, b, c]`.
pub(crate) fn merge_lists(
    live: &[Value],
    sent: &[Value],
    merge: &ListMerge,
    merge_item: impl Fn(&Value, &Value) -> Value,
) -> Vec<Value> {
    let keys_of = |items: &[Value]| {
        items
            .iter()
            .map(|item| item_key(item, merge))
            .collect::<Option<Vec<PathElement>>>()
    };
    let (Some(live_keys), Some(sent_keys)) = (keys_of(live), keys_of(sent)) else {
        // The list is atomic, or an item has no key to merge by.
        return sent.to_vec();
    };

    let in_live = first_indexes(&live_keys);
    let in_sent = first_indexes(&sent_keys);
    let mut merged = Vec::new();
    // The first item of `live` that has not been passed yet.
    let mut cursor = 0;
    for (index, key) in sent_keys.iter().enumerate() {
        while let Some(live_key) = live_keys.get(cursor) {
            match in_sent.get(live_key) {
                // Only `live` has the item.
                None => merged.push(live[cursor].clone()),
                // An earlier iteration has merged the item.
                Some(sent_index) if *sent_index < index => {}
                // This iteration or a later one will merge the item.
                Some(_) => break,
            }
            cursor += 1;
        }

        let live_index = in_live.get(key).copied();
        merged.push(match live_index {
            Some(position) => merge_item(&live[position], &sent[index]),
            None => sent[index].clone(),
        });
        if live_index == Some(cursor) {
            cursor += 1;
        }
    }

    for (key, item) in live_keys.iter().zip(live).skip(cursor) {
        if !in_sent.contains_key(key) {
            merged.push(item.clone());
        }
    }

    merged
}

/// Maps each list key to the index of its first occurrence.
fn first_indexes(steps: &[PathElement]) -> BTreeMap<&PathElement, usize> {
    steps
        .iter()
        .enumerate()
        .rev()
        .map(|(position, step)| (step, position))
        .collect()
}

/// Removes the fields that the controller `owned`, unless they are `kept`: sent again, or owned by
/// another manager.
fn remove_released(value: &Value, owned: &FieldSet, kept: &FieldSet, node: &SchemaNode) -> Value {
    let empty = FieldSet::default();
    // Returns what remains of a map entry or list item, or `None` if all of it is removed.
    // `is_declared` is true for a field that the schema names.
    let remainder = |child: &Value, step: &PathElement, is_declared: bool, node: &SchemaNode| {
        if owned.has_child(step, is_declared) && !kept.has_child(step, is_declared) {
            return None;
        }

        match owned.children.get(step) {
            Some(owned_below) if !owned_below.children.is_empty() => {
                let kept_below = kept.children.get(step).unwrap_or(&empty);
                Some(remove_released(child, owned_below, kept_below, node))
            }
            _ => Some(child.clone()),
        }
    };

    let remaining = match value {
        Value::Object(fields) if node.is_granular() => {
            let remaining = fields.iter().filter_map(|(key, child)| {
                let child = remainder(
                    child,
                    &PathElement::Field(key.clone()),
                    node.declares(key),
                    node.child_or_any(key),
                )?;
                Some((key.clone(), child))
            });
            Value::Object(remaining.collect())
        }
        Value::Array(items) => {
            let remaining =
                items
                    .iter()
                    .filter_map(|item| match item_key(item, &node.server_merge) {
                        Some(step) => {
                            let is_declared = false;
                            remainder(item, &step, is_declared, node.item_or_any())
                        }
                        None => Some(item.clone()),
                    });
            Value::Array(remaining.collect())
        }
        _ => return value.clone(),
    };

    // A map that loses its last key is null to the API server, and so is a list that loses its last
    // item.
    if is_empty(&remaining) && !is_empty(value) {
        Value::Null
    } else {
        remaining
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::preview::schema::KindSchema;

    /// `owned` and `others` are the `fieldsV1` of the controller and of the other managers.
    fn apply_with_owners(live: &Value, sent: &Value, owned: &Value, others: &Value) -> Value {
        let ownership = FieldOwnership {
            controller: FieldSet::parse(owned),
            others: FieldSet::parse(others),
        };
        apply(live, sent, &ownership, &KindSchema::unknown().root)
    }

    #[test]
    fn removes_owned_fields_that_are_no_longer_sent() {
        let live = json!({"a": {"x": {"k": 1}, "y": 2}, "b": 3});
        let owned = json!({"f:a": {".": {}, "f:x": {".": {}, "f:k": {}}, "f:y": {}}});
        assert_eq!(
            apply_with_owners(&live, &json!({"a": {"y": 5}}), &owned, &json!({})),
            json!({"a": {"y": 5}, "b": 3})
        );
    }

    #[test]
    fn keeps_fields_of_other_managers_unless_only_the_controller_owns_their_parent() {
        let live = json!({"a": {"x": {"k": 1, "o": 2}, "y": 2}});
        let owned = json!({"f:a": {"f:x": {".": {}, "f:k": {}}, "f:y": {}}});
        // In `fieldsV1`, `.` means that a manager owns the map `x` itself, not only its entries.
        let kept = apply_with_owners(
            &live,
            &json!({"a": {}}),
            &owned,
            &json!({"f:a": {"f:x": {".": {}, "f:o": {}}}}),
        );

        assert_eq!(kept, json!({"a": {"x": {"o": 2}}}));
        let gone = apply_with_owners(
            &live,
            &json!({"a": {}}),
            &owned,
            &json!({"f:a": {"f:x": {"f:o": {}}}}),
        );

        assert_eq!(gone, json!({"a": null}));
    }

    #[test]
    fn merged_lists_keep_the_items_of_others_in_their_place() {
        let live = [json!("a"), json!("x"), json!("b")];
        let sent = [json!("b"), json!("c")];
        let merged = merge_lists(&live, &sent, &ListMerge::Set, |_, new| new.clone());
        assert_eq!(merged, [json!("a"), json!("x"), json!("b"), json!("c")]);
        assert_eq!(
            merge_lists(&live, &sent, &ListMerge::Atomic, |_, new| new.clone()),
            sent
        );
    }
}
