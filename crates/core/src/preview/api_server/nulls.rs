//! Detects null fields that make the apply of a custom resource fail.
//!
//! A field becomes null if Git sets it to null, or empties a map whose entries the controller
//! owned. Unless the field is nullable or has a default, the API server responds with "must be of
//! type object" (observed on Kubernetes 1.34).

use serde_json::Value;

use crate::preview::diff::field_path::FieldPath;
use crate::preview::schema::{SchemaNode, ValueType};

/// Returns the paths of the nulls that the API server refuses.
pub(crate) fn refused_fields(object: &Value, schema: &SchemaNode) -> Vec<String> {
    let mut paths = Vec::new();
    for (key, value) in object.as_object().into_iter().flatten() {
        // The API server does not validate `metadata` against the CRD. It decodes it into its own
        // type, where a null is the same as a missing field.
        if key != "metadata" {
            let path = FieldPath::default().child(key);
            collect_nulls(value, schema.child_or_any(key), &path, &mut paths);
        }
    }

    paths
}

fn collect_nulls(value: &Value, node: &SchemaNode, path: &FieldPath, paths: &mut Vec<String>) {
    match value {
        Value::Null if !accepts_null(node) => paths.push(path.dotted()),
        Value::Object(fields) => {
            for (key, child) in fields {
                collect_nulls(child, node.child_or_any(key), &path.child(key), paths);
            }
        }
        // Nulls inside list items are not modelled. Only a dry run shows whether they are refused.
        _ => {}
    }
}

fn accepts_null(node: &SchemaNode) -> bool {
    node.shape.value_type == ValueType::Any || node.nullable || node.default.is_some()
}
