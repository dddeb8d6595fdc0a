//! Checks whether one value contains another, matching the items of lists by their merge keys.

use serde_json::Value;

use crate::preview::api_server::managed_fields::item_key;
use crate::preview::schema::{ListMerge, SchemaNode};

/// Returns whether `actual` contains all of `expected`. Maps and non-atomic lists may have
/// additional entries.
pub(super) fn is_subset(expected: &Value, actual: &Value, node: &SchemaNode) -> bool {
    match (expected, actual) {
        (Value::Object(expected), Value::Object(fields)) => expected.iter().all(|(key, value)| {
            value.is_null()
                || fields
                    .get(key)
                    .is_some_and(|actual| is_subset(value, actual, node.child_or_any(key)))
        }),
        (Value::Array(expected), Value::Array(_)) if node.server_merge != ListMerge::Atomic => {
            expected.iter().all(|item| {
                find_item(actual, item, node)
                    .is_some_and(|actual| is_subset(item, actual, node.item_or_any()))
            })
        }
        _ => node.are_equivalent(expected, actual),
    }
}

/// Finds the item of a non-atomic list that has the same merge key as `item`.
pub(super) fn find_item<'a>(list: &'a Value, item: &Value, node: &SchemaNode) -> Option<&'a Value> {
    let step = item_key(item, &node.server_merge)?;
    list.as_array()?
        .iter()
        .find(|other| item_key(other, &node.server_merge).as_ref() == Some(&step))
}
