//! Parses a resource file into one YAML tree for each Kubernetes object.
//!
//! Each object needs a kind and a name. Lists are unwrapped in two steps, as in kustomize:
//!
//! 1. `add_only_document` unwraps a `List` that is the only document of its file. The items keep
//!    their YAML form.
//! 2. `flatten_lists` unwraps every remaining kind that ends in `List`, such as `ConfigMapList`.
//!    These items pass through JSON, and come after all other objects.

use std::collections::VecDeque;

use serde_json::Value;

use super::budget::NodeBudget;
use super::documents;
use super::error::{Result, invalid, over_limit, unsupported};
use super::json::{self, RoundTrip};
use super::node::Node;
use super::parse::{self, DuplicateKeys};
use super::resolve::Dialect;
use super::schema_comment::has_schema_comment;

#[derive(Debug, Clone)]
pub(super) struct ParsedResources {
    /// The trees, in kustomize's order.
    pub(super) nodes: Vec<Node>,
    /// Whether the file has a comment that kustomize may read as an inline schema for strategic
    /// merges.
    pub(super) has_schema_comment: bool,
}

/// Returns the objects of a file.
pub(super) fn parse_resources(bytes: &[u8], budget: &NodeBudget<'_>) -> Result<ParsedResources> {
    parse_resource_text(&documents::decode_text(bytes)?, budget)
}

pub(super) fn parse_resource_text(text: &str, budget: &NodeBudget<'_>) -> Result<ParsedResources> {
    // A build tracks renames in annotations with this prefix, so the input must not set them.
    if text.contains("internal.config.kubernetes.io/previous") {
        return Err(unsupported("an object with notes of earlier names"));
    }

    let documents = documents::split(text)?;
    let mut nodes = Vec::new();
    for document in &documents {
        // kustomize reads resources with go-yaml v3, in which `yes` and `on` are strings.
        let parse = |text: &str| parse::document(text, Dialect::V3, DuplicateKeys::Reject, budget);
        let parsed = parse(document).map_err(|error| {
            // Empty lines in place of the earlier documents make the error name the line in the file.
            let offset = document.as_ptr().addr() - text.as_ptr().addr();
            let padding = "\n".repeat(text[..offset].matches('\n').count());
            parse(&(padding + document)).err().unwrap_or(error)
        });
        match parsed? {
            Some(node) if documents.len() == 1 => add_only_document(node, &mut nodes)?,
            Some(node) if !node.is_empty() => nodes.push(node),
            _ => {}
        }
    }

    nodes.iter().try_for_each(check_metadata)?;
    Ok(ParsedResources {
        nodes: flatten_lists(nodes, budget)?,
        has_schema_comment: has_schema_comment(text),
    })
}

/// Adds the only document of a file to `nodes`, unless it is empty. If it is a `List`, adds its
/// items instead.
fn add_only_document(mut node: Node, nodes: &mut Vec<Node>) -> Result<()> {
    // kustomize recognizes a wrapper by either field. `functionConfig` holds the settings in the
    // input of a KRM function (a plugin). A `List` with that field and no `items` adds nothing.
    let is_wrapper = node.get("items").is_some() || node.get("functionConfig").is_some();
    match node.get("kind").map_or("", Node::text) {
        "ResourceList" if is_wrapper => return Err(unsupported("kind `ResourceList`")),
        "List" if is_wrapper => match node.as_map_mut().and_then(|map| map.remove("items")) {
            Some(Node::List(list)) => {
                nodes.extend(list.items.into_iter().filter(|item| !item.is_empty()));
            }
            Some(Node::Map(_)) => return Err(unsupported("`items` of a `List` that is a mapping")),
            _ => {}
        },
        _ if node.is_empty() => {}
        _ => nodes.push(node),
    }

    Ok(())
}

/// Refuses a tree without kind or name. A list needs no name.
pub(super) fn check_metadata(node: &Node) -> Result<()> {
    let text = |node: Option<&Node>| {
        node.filter(|node| !node.is_empty())
            .map_or(String::new(), |node| node.text().to_owned())
    };
    let kind = text(node.get("kind"));
    if kind.is_empty() {
        return Err(invalid("an object has no `kind`"));
    }

    let name = text(
        node.get("metadata")
            .and_then(|metadata| metadata.get("name")),
    );
    if !kind.ends_with("List") && name.is_empty() {
        return Err(invalid(format!(
            "an object of kind `{kind}` has no `metadata.name`"
        )));
    }

    Ok(())
}

/// Replaces list objects with their items, which go after all other objects.
fn flatten_lists(nodes: Vec<Node>, budget: &NodeBudget<'_>) -> Result<Vec<Node>> {
    let mut queue = VecDeque::from(nodes);
    let mut out = Vec::new();
    while let Some(node) = queue.pop_front() {
        if !node.get("kind").map_or("", Node::text).ends_with("List") {
            out.push(node);
            continue;
        }

        // kustomize usually writes a node as YAML and parses it again to get JSON, which can add
        // line breaks to a folded string (`key: >`). For a list, it skips that round trip.
        match json::from_node(&node, RoundTrip::Skipped)?.get("items") {
            None => out.push(node),
            Some(Value::Null) => {}
            Some(Value::Array(items)) => {
                let mut elements = Vec::new();
                for item in items.iter().filter(|item| !item.is_null()) {
                    // kustomize parses each item as if it were a file of its own.
                    add_only_document(json::to_node(item), &mut elements)?;
                }
                elements.iter().try_for_each(check_metadata)?;
                queue.extend(elements);
            }
            Some(other) => {
                return Err(invalid(format!(
                    "`items` is {}, not a list",
                    json::type_name(other)
                )));
            }
        }

        if queue.len() + out.len() > budget.limits.objects {
            return Err(over_limit(format!("{} objects", budget.limits.objects)));
        }
    }

    Ok(out)
}
