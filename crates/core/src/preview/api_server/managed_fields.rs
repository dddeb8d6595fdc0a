//! Parses `metadata.managedFields`, which records the fields that each field manager owns.
//!
//! Each manager lists its fields as a tree in the `fieldsV1` format. For example,
//! `{"f:spec": {"f:replicas": {}}}` means that it owns `spec.replicas`.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::preview::diff::field_path::FieldPath;
use crate::preview::schema::{ListMerge, SchemaNode};

/// One step of a path in `fieldsV1`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PathElement {
    /// `f:name`: a key of a map.
    Field(String),
    /// `k:{…}`: an item of a list by its keys, as JSON with sorted keys.
    Key(String),
    /// `v:…`: an item of a set.
    Value(String),
    /// `i:0`: a list item by its index.
    Index(String),
}

/// A set of field paths, stored as a tree.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FieldSet {
    /// Whether the path to this node is itself in the set. `fieldsV1` writes that as `.` or as an
    /// empty leaf.
    pub(crate) is_member: bool,
    pub(crate) children: BTreeMap<PathElement, Self>,
}

/// Where a field manager wrote: to the object itself, or to one of its subresources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Endpoint {
    MainResource,
    Status,
    Scale,
    OtherSubresource,
}

/// One entry of `managedFields`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FieldManager {
    pub(crate) name: String,
    /// Whether the operation was `Apply` rather than `Update`.
    pub(crate) is_apply: bool,
    pub(crate) endpoint: Endpoint,
    /// The time of the last write, in RFC 3339 format.
    pub(crate) time: Option<String>,
    pub(crate) fields: FieldSet,
}

impl FieldSet {
    /// Parses a `fieldsV1` value.
    pub(crate) fn parse(fields: &Value) -> Self {
        let mut set = Self::default();
        for (key, nested) in fields.as_object().into_iter().flatten() {
            if key == "." {
                set.is_member = true;
            } else if let Some(step) = parse_element(key) {
                let mut child = Self::parse(nested);
                child.is_member |= child.children.is_empty();
                set.children.insert(step, child);
            }
        }

        set
    }

    /// Returns the set of all paths in `value`.
    pub(crate) fn from_value(value: &Value, node: &SchemaNode) -> Self {
        let mut set = Self {
            is_member: true,
            children: BTreeMap::new(),
        };
        match value {
            Value::Object(fields) if node.is_granular() => {
                for (key, child) in fields {
                    set.children.insert(
                        PathElement::Field(key.clone()),
                        Self::from_value(child, node.child_or_any(key)),
                    );
                }
            }
            Value::Array(items) => {
                for item in items {
                    if let Some(step) = item_key(item, &node.server_merge) {
                        set.children
                            .insert(step, Self::from_value(item, node.item_or_any()));
                    }
                }
            }
            _ => {}
        }

        set
    }

    /// Adds another set.
    pub(crate) fn add(&mut self, other: &Self) {
        self.is_member |= other.is_member;
        for (step, child) in &other.children {
            self.children.entry(step.clone()).or_default().add(child);
        }
    }

    /// Returns whether a direct child is in the set.
    ///
    /// `is_declared` means that the child is a named field of the schema, not a map entry or list
    /// item. Like the API server, this counts such a field if only a descendant is in the set.
    pub(crate) fn has_child(&self, step: &PathElement, is_declared: bool) -> bool {
        self.children
            .get(step)
            .is_some_and(|child| child.is_member || (is_declared && !child.children.is_empty()))
    }

    /// Returns whether the set has the path, a descendant of it, or an ancestor that is owned as a
    /// whole.
    pub(crate) fn touches(&self, steps: &[String]) -> bool {
        let Some((first, rest)) = steps.split_first() else {
            return self.is_member || !self.children.is_empty();
        };
        match self.children.get(&PathElement::Field(first.clone())) {
            Some(child) => (child.is_member && child.children.is_empty()) || child.touches(rest),
            None => false,
        }
    }

    /// Returns whether exactly this path of keys is in the set.
    pub(crate) fn contains(&self, steps: &[String]) -> bool {
        match steps.split_first() {
            None => self.is_member,
            Some((first, rest)) => self
                .children
                .get(&PathElement::Field(first.clone()))
                .is_some_and(|set| set.contains(rest)),
        }
    }

