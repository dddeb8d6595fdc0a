//! Simulates a client-side apply: a three-way merge of the last applied manifest, the new one and
//! the live object.
//!
//! Custom resources use JSON merge patch (RFC 7386). Built-in kinds use strategic merge patch,
//! which merges some lists item by item. A field is only removed if the last apply sent it, or if
//! it is set to null.

use std::collections::BTreeMap;

use serde_json::Value;

use super::managed_fields::{PathElement, item_key};
use super::server_side_apply::merge_lists;
use crate::preview::schema::{ListMerge, SchemaNode};

/// Returns the object after applying `sent`.
///
/// `last_sent` is the last applied manifest, or null if unknown. `node` is the schema, given for
/// built-in kinds only.
pub(crate) fn three_way_merge(
    last_sent: &Value,
    sent: &Value,
    live: &Value,
    node: Option<&SchemaNode>,
) -> Value {
    match (sent, live, node) {
        (Value::Object(sent), Value::Object(live), _) => {
            let mut merged = live.clone();
            merged.retain(|key, _| {
                let is_removed = match sent.get(key) {
                    Some(value) => value.is_null(),
                    None => last_sent.get(key).is_some(),
                };
                !is_removed
            });
            for (key, value) in sent.iter().filter(|(_, value)| !value.is_null()) {
                let last_sent = last_sent.get(key).unwrap_or(&Value::Null);
                let child = node.map(|node| node.child_or_any(key));
                let new = live.get(key).map_or_else(
                    || value.clone(),
                    |live| three_way_merge(last_sent, value, live, child),
                );
                merged.insert(key.clone(), new);
            }

            Value::Object(merged)
        }
        (Value::Array(sent), Value::Array(live), Some(node))
            if node.client_merge != ListMerge::Atomic =>
        {
            Value::Array(merge_items(last_sent, sent, live, node))
        }
        _ => sent.clone(),
    }
}

/// Merges lists by key, and removes the items that were sent last time but not now.
fn merge_items(last_sent: &Value, sent: &[Value], live: &[Value], node: &SchemaNode) -> Vec<Value> {
    let merge = &node.client_merge;
    let last_sent = last_sent.as_array().map_or_default(Vec::as_slice);
    let in_last_sent = index_by_key(last_sent, merge);
    let in_sent = index_by_key(sent, merge);
    let is_dropped = |item: &Value| {
        let key = item_key(item, merge);
        in_last_sent.contains_key(&key) && !in_sent.contains_key(&key)
    };
    let remaining: Vec<Value> = live
        .iter()
        .filter(|item| !is_dropped(item))
        .cloned()
        .collect();

    merge_lists(&remaining, sent, merge, |live, sent| {
        let last_sent = in_last_sent
            .get(&item_key(sent, merge))
            .copied()
            .unwrap_or(&Value::Null);
        three_way_merge(last_sent, sent, live, Some(node.item_or_any()))
    })
}

/// Indexes list items by merge key. Among duplicates, the first wins.
fn index_by_key<'a>(
    list: &'a [Value],
    merge: &ListMerge,
) -> BTreeMap<Option<PathElement>, &'a Value> {
    list.iter()
        .rev()
        .map(|item| (item_key(item, merge), item))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn removes_only_fields_that_the_last_apply_sent() {
        let last = json!({"s": {"a": 1, "b": 2}});
        let sent = json!({"s": {"b": 3}});
        let live = json!({"s": {"a": 1, "b": 2, "c": 9}, "t": [1]});
        let merge_with = |last| three_way_merge(last, &sent, &live, None);
        assert_eq!(merge_with(&last), json!({"s": {"b": 3, "c": 9}, "t": [1]}));
        assert_eq!(
            merge_with(&Value::Null),
            json!({"s": {"a": 1, "b": 3, "c": 9}, "t": [1]})
        );
    }

    #[test]
    fn a_list_is_replaced_and_a_null_removes() {
        let sent = json!({"l": [1], "n": null});
        let live = json!({"l": [1, 2], "n": 5});
        assert_eq!(
            three_way_merge(&Value::Null, &sent, &live, None),
            json!({"l": [1]})
        );
    }

    #[test]
    fn finalizers_of_built_in_kinds_merge_item_by_item() {
        let last = json!({"metadata": {"finalizers": ["a", "b"]}});
        let sent = json!({"metadata": {"finalizers": ["b"]}});
        let live = json!({"metadata": {"finalizers": ["a", "b", "other"]}});
        let schema = crate::preview::schema::KindSchema::unknown();
        let merged = three_way_merge(&last, &sent, &live, Some(&schema.root));
        assert_eq!(merged, json!({"metadata": {"finalizers": ["b", "other"]}}));
    }
}
