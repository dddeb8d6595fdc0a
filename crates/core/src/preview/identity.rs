//! Which object is which: Git before, Git after, live and inventories name the same object by group, kind, namespace and
//! name; the version may move. Must never take two objects of different namespaces for one.

use std::collections::HashMap;

use serde_json::Value;

use super::Deployed;
use super::builtin::TABLES;
use crate::model::live::{Live, Reading};
use crate::model::object::{Key, ObjectId};

/// One object of a root: before, after, or both.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pair<'a> {
    pub(super) id: &'a ObjectId,
    /// As the base builds it.
    pub(super) before: Option<&'a Value>,
    /// As the head builds it.
    pub(super) after: Option<&'a Value>,
}

/// Returns whether two identities name the same object.
pub(super) fn is_same(one: &ObjectId, other: &ObjectId) -> bool {
    one.key() == other.key()
}

/// Returns whether Kubernetes itself serves the kind.
pub(super) fn is_built_in(id: &ObjectId) -> bool {
    TABLES.groups.contains(&id.group)
}

/// Returns the objects of a root, each once, in the order of the base and then of what the head adds; every one is where
/// the controller puts it already ([`super::placed`]).
pub(super) fn pairs(deployed: &Deployed) -> Vec<Pair<'_>> {
    let mut pairs: Vec<Pair<'_>> = Vec::new();
    let mut places: HashMap<Key<&str>, usize> = HashMap::new();
    for object in &deployed.before {
        places.entry(object.id.key()).or_insert(pairs.len());
        pairs.push(Pair { id: &object.id, before: Some(&object.value), after: None });
    }
    for object in &deployed.after {
        let place = *places.entry(object.id.key()).or_insert(pairs.len());
        if place == pairs.len() {
            pairs.push(Pair { id: &object.id, before: None, after: None });
        }
        (pairs[place].id, pairs[place].after) = (&object.id, Some(&object.value));
    }
    pairs
}

/// Returns what was read of an object: by its whole identity, else by all but the version.
pub(super) fn reading<'a>(live: &'a Live, id: &ObjectId) -> Option<&'a Reading> {
    let by_key = || live.objects.iter().find(|(other, _)| is_same(other, id)).map(|(_, reading)| reading);
    // Git may leave the namespace to the controller, and readers may have kept that.
    let unplaced = ObjectId { namespace: None, ..id.clone() };
    let without_namespace = || live.objects.iter().find(|(other, _)| is_same(other, &unplaced)).map(|(_, found)| found);
    live.objects.get(id).or_else(by_key).or_else(|| without_namespace().filter(|found| is_in(found, id)))
}

/// Returns whether a reading kept without a namespace is about an object of this one.
fn is_in(reading: &Reading, id: &ObjectId) -> bool {
    match reading {
        Reading::Found(value) => {
            let namespace = value.pointer("/metadata/namespace").and_then(Value::as_str);
            namespace.is_none() || namespace == id.namespace.as_deref()
        }
        Reading::Absent(_) | Reading::Unread(_) => true,
    }
}
