//! Applies a schema to a custom resource as the API server does: sets defaults, drops nulls and
//! finds unknown fields.

use serde_json::Value;

use super::node::SchemaNode;

/// Sets defaults recursively. A missing parent is only created if it has a default itself.
pub(super) fn apply_defaults(value: &mut Value, node: &SchemaNode) {
    if let Value::Object(map) = value {
        for (name, field) in &node.shape.fields {
            if let Some(default) = &field.default
                && !map.contains_key(name)
            {
                map.insert(name.clone(), default.clone());
            }
        }
    }

    for_each_child(value, node, &|value, node| {
        // A null that the schema forbids gets the default, like a missing field.
        if is_forbidden_null(value, node)
            && let Some(default) = &node.default
        {
            *value = default.clone();
        }
        apply_defaults(value, node);
    });
}

/// Removes null fields that are not nullable and have no default.
pub(super) fn remove_nulls(value: &mut Value, node: &SchemaNode) {
    if let Value::Object(map) = value {
        let is_dropped = |field: &SchemaNode, value: &Value| {
            is_forbidden_null(value, field) && field.default.is_none()
        };
        map.retain(|name, value| {
            !node
                .child(name)
                .is_some_and(|field| is_dropped(field, value))
        });
    }

    for_each_child(value, node, &remove_nulls);
}

/// Removes the undeclared fields at any depth below an object that preserves unknown fields.
///
/// A server-side apply accepts these fields, because its validation applies that setting to all
/// nested objects. The API server's pruning of unknown fields does not, so they are never stored.
pub(super) fn remove_tolerated_fields(value: &mut Value, node: &SchemaNode) {
    if node.shape.preserves_unknown_fields {
        for_each_child(value, node, &remove_undeclared_fields);
    } else {
        for_each_child(value, node, &remove_tolerated_fields);
    }
}

fn remove_undeclared_fields(value: &mut Value, node: &SchemaNode) {
    if let Value::Object(map) = value
        && !node.shape.preserves_unknown_fields
    {
        map.retain(|name, _| node.child(name).is_some() || is_implicit_field(name, node));
    }

    for_each_child(value, node, &remove_undeclared_fields);
}

/// A field that the schema neither declares nor preserves.
pub(super) struct UndeclaredField<'a> {
    /// List items appear as `[]`.
    pub(super) path: String,
    pub(super) name: &'a str,
    /// The object that has the field.
    pub(super) object: &'a Value,
    /// The schema of that object.
    pub(super) node: &'a SchemaNode,
    /// The object one level further up, and its schema.
    pub(super) parent: Option<(&'a Value, &'a SchemaNode)>,
}

impl UndeclaredField<'_> {
    pub(super) fn value(&self) -> &Value {
        &self.object[self.name]
    }
}

pub(super) fn collect_undeclared<'a>(
    object: &'a Value,
    node: &'a SchemaNode,
    parent: Option<(&'a Value, &'a SchemaNode)>,
    path: &str,
    undeclared: &mut Vec<UndeclaredField<'a>>,
) {
    match object {
        Value::Object(map) => {
            for (name, value) in map
                .iter()
                .filter(|(name, _)| !is_implicit_field(name, node))
            {
                let path = if path.is_empty() {
                    name.clone()
                } else {
                    format!("{path}.{name}")
                };
                match node.child(name) {
                    Some(field) => {
                        collect_undeclared(value, field, Some((object, node)), &path, undeclared);
                    }
                    None if node.shape.preserves_unknown_fields => {}
                    None => undeclared.push(UndeclaredField {
                        path,
                        name,
                        object,
                        node,
                        parent,
                    }),
                }
            }
        }
        Value::Array(list) => {
            let Some(item_schema) = node.item() else {
                return;
            };
            for item in list {
                collect_undeclared(item, item_schema, None, &format!("{path}[]"), undeclared);
            }
        }
        _ => {}
    }
}

/// Calls `visit` for each field or item that has a schema.
fn for_each_child(value: &mut Value, node: &SchemaNode, visit: &dyn Fn(&mut Value, &SchemaNode)) {
    match value {
        Value::Object(map) => {
            for (name, value) in map {
                if let Some(field) = node.child(name) {
                    visit(value, field);
                }
            }
        }
        Value::Array(list) => {
            for value in list {
                if let Some(item) = node.item() {
                    visit(value, item);
                }
            }
        }
        _ => {}
    }
}

fn is_forbidden_null(value: &Value, node: &SchemaNode) -> bool {
    value.is_null() && !node.nullable
}

/// Returns whether the field is one that every Kubernetes resource has without declaring it.
fn is_implicit_field(name: &str, node: &SchemaNode) -> bool {
    node.shape.is_resource && ["apiVersion", "kind", "metadata"].contains(&name)
}
