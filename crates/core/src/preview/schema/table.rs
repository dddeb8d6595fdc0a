//! The documents embedded in the program: what an API server says of the kinds of Kubernetes and of the operator, as far as it is
//! read here. `tables/SOURCE.md` says where they come from; they are generated, never written by hand.

use std::sync::LazyLock;

use serde_json::Value;

use super::read;
use super::shape::Node;
use crate::model::object::{ObjectId, PXC_GROUP};

/// The kinds of Kubernetes.
static KUBERNETES: LazyLock<Value> = LazyLock::new(|| parsed(include_str!("tables/kubernetes-1.34.json")));
/// The operator's kinds by the operator's minor version.
static OPERATORS: [(&str, LazyLock<Value>); 9] = [
    ("1.12", LazyLock::new(|| parsed(include_str!("tables/pxc-1.12.0.json")))),
    ("1.13", LazyLock::new(|| parsed(include_str!("tables/pxc-1.13.0.json")))),
    ("1.14", LazyLock::new(|| parsed(include_str!("tables/pxc-1.14.1.json")))),
    ("1.15", LazyLock::new(|| parsed(include_str!("tables/pxc-1.15.1.json")))),
    ("1.16", LazyLock::new(|| parsed(include_str!("tables/pxc-1.16.1.json")))),
    ("1.17", LazyLock::new(|| parsed(include_str!("tables/pxc-1.17.0.json")))),
    ("1.18", LazyLock::new(|| parsed(include_str!("tables/pxc-1.18.0.json")))),
    ("1.19", LazyLock::new(|| parsed(include_str!("tables/pxc-1.19.0.json")))),
    ("1.20", LazyLock::new(|| parsed(include_str!("tables/pxc-1.20.0.json")))),
];
/// The metadata that every object has.
pub(super) static METADATA: LazyLock<Node> = LazyLock::new(|| {
    let namespace = ObjectId::within(("", "v1", "Namespace"), ("", ""));
    let root = read::of_document(&KUBERNETES, &namespace);
    root.and_then(|root| root.child("metadata").cloned()).unwrap_or_else(Node::anything)
});

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).expect("the documents are JSON")
}

/// Returns the root of an object's kind and what it comes from: `operator 1.20.0`.
pub(super) fn embedded(id: &ObjectId, operator: Option<&str>) -> Option<(Node, &'static str)> {
    let is_operators = id.group == PXC_GROUP;
    let document = if is_operators { of_operator(operator?)? } else { &*KUBERNETES };
    let root = read::of_document(document, id)?;
    let root = if is_operators { read::with_metadata(root) } else { root };
    Some((root, document["info"]["title"].as_str().unwrap_or_default()))
}

/// Returns the document of a version: a patch release has the fields of its minor.
fn of_operator(version: &str) -> Option<&'static Value> {
    let mut parts = version.trim_start_matches('v').split('.');
    let minor = format!("{}.{}", parts.next()?, parts.next()?);
    OPERATORS.iter().find(|(known, _)| *known == minor).map(|(_, document)| &**document)
}
