//! Parses and identifies Kubernetes objects, without leeward's own model of them.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The start of the text that stands for a variable whose value is not in Git.
pub(super) const UNKNOWN_VALUE: &str = "not-in-git-";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct ObjectId {
    pub(super) group: String,
    pub(super) kind: String,
    pub(super) namespace: String,
    pub(super) name: String,
}

impl ObjectId {
    pub(super) fn of(object: &Value) -> Self {
        Self {
            group: group(object).to_owned(),
            kind: text(object, "/kind").to_owned(),
            namespace: text(object, "/metadata/namespace").to_owned(),
            name: text(object, "/metadata/name").to_owned(),
        }
    }

    /// Returns whether the kind is known to have no namespace.
    pub(super) fn is_cluster_scoped(&self) -> bool {
        let kinds = [
            "APIService",
            "CSIDriver",
            "CustomResourceDefinition",
            "MutatingWebhookConfiguration",
            "Namespace",
            "Node",
            "PersistentVolume",
            "ValidatingAdmissionPolicy",
            "ValidatingAdmissionPolicyBinding",
            "ValidatingWebhookConfiguration",
        ];
        kinds.contains(&self.kind.as_str())
            || (self.kind.starts_with("Cluster") && self.kind != "Cluster")
            || self.kind.ends_with("Class")
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace.is_empty() {
            write!(formatter, "{} {}", self.kind, self.name)
        } else {
            write!(formatter, "{} {}/{}", self.kind, self.namespace, self.name)
        }
    }
}

/// Returns the string at a JSON pointer, or the empty string.
pub(super) fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value
        .pointer(pointer)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

/// Returns the list at a JSON pointer, or an empty list.
pub(super) fn items<'a>(value: &'a Value, pointer: &str) -> &'a [Value] {
    value
        .pointer(pointer)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

/// Returns the entries of the map at a JSON pointer.
pub(super) fn entries<'a>(
    value: &'a Value,
    pointer: &str,
) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    value
        .pointer(pointer)
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
}

/// Returns a string without quotes, and any other value as JSON.
pub(super) fn unquoted(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn group(object: &Value) -> &str {
    text(object, "/apiVersion")
        .split_once('/')
        .map_or("", |(group, _)| group)
}

pub(super) fn is_object(document: &Value) -> bool {
    ["/apiVersion", "/kind", "/metadata/name"]
        .into_iter()
        .all(|pointer| !text(document, pointer).is_empty())
}

/// Parses a YAML stream up to the first document that is invalid, such as a template.
pub(super) fn parse_documents(stream: &str) -> Vec<Value> {
    let mut documents: Vec<Value> = serde_yaml::Deserializer::from_str(stream)
        .map_while(|document| Value::deserialize(document).ok())
        .filter(|document| !document.is_null())
        .collect();
    documents.iter_mut().for_each(apply_merge_keys);
    documents
}

fn apply_merge_keys(value: &mut Value) {
    match value {
        Value::Array(list) => list.iter_mut().for_each(apply_merge_keys),
        Value::Object(map) => {
            map.values_mut().for_each(apply_merge_keys);
            let sources = match map.remove("<<") {
                Some(Value::Array(sources)) => sources,
                source => source.into_iter().collect(),
            };
            for (key, inherited) in sources.iter().flat_map(|source| entries(source, "")) {
                map.entry(key).or_insert_with(|| inherited.clone());
            }
        }
        _ => {}
    }
}
