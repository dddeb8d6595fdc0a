//! The strategic merge of lists. Elements are matched by their merge keys, such as `name` for
//! containers.
//!
//! The patch's elements come first, followed by the target's. A list can have several keys of which
//! an element omits some, such as `containerPort` and `protocol`. The rules for that case follow
//! kustomize, including its bugs.
//!
//! Throughout, `keys` are the names of the merge keys, and `values` are what one element has for
//! them, such as `["80", "TCP"]`. An empty string stands for a key that the element omits.

use super::error::{Result, unsupported};
use super::field_write::{set_scalar, set_text, wrong_kind};
use super::list_element::{remove_elements, set_element};
use super::node::{Node, Tag};
use super::schema::MergeSchema;
use super::strategic_merge::{MergeOutcome, Merger, PatchSource};

/// Merges `patch` into `target` and returns the resulting elements. Empty `keys` means a list of
/// scalars.
pub(super) fn merge(
    merger: &mut Merger,
    target: &mut Vec<Node>,
    mut patch: PatchSource<'_, Vec<Node>>,
    schema: Option<MergeSchema>,
    keys: &[&str],
) -> Result<Vec<Node>> {
    if keys.is_empty() {
        return merge_scalars(target, patch);
    }

    let mut all_values = collect_key_values(target, &patch, keys)?;
    if keys.len() > 1 {
        fill_missing_values(&mut all_values);
    }

    let Some(first_values) = all_values.first() else {
        return Ok(std::mem::take(target));
    };
    // The used keys are the same for every element.
    let (used_keys, _) = select_used_keys(&all_values, first_values, keys);

    let mut items = Vec::new();
    for values in &all_values {
        let (_, used_values) = select_used_keys(&all_values, values, keys);
        merge_element(
            merger,
            target,
            &mut patch,
            &mut items,
            schema,
            &used_keys,
            &used_values,
        )?;
    }

    append_target_elements(&mut items, target, &used_keys);
    Ok(items)
}

/// Returns the union of two lists of scalars, such as `finalizers`. A value in both keeps the
/// target's style.
fn merge_scalars(target: &mut Vec<Node>, patch: PatchSource<'_, Vec<Node>>) -> Result<Vec<Node>> {
    let mut added = if let PatchSource::Present(patch_items) = patch {
        std::mem::take(patch_items)
    } else {
        Vec::new()
    };
    // The patch's values lose their tags, so their types are inferred from the text again.
    for node in &mut added {
        let value = node.text().to_owned();
        set_scalar(node, &value, Tag::None)?;
    }

    let mut items: Vec<Node> = Vec::new();
    for node in added.into_iter().chain(std::mem::take(target)) {
        if node.is_empty() || !matches!(node, Node::Scalar(_)) {
            return Err(unsupported(
                "a merged list of plain values that holds something else",
            ));
        }

        match items
            .iter_mut()
            .find(|existing| existing.text() == node.text())
        {
            Some(existing) => *existing = node,
            None => items.push(node),
        }
    }

    Ok(items)
}

/// Merges the element with the given key values, and adds the result to `items`.
fn merge_element(
    merger: &mut Merger,
    target: &mut Vec<Node>,
    patch: &mut PatchSource<'_, Vec<Node>>,
    items: &mut Vec<Node>,
    schema: Option<MergeSchema>,
    keys: &[&str],
    values: &[String],
) -> Result<()> {
    // Search only by the keys that this element sets.
    let (search_keys, search_values) = select_used_keys(&[values.to_vec()], values, keys);
    let find = |items: &[Node]| {
        items.iter().position(|item| {
            let mut wanted = search_keys.iter().zip(&search_values);
            wanted.all(|(key, value)| item.get(key).is_some_and(|field| field.text() == value))
        })
    };
    let target_index = find(target);
    let element_patch = match patch {
        PatchSource::SameNode => PatchSource::SameNode,
        PatchSource::Absent => PatchSource::Absent,
        PatchSource::Present(patch_items) => find(patch_items)
            .map_or(PatchSource::Absent, |index| {
                PatchSource::Present(&mut patch_items[index])
            }),
    };

    let outcome = merger.walk(
        target_index.map(|index| &mut target[index]),
        element_patch,
        schema,
    )?;
    let is_merged_in_place = matches!(outcome, MergeOutcome::Kept);
    let mut element = match outcome {
        MergeOutcome::Removed => None,
        MergeOutcome::Kept => target_index.map(|index| target[index].clone()),
        MergeOutcome::Replaced(node) => Some(node),
    };

    let is_removed =
        |node: &Node| node.is_null() || node.as_map().is_some_and(|map| map.entries.is_empty());
    let Some(node) = element.as_mut().filter(|node| !is_removed(node)) else {
        remove_elements(target, keys, values);
        return Ok(());
    };

    add_missing_keys(node, keys, values)?;
    // `node` is a copy. Update the original too, because `append_target_elements` reads it later.
    if is_merged_in_place && let Some(index) = target_index {
        add_missing_keys(&mut target[index], keys, values)?;
    }

    set_element(items, Some(node), keys, values);
    Ok(())
}

