//! The writes kustomize makes to trees, with their side effects: kept styles, shared nodes, created parents.
//!
//! Used by the transformers. Each function is one write of kustomize's; none of them decides whether to write.

use std::sync::Arc;

use super::budget::Budget;
use super::error::{BuildError, Result, invalid};
use super::node::{Map, Node, Scalar, Style, Tag};
use super::options::Limits;
use super::parse;
use super::resolve::{Dialect, Resolved, resolve};

/// Returns the map at `key`, created when absent.
pub(super) fn lookup_or_create_map<'a>(node: &'a mut Node, key: &str) -> Result<&'a mut Map> {
    let Node::Map(map) = node else { return Err(wrong_kind("a mapping", node)) };
    let at = map.entries.iter().position(|(name, _)| &*name.value == key).unwrap_or_else(|| {
        map.push(key, Node::empty_map());
        map.entries.len() - 1
    });
    match &mut map.entries[at].1 {
        Node::Map(inner) => Ok(inner),
        other => Err(wrong_kind("a mapping", other)),
    }
}

/// The error for a node of another kind than a path needs.
pub(super) fn wrong_kind(expected: &str, node: &Node) -> BuildError {
    invalid(format!("wrong node kind: expected {expected} but got {}", node.kind_word()))
}

/// Writes over the content of a scalar, keeping its style.
pub(super) fn set_scalar(node: &mut Node, value: &str, tag: Tag) -> Result<()> {
    let Node::Scalar(scalar) = node else { return Err(wrong_kind("a scalar", node)) };
    scalar.value = Arc::from(value);
    scalar.tag = tag;
    Ok(())
}

/// Sets an annotation as kustomize sets its notes.
pub(super) fn set_annotation(node: &mut Node, key: &str, value: &str) -> Result<()> {
    lookup_or_create_map(node, "metadata")?;
    let metadata = node.as_map_mut().and_then(|map| map.get_mut("metadata")).expect("it is there");
    if metadata.get("annotations").is_some_and(|node| matches!(node, Node::Scalar(_)) || node.is_empty()) {
        metadata.as_map_mut().and_then(|map| map.remove("annotations"));
    }
    let annotations = lookup_or_create_map(metadata, "annotations")?;
    match annotations.get_mut(key) {
        Some(field @ Node::Scalar(_)) => set_scalar(field, value, Tag::Str)?,
        Some(other) => *other = Node::Scalar(Scalar::string(value)),
        None => annotations.push(key, Node::Scalar(Scalar { style: Style::Quoted, ..Scalar::string(value) })),
    }
    Ok(())
}

/// Sets a text field of a mapping; an existing scalar keeps its style and identity, a new one is quoted where YAML 1.1
/// would not read a string.
pub(super) fn set_text(map: &mut Map, key: &str, value: &str) {
    let mut new = Node::Scalar(Scalar::bare(value));
    match map.get_mut(key) {
        Some(Node::Scalar(scalar)) => (scalar.value, scalar.tag) = (value.into(), Tag::None),
        Some(other) => *other = new,
        None => {
            quote_if_odd(&mut new);
            map.push(key, new);
        }
    }
}

/// Returns a new string, in the form kustomize gives one.
pub(super) fn text_node(text: &str) -> Node {
    let style = if text.contains('\n') { Style::Literal } else { Style::Plain };
    let mut node = Node::Scalar(Scalar { style, ..Scalar::string(text) });
    quote_if_odd(&mut node);
    node
}

/// Quotes a plain string that YAML 1.1 would not read as one, as kustomize does with every node it sets in a map.
pub(super) fn quote_if_odd(node: &mut Node) {
    if let Node::Scalar(scalar) = node
        && scalar.style == Style::Plain
        && matches!(scalar.tag, Tag::Str | Tag::None)
        && is_odd(&scalar.value)
    {
        scalar.style = Style::Quoted;
    }
}

/// Whether YAML 1.1 reads a text as something other than a string.
fn is_odd(text: &str) -> bool {
    if text.is_empty() || text.contains('\n') {
        return false;
    }
    // go-yaml v2 hands out a time as the text it was written as, unless it is asked for a time.
    let is_other = |text: &str| !matches!(resolve(text, Dialect::V2), Resolved::Str | Resolved::Time(_));
    if is_other(text) {
        return true;
    }
    let may_have_structure = text.contains([':', '-', '#', '[', '{', '?', '.']);
    may_have_structure
        && match parse::document(text, Dialect::V2, false, &Budget::new(&Limits::default())) {
            Ok(None | Some(Node::Map(_) | Node::List(_))) => true,
            Ok(Some(Node::Scalar(scalar))) => scalar.style == Style::Plain && is_other(&scalar.value),
            Err(_) => false,
        }
}

/// Writes that went to shared scalars and are owed to the scalars that share with them.
#[derive(Debug, Default)]
pub(super) struct Touched(Vec<Scalar>);

impl Touched {
    /// Notes a scalar that was written to.
    pub(super) fn note(&mut self, scalar: &Scalar) {
        if scalar.share != 0 {
            self.0.push(scalar.clone());
        }
    }

    /// Writes the content of `new` over the node at a field, as kustomize does: in place, with the old style.
    pub(super) fn overwrite(&mut self, field: &mut Node, new: Node) {
        match (field, new) {
            (Node::Scalar(old), Node::Scalar(new)) => {
                (old.value, old.tag) = (new.value, new.tag);
                self.note(old);
            }
            (field, Node::Scalar(new)) => *field = Node::Scalar(Scalar { style: Style::Plain, ..new }),
            (field, mut new) => {
                // The new collection has the brackets of the node it replaces.
                match &mut new {
                    Node::Map(map) => map.is_flow = field.is_flow(),
                    Node::List(list) => list.is_flow = field.is_flow(),
                    Node::Scalar(_) => {}
                }
                *field = new;
            }
        }
    }

    /// Pays what is owed within `node`.
    pub(super) fn settle(&mut self, node: &mut Node) {
        if self.0.is_empty() {
            return;
        }
        node.each_scalar(&mut |scalar| {
            if let Some(last) = self.0.iter().rev().find(|last| last.share == scalar.share) {
                scalar.clone_from(last);
            }
        });
        self.0.clear();
    }
}
