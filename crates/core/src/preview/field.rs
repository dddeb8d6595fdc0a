//! Where a field lies: steps from the top of an object, as RFC 6901 pointer and as people write it.
//! Every part of the preview names fields with it. Must never be built from a text with guessed separators.

use serde_json::Value;

use crate::model::object::below;

/// The way to a field.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FieldPath(Vec<String>);

impl FieldPath {
    /// Returns the way that an RFC 6901 pointer writes.
    pub(super) fn parse(pointer: &str) -> Self {
        let steps = pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~"));
        Self(steps.collect())
    }

    /// Returns the way one step further.
    pub(super) fn child(&self, step: &str) -> Self {
        let mut steps = self.0.clone();
        steps.push(step.to_owned());
        Self(steps)
    }

    pub(super) fn steps(&self) -> &[String] {
        &self.0
    }

    /// Returns the RFC 6901 pointer.
    pub(super) fn pointer(&self) -> String {
        self.0.iter().fold(String::new(), |pointer, step| below(&pointer, step))
    }

    /// Returns the way as people write it: `spec.backup.storages.minio-b`, `metadata.annotations[a.b/c]`.
    pub(super) fn shown(&self) -> String {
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

    pub(super) fn get<'a>(&self, value: &'a Value) -> Option<&'a Value> {
        value.pointer(&self.pointer())
    }

    /// Writes a value there, making the maps on the way; does nothing where the way leads through something else.
    pub(super) fn set(&self, value: &mut Value, new: Value) {
        let place = self.0.iter().try_fold(value, |at, step| match at {
            Value::Object(_) | Value::Null => Some(&mut at[step.as_str()]),
            Value::Array(items) => items.get_mut(step.parse::<usize>().ok()?),
            _ => None,
        });
        if let Some(place) = place {
            *place = new;
        }
    }

    /// Takes a field of a map away.
    pub(super) fn remove(&self, value: &mut Value) {
        let Some((last, way)) = self.0.split_last() else { return };
        if let Some(Value::Object(fields)) = value.pointer_mut(&Self(way.to_vec()).pointer()) {
            fields.remove(last);
        }
    }
}

/// Returns whether a value says nothing.
pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(true) | Value::Number(_) => false,
    }
}

/// Returns whether two pointers name the same field, or one a part of the other.
pub(super) fn related(one: &str, other: &str) -> bool {
    within(one, other) || within(other, one)
}

/// Returns whether a pointer names a field or a part of it.
pub(super) fn within(inner: &str, outer: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn writes_a_way_for_programs_and_for_people() {
        let path = FieldPath::default().child("metadata").child("annotations").child("a.b/c~d");
        assert_eq!(path.pointer(), "/metadata/annotations/a.b~1c~0d");
        assert_eq!(path.shown(), "metadata.annotations[a.b/c~d]");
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
        assert!(related("/spec/a", "/spec/a/b") && related("/spec/a/b", "/spec/a"));
        assert!(!related("/spec/a", "/spec/ab"));
    }
}