    /// Returns the paths of all leaves, prefixed with `path`.
    pub(crate) fn leaves(&self, path: &FieldPath) -> Vec<FieldPath> {
        let child_leaves = |(step, child): (&PathElement, &Self)| {
            let PathElement::Field(key) = step else {
                return Vec::new();
            };

            let path = path.child(key);
            // List items have no stable JSON pointer, so a partly owned list counts as one leaf.
            let is_map = child
                .children
                .keys()
                .all(|step| matches!(step, PathElement::Field(_)));
            let inner = if is_map {
                child.leaves(&path)
            } else {
                Vec::new()
            };

            if inner.is_empty() { vec![path] } else { inner }
        };

        self.children.iter().flat_map(child_leaves).collect()
    }
}

/// Parses a key of `fieldsV1`.
fn parse_element(key: &str) -> Option<PathElement> {
    let (kind, text) = key.split_once(':')?;
    match kind {
        "f" => Some(PathElement::Field(text.to_owned())),
        "k" => {
            let keys: BTreeMap<String, Value> = serde_json::from_str(text).ok()?;
            Some(PathElement::Key(canonical_json(&keys)))
        }
        "v" => Some(PathElement::Value(
            serde_json::from_str::<Value>(text).ok()?.to_string(),
        )),
        "i" => Some(PathElement::Index(text.to_owned())),
        _ => None,
    }
}

/// Returns the keys of an item as JSON with sorted keys.
fn canonical_json(keys: &BTreeMap<String, Value>) -> String {
    let fields: Vec<String> = keys
        .iter()
        .map(|(key, value)| format!("{key:?}:{value}"))
        .collect();
    format!("{{{}}}", fields.join(","))
}

/// Returns the element that identifies a list item. `None` if the list is atomic or the item has no
/// merge key.
pub(crate) fn item_key(item: &Value, merge: &ListMerge) -> Option<PathElement> {
    match merge {
        ListMerge::Atomic => None,
        ListMerge::Set => Some(PathElement::Value(item.to_string())),
        ListMerge::Map(keys) => {
            let mut key_values = BTreeMap::new();
            for key in keys {
                // The protocol of a port is the only merge key in built-in kinds that has a
                // default.
                let default = (key == "protocol").then(|| Value::from("TCP"));
                if let Some(value) = item.get(key).cloned().or(default) {
                    key_values.insert(key.clone(), value);
                }
            }
            (!key_values.is_empty()).then(|| PathElement::Key(canonical_json(&key_values)))
        }
    }
}

/// Returns the field managers of an object. `None` means that ownership is unknown, not that fields
/// have no owner.
pub(crate) fn field_managers(live: &Value) -> Option<Vec<FieldManager>> {
    let entries = live.pointer("/metadata/managedFields")?.as_array()?;
    (!entries.is_empty()).then(|| entries.iter().map(parse_manager).collect())
}

fn parse_manager(entry: &Value) -> FieldManager {
    let text = |name: &str| entry.get(name).and_then(Value::as_str);
    FieldManager {
        name: text("manager").unwrap_or_default().to_owned(),
        is_apply: text("operation") == Some("Apply"),
        endpoint: match text("subresource") {
            None | Some("") => Endpoint::MainResource,
            Some("status") => Endpoint::Status,
            Some("scale") => Endpoint::Scale,
            Some(_) => Endpoint::OtherSubresource,
        },
        time: text("time").map(str::to_owned),
        fields: entry.get("fieldsV1").map_or_default(FieldSet::parse),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reads_members_keys_and_values() {
        let set = FieldSet::parse(&json!({
            "f:spec": {"f:a": {".": {}, "f:b": {}}, "f:list": {"k:{\"name\":\"x\",\"a\":1}": {".": {}, "f:c": {}}},
                "f:set": {"v:\"y\"": {}}},
        }));
        let steps = |text: &str| text.split('.').map(str::to_owned).collect::<Vec<_>>();
        assert!(
            set.contains(&steps("spec.a"))
                && set.contains(&steps("spec.a.b"))
                && !set.contains(&steps("spec"))
        );
        assert!(
            set.touches(&steps("spec"))
                && set.touches(&steps("spec.a.b"))
                && !set.touches(&steps("spec.a.c"))
        );

        let list = &set.children[&PathElement::Field("spec".into())].children
            [&PathElement::Field("list".into())];
        let merge = ListMerge::Map(vec!["name".into(), "a".into()]);
        let item = item_key(&json!({"a": 1, "name": "x", "c": 2}), &merge).unwrap();
        let is_declared = false;
        assert!(list.has_child(&item, is_declared));
    }

    #[test]
    fn missing_or_empty_managed_fields_are_unknown() {
        assert_eq!(field_managers(&json!({"metadata": {"name": "x"}})), None);
        assert_eq!(
            field_managers(&json!({"metadata": {"managedFields": []}})),
            None
        );
    }
}
