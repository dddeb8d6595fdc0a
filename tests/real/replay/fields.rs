//! Compares a shown object with a true change: its id, its action and its fields.

use std::collections::BTreeSet;

use serde_json::Value;

use super::object::{ObjectId, UNKNOWN_VALUE, unquoted};
use super::preview::ShownObject;
use super::truth::expectation::{Change, Detail};

/// What leeward prints in place of a secret, also in a key.
const REDACTED: &str = "***";

pub(super) fn has_same_name(shown: &ObjectId, real: &ObjectId) -> bool {
    shown.group == real.group && shown.kind == real.kind && text_agrees(&shown.name, &real.name)
}

pub(super) fn has_same_id(shown: &ObjectId, real: &ObjectId) -> bool {
    // Git does not tell whether a custom resource has a namespace.
    let may_lack_namespace = real.group.contains('.') && shown.namespace.is_empty();
    let has_same_namespace = real.namespace.is_empty()
        || may_lack_namespace
        || text_agrees(&shown.namespace, &real.namespace);
    has_same_name(shown, real) && has_same_namespace
}

/// Describes the first claim about an object that is not true.
pub(super) fn false_claim(shown: &ShownObject, change: &Change) -> Option<String> {
    if change.detail != Detail::Fields {
        return None;
    }
    let action = match (&change.before, &change.after) {
        (None, _) => "create",
        (_, None) => "delete",
        _ => "change",
    };
    if shown.action != action && shown.action != "cannot-tell" {
        return Some(format!("its action is `{action}`, not `{}`", shown.action));
    }
    // leeward shows `stringData` as the API server stores it, and hides all values.
    if change.id.kind == "Secret" {
        return None;
    }

    shown.intended.iter().find_map(|field| {
        let pointer = &field.pointer;
        if pointer.contains(REDACTED) {
            return None;
        }
        let before = value_at(change.before.as_ref(), pointer);
        let after = value_at(change.after.as_ref(), pointer);

        if action == "change" && before == after && !has_unknown_value(after) {
            return Some(format!("{pointer} does not change"));
        }
        let wrong_side = |shown: &Option<Value>, real| {
            wrong_value(pointer, shown.as_ref().unwrap_or(&Value::Null), real)
        };
        wrong_side(&field.before, before).or_else(|| wrong_side(&field.after, after))
    })
}

/// Returns the first changed field that an object shows neither as changed nor as unsure.
pub(super) fn omitted_field(shown: &ShownObject, change: &Change) -> Option<String> {
    if change.detail != Detail::Fields || change.id.kind == "Secret" {
        return None;
    }
    let mut pointers = Vec::new();
    let before = change.before.as_ref()?;
    collect_differences("", before, change.after.as_ref()?, &mut pointers);

    let contains = |outer: &str, inner: &str| format!("{inner}/").starts_with(&format!("{outer}/"));
    pointers.into_iter().find(|pointer| {
        let fields = shown.intended.iter().chain(&shown.unsure);
        !fields
            .map(|field| readable_part(&field.pointer))
            .any(|shown| contains(shown, pointer) || contains(pointer, shown))
    })
}

/// Returns the part of a pointer before its first redacted key.
fn readable_part(pointer: &str) -> &str {
    let Some((start, _)) = pointer.split_once(REDACTED) else {
        return pointer;
    };
    start.rsplit_once('/').map_or("", |(parent, _)| parent)
}

/// Collects the pointers of the differing fields. A list counts as one field.
fn collect_differences(pointer: &str, before: &Value, after: &Value, found: &mut Vec<String>) {
    if before == after || (is_empty(before) && is_empty(after)) {
        return;
    }
    if !before.is_object() || !after.is_object() {
        found.push(pointer.to_owned());
        return;
    }

    for key in keys(before, after) {
        collect_differences(&child(pointer, key), &before[key], &after[key], found);
    }
}

/// Describes the first place in which a shown value differs from the real one.
fn wrong_value(pointer: &str, shown: &Value, real: &Value) -> Option<String> {
    let agrees = match (shown, real) {
        (Value::Object(map), _) if map.keys().any(|key| key.contains(REDACTED)) => true,
        (Value::Object(_), Value::Object(_)) => {
            return keys(shown, real)
                .into_iter()
                .find_map(|key| wrong_value(&child(pointer, key), &shown[key], &real[key]));
        }
        (Value::Array(shown), Value::Array(real)) if shown.len() == real.len() => {
            return (0..real.len()).find_map(|index| {
                wrong_value(&format!("{pointer}/{index}"), &shown[index], &real[index])
            });
        }
        (Value::String(text), _) if text.contains(REDACTED) => true,
        (Value::Number(shown), Value::Number(real)) => shown.as_f64() == real.as_f64(),
        // The controller sets the namespace, which is compared as part of the id.
        _ if pointer == "/metadata/namespace" => true,
        _ if is_empty(shown) && is_empty(real) => true,
        _ => text_agrees(&unquoted(shown), &unquoted(real)),
    };
    (!agrees).then(|| format!("{pointer} is {}, not {}", brief(real), brief(shown)))
}

/// A variable whose value is not in Git agrees with any text.
fn text_agrees(shown: &str, real: &str) -> bool {
    match real.split_once(UNKNOWN_VALUE) {
        Some((known, _)) => shown.starts_with(known) || shown.contains("${"),
        None => shown == real,
    }
}

fn has_unknown_value(value: &Value) -> bool {
    value.to_string().contains(UNKNOWN_VALUE)
}

fn value_at<'a>(object: Option<&'a Value>, pointer: &str) -> &'a Value {
    object
        .and_then(|object| object.pointer(pointer))
        .unwrap_or(&Value::Null)
}

fn child(pointer: &str, key: &str) -> String {
    format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
}

fn keys<'a>(first: &'a Value, second: &'a Value) -> BTreeSet<&'a String> {
    [first, second]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(serde_json::Map::keys)
        .collect()
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
        _ => false,
    }
}

fn brief(value: &Value) -> String {
    value.to_string().chars().take(200).collect()
}
