//! Merging of lists that have merge keys, and of lists of plain values.
//!
//! What the patch adds comes first, then the target's elements in their order; the rules for several keys with gaps
//! (`containerPort`, `protocol`) are kustomize's, faults included.

use super::error::{Result, unsupported};
use super::field_write::{set_scalar, set_text, wrong_kind};
use super::node::{Node, Tag};
use super::schema::Schema;
use super::strategic_merge::{Merger, Outcome, Patch};

/// The target's elements and the patch's.
type Lists<'a> = (&'a mut Vec<Node>, Patch<'a, Vec<Node>>);

/// Merges the lists; returns the new elements.
pub(super) fn merge(
    merger: &mut Merger,
    mut lists: Lists<'_>,
    schema: Option<Schema>,
    keys: &[&str],
) -> Result<Vec<Node>> {
    if keys.is_empty() {
        return plain(lists);
    }
    let mut all_values = element_values(&lists, keys)?;
    if keys.len() > 1 {
        fill_gaps(&mut all_values);
    }
    let mut items = Vec::new();
    let mut last_keys: Vec<&str> = Vec::new();
    for values in &all_values {
        let (valid_keys, valid_values) = valid(&all_values, values, keys);
        merge_element(merger, &mut lists, &mut items, schema, (&valid_keys, &valid_values))?;
        last_keys = valid_keys;
    }
    if all_values.is_empty() {
        return Ok(std::mem::take(lists.0));
    }
    append(&mut items, lists.0, &last_keys);
    Ok(items)
}

/// Merges plain values, as those of `finalizers`, each once; the target's own form of a value stays.
fn plain((dest, patch): Lists<'_>) -> Result<Vec<Node>> {
    let mut added = if let Patch::Over(origin) = patch { std::mem::take(origin) } else { Vec::new() };
    for node in &mut added {
        let value = node.text().to_owned();
        set_scalar(node, &value, Tag::None)?;
    }
    let mut items: Vec<Node> = Vec::new();
    for node in added.into_iter().chain(std::mem::take(dest)) {
        if node.is_empty() || !matches!(node, Node::Scalar(_)) {
            return Err(unsupported("a merged list of plain values that holds something else"));
        }
        match items.iter_mut().find(|known| known.text() == node.text()) {
            Some(known) => *known = node,
            None => items.push(node),
        }
    }
    Ok(items)
}

/// Merges the element with the given key values.
fn merge_element(
    merger: &mut Merger,
    (dest, patch): &mut Lists<'_>,
    items: &mut Vec<Node>,
    schema: Option<Schema>,
    (keys, values): (&[&str], &[String]),
) -> Result<()> {
    let (search_keys, search_values) = valid(&[values.to_vec()], values, keys);
    let find = |items: &[Node]| {
        items.iter().position(|item| {
            let mut wanted = search_keys.iter().zip(&search_values);
            wanted.all(|(key, value)| item.get(key).is_some_and(|field| field.text() == value))
        })
    };
    let dest_at = find(dest);
    let from = match patch {
        Patch::Itself => Patch::Itself,
        Patch::Silent => Patch::Silent,
        Patch::Over(origin) => find(origin).map_or(Patch::Silent, |at| Patch::Over(&mut origin[at])),
    };
    let (mut value, is_dest) = match merger.walk(dest_at.map(|at| &mut dest[at]), from, schema)? {
        Outcome::Gone => (None, false),
        Outcome::Dest => (dest_at.map(|at| dest[at].clone()), true),
        Outcome::New(node) => (Some(node), false),
    };
    let is_void = |node: &Node| node.is_null() || node.as_map().is_some_and(|map| map.entries.is_empty());
    let Some(node) = value.as_mut().filter(|node| !is_void(node)) else {
        set_element(dest, None, keys, values);
        return Ok(());
    };
    complete(node, keys, values)?;
    if is_dest && let Some(at) = dest_at {
        complete(&mut dest[at], keys, values)?;
    }
    set_element(items, Some(node), keys, values);
    Ok(())
}

/// Sets the keys an element lacks.
fn complete(node: &mut Node, keys: &[&str], values: &[String]) -> Result<()> {
    let Node::Map(map) = node else { return Err(wrong_kind("a mapping", node)) };
    for (key, value) in keys.iter().zip(values).filter(|(_, value)| !value.is_empty()) {
        if map.get(key).is_none() {
            set_text(map, key, value);
        }
    }
    Ok(())
}

/// The key values of all elements, the patch's first, each once.
fn element_values((dest, patch): &Lists<'_>, keys: &[&str]) -> Result<Vec<Vec<String>>> {
    let mut all: Vec<Vec<String>> = Vec::new();
    let origin = if let Patch::Over(origin) = patch { origin.as_slice() } else { &[] };
    for item in origin.iter().chain(dest.iter()) {
        if item.is_empty() || item.as_map().is_none() {
            return Err(unsupported("a merged list with other elements than mappings"));
        }
        let field = |key: &&str| item.get(key).filter(|field| !field.is_empty()).map_or("", Node::text).to_owned();
        let values: Vec<String> = keys.iter().map(field).collect();
        if !all.contains(&values) {
            all.push(values);
        }
    }
    Ok(all)
}

/// Makes values that differ only in gaps the same.
fn fill_gaps(all: &mut [Vec<String>]) {
    for left in 0..all.len() {
        for right in 0..all.len() {
            if let Some(joined) = joined(&all[left], &all[right]) {
                all[left].clone_from(&joined);
                all[right] = joined;
            }
        }
    }
}

/// The common form of two value lists: one value in common, and no two values that differ.
fn joined(left: &[String], right: &[String]) -> Option<Vec<String>> {
    let pairs = || left.iter().zip(right);
    let differ = |(a, b): (&String, &String)| a != b && !a.is_empty() && !b.is_empty();
    let is_one = pairs().any(|(a, b)| a == b) && !pairs().any(differ);
    is_one.then(|| pairs().map(|(a, b)| if a.is_empty() { b.clone() } else { a.clone() }).collect())
}

/// The keys that any element has a value for, and this element's values for them.
fn valid<'k>(all: &[Vec<String>], values: &[String], keys: &[&'k str]) -> (Vec<&'k str>, Vec<String>) {
    let is_used = |at: usize| all.iter().any(|values| !values[at].is_empty());
    let none = !(0..keys.len()).any(is_used);
    (0..keys.len()).filter(|&at| none || is_used(at)).map(|at| (keys[at], values[at].clone())).unzip()
}

/// Adds the target's elements behind the merged ones; one that is there already takes its place.
fn append(items: &mut Vec<Node>, dest: &[Node], keys: &[&str]) {
    for item in dest {
        let mut values = Vec::new();
        for key in keys {
            match item.get(key) {
                None => items.push(item.clone()),
                Some(field) => values.push(field.text().to_owned()),
            }
        }
        if keys.len() > 1 {
            set_element(items, None, keys, &values);
        }
        set_element(items, Some(item), keys, &values);
    }
}

/// Sets the elements that match to `element`, or removes them; adds it when none matches.
pub(super) fn set_element(items: &mut Vec<Node>, element: Option<&Node>, keys: &[&str], values: &[String]) {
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

/// Whether an element has the wanted values, of which an empty one matches any; a key without one takes over the answer for
/// the key before it.
fn matches_keys(item: &Node, keys: &[&str], values: &[String]) -> bool {
    let has =
        |(key, value): (&&str, &String)| item.get(key).is_some_and(|field| value.is_empty() || field.text() == value);
    !keys.is_empty() && !values.is_empty() && keys.iter().zip(values).all(has)
}
