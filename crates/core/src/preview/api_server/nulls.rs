//! Detects null fields that make the apply of a custom resource fail.
//!
//! A field becomes null if Git sets it to null, or empties a map whose entries the controller
//! owned. Unless the field is nullable or has a default, the API server responds with "must be of
//! type object" (observed on Kubernetes 1.34).

use serde_json::Value;

use crate::preview::diff::field_path::FieldPath;
use crate::preview::schema::{SchemaNode, ValueType};

/// Returns the paths of the nulls that the API server refuses.
pub(crate) fn refused_fields(value: &Value, node: &SchemaNode) -> Vec<String> {
    let mut paths = Vec::new();
    for (key, child) in value
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(key, _)| *key != "metadata")
    {
        collect_nulls(
            child,
            node.child_or_any(key),
            &FieldPath::default().child(key),
            &mut paths,
        );
    }

    paths
}

fn collect_nulls(value: &Value, node: &SchemaNode, path: &FieldPath, paths: &mut Vec<String>) {
    match value {
        Value::Null
            if node.shape.value_type == ValueType::Any
                || node.nullable
                || node.default.is_some() => {}
        Value::Null => paths.push(path.dotted()),
        Value::Object(fields) => {
            for (key, child) in fields {
                collect_nulls(child, node.child_or_any(key), &path.child(key), paths);
            }
        }
        _ => {}
    }
}
