//! Fields that an apply leaves as null: a map in Git that is empty while the controller owned what was in it, or a null
//! that Git says. The API server refuses them in custom resources ("must be of type object"): seen live on 1.34.
//! Asked after the prediction. Must only name fields whose schema forbids null and fills in nothing.

use serde_json::Value;

use super::field::FieldPath;
use super::schema::{Form, Node};

/// Returns the paths of the nulls that the API server refuses.
pub(super) fn refused(value: &Value, node: &Node) -> Vec<String> {
    let mut found = Vec::new();
    for (key, below) in value.as_object().into_iter().flatten().filter(|(key, _)| *key != "metadata") {
        walk(below, node.field(key), &FieldPath::default().child(key), &mut found);
    }
    found
}

/// Collects them below one place.
fn walk(value: &Value, node: &Node, path: &FieldPath, found: &mut Vec<String>) {
    match value {
        Value::Null if node.shape.form == Form::Any || node.nullable || node.default.is_some() => {}
        Value::Null => found.push(path.shown()),
        Value::Object(fields) => {
            for (key, below) in fields {
                walk(below, node.field(key), &path.child(key), found);
            }
        }
        _ => {}
    }
}
