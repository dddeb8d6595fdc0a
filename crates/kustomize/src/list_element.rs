//! Replaces and removes the elements of a list by their merge keys.
//!
//! `keys` are the names of the merge keys, and `values` are what an element has for them.

use super::node::Node;

/// Removes the elements with the given key values.
pub(super) fn remove_elements(items: &mut Vec<Node>, keys: &[&str], values: &[String]) {
    set_element(items, None, keys, values);
}

/// Replaces the matching elements with `element`, or appends it if none match. `None` removes the
/// matches. As in kustomize, empty `values` drop all existing elements.
pub(super) fn set_element(
    items: &mut Vec<Node>,
    element: Option<&Node>,
    keys: &[&str],
    values: &[String],
) {
    let mut is_found = false;
    for item in std::mem::take(items) {
        if matches_keys(&item, keys, values) {
            is_found = true;
            items.extend(element.cloned());
        } else if !values.is_empty() {
            items.push(item);
        }
    }

    if !is_found {
        items.extend(element.cloned());
    }
}

/// Whether an element has the given key values. An empty value matches any, and keys beyond
/// `values` are ignored.
fn matches_keys(item: &Node, keys: &[&str], values: &[String]) -> bool {
    let has_value = |(key, value): (&&str, &String)| {
        item.get(key)
            .is_some_and(|field| value.is_empty() || field.text() == value)
    };
    !keys.is_empty() && !values.is_empty() && keys.iter().zip(values).all(has_value)
}
