//! Client-side apply: what was sent last, what is sent now, and live → what the API server then holds.
//!
//! Custom resources merge as RFC 7386 says; built-in kinds merge some lists item by item (strategic merge). Must never
//! remove what the last apply did not send.

use std::collections::BTreeMap;

use serde_json::Value;

use super::apply::lists;
use super::managers::{Step, item_step};
use super::schema::{ListMerge, Node};

/// Returns what the API server holds after the apply of what is sent; `last` is what the apply before sent, null where nobody
/// knows, and `node` the place of a built-in kind.
pub(super) fn three_way(last: &Value, sent: &Value, live: &Value, node: Option<&Node>) -> Value {
    match (sent, live, node) {
        (Value::Object(sent), Value::Object(live), _) => {
            let mut merged = live.clone();
            merged.retain(|key, _| sent.get(key).map_or(last.get(key).is_none(), |sent| !sent.is_null()));
            for (key, value) in sent.iter().filter(|(_, value)| !value.is_null()) {
                let last = last.get(key).unwrap_or(&Value::Null);
                let below = node.map(|node| node.field(key));
                let new = live.get(key).map_or_else(|| value.clone(), |live| three_way(last, value, live, below));
                merged.insert(key.clone(), new);
            }
            Value::Object(merged)
        }
        (Value::Array(sent), Value::Array(live), Some(node)) if node.client != ListMerge::Atomic => {
            Value::Array(items(last, (sent, live), node))
        }
        _ => sent.clone(),
    }
}

/// Merges lists by the keys of their items: what the last apply sent and this one does not goes.
fn items(last: &Value, (sent, live): (&[Value], &[Value]), node: &Node) -> Vec<Value> {
    let merge = &node.client;
    let last = last.as_array().map(Vec::as_slice).unwrap_or_default();
    let in_last = by_step(last, merge);
    let in_sent = by_step(sent, merge);
    let is_dropped = |item: &Value| {
        let step = item_step(item, merge);
        in_last.contains_key(&step) && !in_sent.contains_key(&step)
    };
    let left: Vec<Value> = live.iter().filter(|item| !is_dropped(item)).cloned().collect();
    lists((&left, sent), merge, |live, sent| {
        let last = in_last.get(&item_step(sent, merge)).copied().unwrap_or(&Value::Null);
        three_way(last, sent, live, Some(node.element()))
    })
}

/// Returns the items of a list by what tells them apart, the first of each.
fn by_step<'a>(list: &'a [Value], merge: &ListMerge) -> BTreeMap<Option<Step>, &'a Value> {
    list.iter().rev().map(|item| (item_step(item, merge), item)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn what_the_last_apply_sent_and_this_one_does_not_goes_and_the_rest_stays() {
        let last = json!({"s": {"a": 1, "b": 2}});
        let sent = json!({"s": {"b": 3}});
        let live = json!({"s": {"a": 1, "b": 2, "c": 9}, "t": [1]});
        let of = |last| three_way(last, &sent, &live, None);
        assert_eq!(of(&last), json!({"s": {"b": 3, "c": 9}, "t": [1]}));
        assert_eq!(of(&Value::Null), json!({"s": {"a": 1, "b": 3, "c": 9}, "t": [1]}));
    }

    #[test]
    fn a_list_is_replaced_and_a_null_removes() {
        let sent = json!({"l": [1], "n": null});
        let live = json!({"l": [1, 2], "n": 5});
        assert_eq!(three_way(&Value::Null, &sent, &live, None), json!({"l": [1]}));
    }

    #[test]
    fn finalizers_of_built_in_kinds_merge_item_by_item() {
        let last = json!({"metadata": {"finalizers": ["a", "b"]}});
        let sent = json!({"metadata": {"finalizers": ["b"]}});
        let live = json!({"metadata": {"finalizers": ["a", "b", "other"]}});
        let schema = crate::preview::schema::Schema::unknown();
        let merged = three_way(&last, &sent, &live, Some(&schema.root));
        assert_eq!(merged, json!({"metadata": {"finalizers": ["b", "other"]}}));
    }
}
