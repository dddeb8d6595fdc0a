//! What the API server does to an object of a custom resource that it takes: fills in defaults, and drops nulls where none
//! may be. Must do it in the server's way, also where that looks odd: a default goes into an object that
//! is there and makes none, unless the object itself has a default.

use serde_json::Value;

use super::shape::Node;

/// Fills in the defaults below a place.
pub(super) fn defaulted(value: &mut Value, node: &Node) {
    if let Value::Object(map) = value {
        for (name, field) in &node.shape.fields {
            if let Some(default) = field.default.as_ref().filter(|_| !map.contains_key(name)) {
                map.insert(name.clone(), default.clone());
            }
        }
    }
    below(value, node, &|value, node| {
        if let Some(default) = node.default.as_ref().filter(|_| is_stray_null(value, node)) {
            *value = default.clone();
        }
        defaulted(value, node);
    });
}

/// Drops the nulls of fields that may have none and have no default.
pub(super) fn without_nulls(value: &mut Value, node: &Node) {
    if let Value::Object(map) = value {
        let is_dropped = |field: &Node, value: &Value| is_stray_null(value, field) && field.default.is_none();
        map.retain(|name, value| !node.child(name).is_some_and(|field| is_dropped(field, value)));
    }
    below(value, node, &without_nulls);
}

/// Notes the fields below a place that are unknown and that nothing keeps; an item of a list is written `[]`.
pub(super) fn undeclared(value: &Value, node: &Node, path: &str, found: &mut Vec<String>) {
    match value {
        Value::Object(map) => {
            for (name, value) in map.iter().filter(|(name, _)| !is_of_object(name, node)) {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                match node.child(name) {
                    Some(field) => undeclared(value, field, &path, found),
                    None if node.shape.preserves || found.contains(&path) => {}
                    None => found.push(path),
                }
            }
        }
        Value::Array(list) => {
            for (value, item) in list.iter().filter_map(|value| Some((value, node.item()?))) {
                undeclared(value, item, &format!("{path}[]"), found);
            }
        }
        _ => {}
    }
}

/// Does something to each part of a value that its place describes.
fn below(value: &mut Value, node: &Node, act: &dyn Fn(&mut Value, &Node)) {
    match value {
        Value::Object(map) => {
            for (name, value) in map {
                node.child(name).into_iter().for_each(|field| act(value, field));
            }
        }
        Value::Array(list) => {
            for value in list {
                node.item().into_iter().for_each(|item| act(value, item));
            }
        }
        _ => {}
    }
}

fn is_stray_null(value: &Value, node: &Node) -> bool {
    value.is_null() && !node.nullable
}

/// Returns whether a field is one that every whole object has, whatever its place declares.
fn is_of_object(name: &str, node: &Node) -> bool {
    node.shape.embeds && ["apiVersion", "kind", "metadata"].contains(&name)
}
