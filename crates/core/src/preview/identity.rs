//! Matches objects across the base commit (before the change), the head commit (after it) and the
//! cluster.
//!
//! An object is identified by group, kind, namespace and name. Its API version may change.

use std::collections::HashMap;

use serde_json::Value;

use super::RootChange;
use super::api_server::builtin::TABLES;
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::{ObjectId, UnversionedKey};

/// The manifests of one object before and after the change.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ManifestPair<'a> {
    pub(crate) id: &'a ObjectId,
    /// `None` if the base commit does not have the object.
    pub(crate) before: Option<&'a Value>,
    /// `None` if the head commit does not have the object.
    pub(crate) after: Option<&'a Value>,
}

/// Returns whether two IDs are equal apart from the API version.
pub(crate) fn is_same(id: &ObjectId, other: &ObjectId) -> bool {
    id.key() == other.key()
}

/// Returns whether Kubernetes itself serves the kind.
pub(crate) fn is_built_in(id: &ObjectId) -> bool {
    TABLES.groups.contains(&id.group)
}

/// Pairs the manifests of both commits, in the order of the base commit followed by new objects.
/// Their namespaces must already be resolved with `resolve_namespaces`.
pub(crate) fn pair_manifests(root_change: &RootChange) -> Vec<ManifestPair<'_>> {
    let mut pairs: Vec<ManifestPair<'_>> = Vec::new();
    let mut indexes: HashMap<UnversionedKey<&str>, usize> = HashMap::new();
    for object in &root_change.before {
        indexes.entry(object.id.key()).or_insert(pairs.len());
        pairs.push(ManifestPair {
            id: &object.id,
            before: Some(&object.value),
            after: None,
        });
    }

    for object in &root_change.after {
        let index = *indexes.entry(object.id.key()).or_insert(pairs.len());
        let is_new = index == pairs.len();
        if is_new {
            pairs.push(ManifestPair {
                id: &object.id,
                before: None,
                after: None,
            });
        }
        // Use the ID of the head commit, whose API version may differ.
        pairs[index].id = &object.id;
        pairs[index].after = Some(&object.value);
    }

    pairs
}

/// Looks up the result of reading an object, falling back to other API versions.
pub(crate) fn find_read_result<'a>(live: &'a LiveData, id: &ObjectId) -> Option<&'a ReadResult> {
    let in_other_api_version = || {
        live.objects
            .iter()
            .find(|(other, _)| is_same(other, id))
            .map(|(_, result)| result)
    };

    // If Git leaves the namespace to the controller, the result may be stored under an ID without
    // one.
    let id_without_namespace = ObjectId {
        namespace: None,
        ..id.clone()
    };
    let without_namespace = || {
        live.objects
            .iter()
            .find(|(other, _)| is_same(other, &id_without_namespace))
            .map(|(_, result)| result)
    };

    live.objects
        .get(id)
        .or_else(in_other_api_version)
        .or_else(|| without_namespace().filter(|result| matches_namespace(result, id)))
}

/// Returns whether a result that is stored without a namespace can belong to `id`.
fn matches_namespace(result: &ReadResult, id: &ObjectId) -> bool {
    match result {
        ReadResult::Found(value) => {
            let namespace = value.pointer("/metadata/namespace").and_then(Value::as_str);
            namespace.is_none() || namespace == id.namespace.as_deref()
        }
        ReadResult::Absent(_) | ReadResult::Unread(_) => true,
    }
}
