//! Paths to the fields of an object, convertible to JSON pointers (RFC 6901) and to dotted
//! notation.

use serde_json::Value;

use crate::model::object::child_pointer;

/// The keys that lead from the top of an object to a field. A key may contain dots and slashes.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FieldPath(Vec<String>);

impl FieldPath {
    /// Parses a JSON pointer.
    pub(crate) fn parse(pointer: &str) -> Self {
        let steps = pointer
            .split('/')
            .skip(1)
            .map(|step| step.replace("~1", "/").replace("~0", "~"));
        Self(steps.collect())
    }

    /// Returns this path with `step` appended.
    pub(crate) fn child(&self, step: &str) -> Self {
        let mut steps = self.0.clone();
        steps.push(step.to_owned());
        Self(steps)
    }

    pub(crate) fn steps(&self) -> &[String] {
        &self.0
    }

    /// Returns the RFC 6901 pointer.
    pub(crate) fn pointer(&self) -> String {
        self.0
            .iter()
            .fold(String::new(), |pointer, step| child_pointer(&pointer, step))
    }

    /// Formats the path for display: `spec.backup.storages.minio-b`, `metadata.annotations[a.b/c]`.
    pub(crate) fn dotted(&self) -> String {
        let mut text = String::new();
        for step in &self.0 {
            if step.contains(['.', '/', ' ']) {
                text.extend(["[", step, "]"]);
            } else {
                text.push_str(if text.is_empty() { "" } else { "." });
                text.push_str(step);
            }
        }
        text
    }

    pub(crate) fn get<'a>(&self, value: &'a Value) -> Option<&'a Value> {
        value.pointer(&self.pointer())
    }

    /// Sets the field, creating missing parent maps. Does nothing if a parent is a scalar or a
    /// missing list item.
    pub(crate) fn set(&self, value: &mut Value, new: Value) {
        let target = self.0.iter().try_fold(value, |parent, step| match parent {
            Value::Object(_) | Value::Null => Some(&mut parent[step.as_str()]),
            Value::Array(items) => items.get_mut(step.parse::<usize>().ok()?),
            _ => None,
        });
        if let Some(target) = target {
            *target = new;
        }
    }

    /// Removes the field if its parent is a map.
    pub(crate) fn remove(&self, value: &mut Value) {
        let Some((last, parent_steps)) = self.0.split_last() else {
            return;
        };
        if let Some(Value::Object(fields)) =
            value.pointer_mut(&Self(parent_steps.to_vec()).pointer())
        {
            fields.remove(last);
        }
    }
}

/// Returns whether a value is null, false, or an empty string, list or map.
pub(crate) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(true) | Value::Number(_) => false,
    }
}

/// Returns whether two JSON pointers are equal, or one is below the other.
pub(crate) fn pointers_overlap(first: &str, second: &str) -> bool {
    is_within(first, second) || is_within(second, first)
}

/// Returns whether the JSON pointer `inner` is equal to `outer` or below it.
pub(crate) fn is_within(inner: &str, outer: &str) -> bool {
    inner
        .strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn formats_as_pointer_and_in_dotted_notation() {
        let path = FieldPath::default()
            .child("metadata")
            .child("annotations")
            .child("a.b/c~d");
        assert_eq!(path.pointer(), "/metadata/annotations/a.b~1c~0d");
        assert_eq!(path.dotted(), "metadata.annotations[a.b/c~d]");
        assert_eq!(FieldPath::parse(&path.pointer()), path);
    }

    #[test]
    fn reads_and_writes_in_maps_and_lists_and_removes_from_maps() {
        let mut value = json!({"a": [{"b": 1}]});
        let path = FieldPath::parse("/a/0/b");
        assert_eq!(path.get(&value), Some(&json!(1)));
        path.set(&mut value, json!(2));
        FieldPath::parse("/c/d").set(&mut value, json!(true));
        assert_eq!(value, json!({"a": [{"b": 2}], "c": {"d": true}}));
        FieldPath::parse("/c/d").remove(&mut value);
        FieldPath::parse("/x/y").remove(&mut value);
        assert_eq!(value, json!({"a": [{"b": 2}], "c": {}}));
    }

    #[test]
    fn a_field_is_related_to_its_parts_and_not_to_its_neighbours() {
        assert!(
            pointers_overlap("/spec/a", "/spec/a/b") && pointers_overlap("/spec/a/b", "/spec/a")
        );
        assert!(pointers_overlap("/spec/a", ""));
        assert!(!pointers_overlap("/spec/a", "/spec/ab"));
    }
}
