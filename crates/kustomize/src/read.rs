//! From the bytes of a file to the trees of its objects.
//!
//! Documents in order, then the elements of `List` kinds after them; what has no kind or name is an error, as in
//! kustomize. It knows nothing of folders or of who asked.

use std::collections::VecDeque;

use serde_json::Value;

use super::budget::Budget;
use super::documents;
use super::error::{Result, invalid, over_limit, unsupported};
use super::json::{self, Writing};
use super::node::Node;
use super::parse;
use super::resolve::Dialect;

#[derive(Debug, Clone)]
pub(super) struct Trees {
    /// The trees, in kustomize's order.
    pub(super) nodes: Vec<Node>,
    /// Whether a comment may be a schema hint for merges.
    pub(super) has_hint: bool,
}

/// Returns the objects of a file.
pub(super) fn trees(bytes: &[u8], budget: &Budget<'_>) -> Result<Trees> {
    trees_of_text(&documents::text_of(bytes)?, budget)
}

pub(super) fn trees_of_text(text: &str, budget: &Budget<'_>) -> Result<Trees> {
    if text.contains("internal.config.kubernetes.io/previous") {
        return Err(unsupported("an object with notes of earlier names"));
    }
    let documents = documents::split(text)?;
    let mut nodes = Vec::new();
    for document in &documents {
        if let Some(node) = parse::document(document, Dialect::V3, true, budget)? {
            take_document(node, documents.len() == 1, &mut nodes)?;
        }
    }
    nodes.iter().try_for_each(check_metadata)?;
    Ok(Trees { nodes: inline_lists(nodes, budget)?, has_hint: has_hint(text) })
}

/// Whether a comment holds a JSON object in one line.
fn has_hint(text: &str) -> bool {
    text.match_indices('#').any(|(at, _)| {
        let comment = text[at..].split('\n').next().unwrap_or_default();
        let comment = comment.trim_start_matches('#').trim();
        comment.starts_with('{') && serde_json::from_str::<Value>(comment).is_ok()
    })
}

/// Takes a document unless it is empty; a lone `List` is unwrapped at once, before its elements are looked at.
fn take_document(mut node: Node, is_only: bool, nodes: &mut Vec<Node>) -> Result<()> {
    let is_unwrapped = is_only && (node.get("items").is_some() || node.get("functionConfig").is_some());
    match node.get("kind").map_or("", Node::text) {
        "ResourceList" if is_unwrapped => return Err(unsupported("kind `ResourceList`")),
        "List" if is_unwrapped => match node.as_map_mut().and_then(|map| map.remove("items")) {
            Some(Node::List(list)) => nodes.extend(list.items.into_iter().filter(|item| !item.is_empty())),
            Some(Node::Map(_)) => return Err(unsupported("`items` of a `List` that is a mapping")),
            _ => {}
        },
        _ if node.is_empty() => {}
        _ => nodes.push(node),
    }
    Ok(())
}

/// Refuses a tree without kind or name.
pub(super) fn check_metadata(node: &Node) -> Result<()> {
    let text =
        |node: Option<&Node>| node.filter(|node| !node.is_empty()).map_or(String::new(), |node| node.text().to_owned());
    let kind = text(node.get("kind"));
    if kind.is_empty() {
        return Err(invalid("an object has no `kind`"));
    }
    if !kind.ends_with("List") && text(node.get("metadata").and_then(|metadata| metadata.get("name"))).is_empty() {
        return Err(invalid(format!("an object of kind `{kind}` has no `metadata.name`")));
    }
    Ok(())
}

/// Replaces list objects by their elements, put after everything else.
fn inline_lists(nodes: Vec<Node>, budget: &Budget<'_>) -> Result<Vec<Node>> {
    let mut queue = VecDeque::from(nodes);
    let mut out = Vec::new();
    while let Some(node) = queue.pop_front() {
        if !node.get("kind").map_or("", Node::text).ends_with("List") {
            out.push(node);
            continue;
        }
        // The elements go through JSON, which is why folded blocks are left alone here.
        match json::of_node(&node, Writing::Skipped)?.get("items") {
            None => out.push(node),
            Some(Value::Null) => {}
            Some(Value::Array(items)) => {
                let mut elements = Vec::new();
                for item in items.iter().filter(|item| !item.is_null()) {
                    take_document(json::to_node(item), true, &mut elements)?;
                }
                elements.iter().try_for_each(check_metadata)?;
                queue.extend(elements);
            }
            Some(other) => {
                return Err(invalid(format!("`items` is {}, not a list", json::kind_word(other))));
            }
        }
        if queue.len() + out.len() > budget.limits.objects {
            return Err(over_limit(format!("{} objects", budget.limits.objects)));
        }
    }
    Ok(out)
}
