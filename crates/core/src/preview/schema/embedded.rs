//! OpenAPI documents embedded in leeward, for use when the cluster's own were not read.
//!
//! They cover common Kubernetes kinds and the Percona operator's. `tables/SOURCE.md` explains how
//! they are generated.

use std::collections::HashSet;
use std::sync::LazyLock;

use serde_json::Value;

use super::node::SchemaNode;
use super::openapi;
use crate::model::object::{ObjectId, PXC_GROUP};

/// The kinds of Kubernetes.
static KUBERNETES: LazyLock<Value> =
    LazyLock::new(|| parse(include_str!("tables/kubernetes-1.34.json")));
/// The operator's kinds by the operator's minor version.
static OPERATORS: [(&str, LazyLock<Value>); 9] = [
    (
        "1.12",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.12.0.json"))),
    ),
    (
        "1.13",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.13.0.json"))),
    ),
    (
        "1.14",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.14.1.json"))),
    ),
    (
        "1.15",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.15.1.json"))),
    ),
    (
        "1.16",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.16.1.json"))),
    ),
    (
        "1.17",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.17.0.json"))),
    ),
    (
        "1.18",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.18.0.json"))),
    ),
    (
        "1.19",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.19.0.json"))),
    ),
    (
        "1.20",
        LazyLock::new(|| parse(include_str!("tables/pxc-1.20.0.json"))),
    ),
];
/// The metadata that every object has.
pub(super) static METADATA: LazyLock<SchemaNode> = LazyLock::new(|| {
    // Every built-in kind has the same `metadata`, so take it from any of them.
    let namespace = ObjectId::namespaced("", "v1", "Namespace", "", "");
    let root = openapi::parse_document(&KUBERNETES, &namespace);
    root.and_then(|root| root.child("metadata").cloned())
        .unwrap_or_else(SchemaNode::anything)
});

fn parse(text: &str) -> Value {
    serde_json::from_str(text).expect("the documents are JSON")
}

/// Returns whether a kind of Kubernetes or of the newest operator has a field with this name.
pub(crate) fn is_field_name(name: &str) -> bool {
    static NAMES: LazyLock<HashSet<&str>> = LazyLock::new(|| {
        let [.., (_, newest_operator)] = &OPERATORS;
        let mut names = HashSet::new();
        collect_field_names(&KUBERNETES, &mut names);
        collect_field_names(newest_operator, &mut names);
        names
    });
    NAMES.contains(name)
}

fn collect_field_names<'a>(schema: &'a Value, names: &mut HashSet<&'a str>) {
    if let Some(fields) = schema["properties"].as_object() {
        names.extend(fields.keys().map(String::as_str));
    }
    for (_, child) in schema.as_object().into_iter().flatten() {
        collect_field_names(child, names);
    }
}

/// Returns the schema of an object's kind and the title of its document, such as `operator 1.20.0`.
pub(super) fn find_schema(
    id: &ObjectId,
    operator_version: Option<&str>,
) -> Option<(SchemaNode, &'static str)> {
    let (document, root) = if id.group == PXC_GROUP {
        let document = operator_document(operator_version?)?;
        let root = openapi::parse_document(document, id)?;
        // The operator's documents come from CRDs, which do not describe `metadata`.
        (document, openapi::with_metadata(root))
    } else {
        (&*KUBERNETES, openapi::parse_document(&KUBERNETES, id)?)
    };

    Some((root, document["info"]["title"].as_str().unwrap_or_default()))
}

/// Returns the document for an operator version. All patch releases of a minor version share one.
fn operator_document(version: &str) -> Option<&'static Value> {
    let mut parts = version.trim_start_matches('v').split('.');
    let minor = format!("{}.{}", parts.next()?, parts.next()?);
    OPERATORS
        .iter()
        .find(|(known, _)| *known == minor)
        .map(|(_, document)| &**document)
}
