//! Recognizes the YAML documents that have only a part of a cluster, or a cluster inside them.

use serde_json::Value;

use super::text::{defines_cluster, defines_everest_cluster, is_reference};
use super::{EVEREST_GROUP, Tool};
use crate::discovery::documents;
use crate::model::object::{Object, PXC_KIND};

/// The parameters of Ansible's module `k8s` that take an object.
const ANSIBLE_PARAMETERS: [&str; 2] = ["definition", "resource_definition"];

/// A cluster that another tool creates from a YAML document.
pub(in crate::discovery) struct EmbeddedCluster {
    pub(in crate::discovery) tool: Tool,
    /// The cluster or Everest's `DatabaseCluster`, unless it is in a string.
    pub(in crate::discovery) object: Option<Object>,
}

/// Returns whether an object of the cluster's kind looks like a patch or a test's assertion.
pub(in crate::discovery) fn is_fragment(object: &Value) -> bool {
    match object.get("spec") {
        Some(spec) => is_partial_spec(spec),
        None => object.get("status").is_some(),
    }
}

pub(super) fn is_partial_spec(spec: &Value) -> bool {
    let has_nodes = spec.get("pxc").is_some_and(|nodes| {
        (nodes.get("volumeSpec").is_some() && nodes.get("size").is_some())
            || spec.pointer("/backup/storages").is_some()
    });
    spec.is_object() && spec.get("crVersion").is_none() && !has_nodes
}

/// Returns the clusters of a YAML file that are not documents of their own.
pub(in crate::discovery) fn find_embedded(text: &str) -> Vec<EmbeddedCluster> {
    let is_wanted = |part: &str| part.contains(PXC_KIND) || part.contains(EVEREST_GROUP);
    let parsed = documents::parse_matching(text, is_wanted);

    let mut found = Vec::new();
    for document in &parsed.values {
        let tool = match document["kind"].as_str() {
            Some(PXC_KIND | "CustomResourceDefinition") => continue,
            Some(kind) => Tool::Controller(kind.to_owned()),
            None => Tool::Template,
        };
        collect(document, &tool, &mut found);
    }

    if found.is_empty() && defines_everest_cluster(text) {
        found.push(EmbeddedCluster {
            tool: Tool::Everest,
            object: None,
        });
    }
    found
}

fn collect(value: &Value, tool: &Tool, found: &mut Vec<EmbeddedCluster>) {
    match value {
        Value::String(text) if text.contains("spec") && defines_cluster(text, &Tool::Script) => {
            found.push(EmbeddedCluster {
                tool: tool.clone(),
                object: None,
            });
        }
        Value::Array(items) => {
            for item in items {
                collect(item, tool, found);
            }
        }
        Value::Object(_) if is_everest_cluster(value) => found.push(EmbeddedCluster {
            tool: Tool::Everest,
            object: Some(Object::new(value.clone())),
        }),
        // A list of partial objects that no known tool reads is a list of patches.
        Value::Object(_)
            if value["kind"] == PXC_KIND && *tool == Tool::Template && is_fragment(value) => {}
        Value::Object(fields)
            if value["kind"] == PXC_KIND
                && (fields.contains_key("spec") || *tool == Tool::Ansible) =>
        {
            found.push(EmbeddedCluster {
                tool: tool.clone(),
                object: Some(Object::new(value.clone())),
            });
        }
        // Such an Ansible task creates nothing.
        Value::Object(_) if value["state"] == "absent" || value["state"] == "patched" => {}
        Value::Object(fields) => {
            for (name, child) in fields {
                if ANSIBLE_PARAMETERS.contains(&name.as_str()) && *tool == Tool::Template {
                    collect(child, &Tool::Ansible, found);
                } else if !is_reference(name) {
                    collect(child, tool, found);
                }
            }
        }
        _ => {}
    }
}

fn is_everest_cluster(value: &Value) -> bool {
    let api_version = value["apiVersion"].as_str().unwrap_or_default();
    api_version.starts_with(EVEREST_GROUP)
        && value["kind"] == "DatabaseCluster"
        && value["spec"]["engine"]["type"] == "pxc"
}