fn add_missing_keys(node: &mut Node, keys: &[&str], values: &[String]) -> Result<()> {
    let Node::Map(map) = node else {
        return Err(wrong_kind("a mapping", node));
    };

    for (key, value) in keys
        .iter()
        .zip(values)
        .filter(|(_, value)| !value.is_empty())
    {
        if map.get(key).is_none() {
            set_text(map, key, value);
        }
    }

    Ok(())
}

/// Returns the distinct key values of all elements, the patch's first. A missing key has an empty
/// value.
fn collect_key_values(
    target: &[Node],
    patch: &PatchSource<'_, Vec<Node>>,
    keys: &[&str],
) -> Result<Vec<Vec<String>>> {
    let mut all: Vec<Vec<String>> = Vec::new();
    let patch_items = if let PatchSource::Present(patch_items) = patch {
        patch_items.as_slice()
    } else {
        &[]
    };

    for item in patch_items.iter().chain(target.iter()) {
        if item.is_empty() || item.as_map().is_none() {
            return Err(unsupported(
                "a merged list with other elements than mappings",
            ));
        }

        let field = |key: &&str| {
            item.get(key)
                .filter(|field| !field.is_empty())
                .map_or("", Node::text)
                .to_owned()
        };
        let values: Vec<String> = keys.iter().map(field).collect();

        if !all.contains(&values) {
            all.push(values);
        }
    }

    Ok(all)
}

/// Fills in missing key values from a compatible element: `[80, ""]` next to `[80, TCP]` becomes
/// `[80, TCP]`.
fn fill_missing_values(all: &mut [Vec<String>]) {
    for left in 0..all.len() {
        for right in 0..all.len() {
            if let Some(joined) = unify_key_values(&all[left], &all[right]) {
                all[left].clone_from(&joined);
                all[right] = joined;
            }
        }
    }
}

/// Combines the key values of two elements if at least one is equal and none conflict.
fn unify_key_values(left: &[String], right: &[String]) -> Option<Vec<String>> {
    let pairs = || left.iter().zip(right);
    let differ = |(a, b): (&String, &String)| a != b && !a.is_empty() && !b.is_empty();
    let is_compatible = pairs().any(|(a, b)| a == b) && !pairs().any(differ);
    is_compatible.then(|| {
        pairs()
            .map(|(a, b)| if a.is_empty() { b.clone() } else { a.clone() })
            .collect()
    })
}

/// Returns the keys that at least one element sets, with their `values`. Returns all keys if none
/// is set.
fn select_used_keys<'k>(
    all: &[Vec<String>],
    values: &[String],
    keys: &[&'k str],
) -> (Vec<&'k str>, Vec<String>) {
    let is_used = |index: usize| all.iter().any(|values| !values[index].is_empty());
    let is_none_used = !(0..keys.len()).any(is_used);
    (0..keys.len())
        .filter(|&index| is_none_used || is_used(index))
        .map(|index| (keys[index], values[index].clone()))
        .unzip()
}

/// Appends the target's elements to the merged ones. An element with the same keys is replaced.
fn append_target_elements(items: &mut Vec<Node>, target: &[Node], keys: &[&str]) {
    for item in target {
        let mut values = Vec::new();
        for key in keys {
            match item.get(key) {
                // As in kustomize, the element is appended once for each key that it lacks.
                None => items.push(item.clone()),
                Some(field) => values.push(field.text().to_owned()),
            }
        }

        // With several keys, the element moves to the end. With one key, it keeps its position.
        if keys.len() > 1 {
            remove_elements(items, keys, &values);
        }

        set_element(items, Some(item), keys, &values);
    }
}
