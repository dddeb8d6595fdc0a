//! The basic writes to YAML nodes that the transformers use.
//!
//! Each reproduces the side effects of the same write in kustomize, such as keeping the old quoting
//! style, because they can change the type of a value in the output.
//!
//! A scalar is *shared* if kustomize has one node in several fields, such as a common label in both
//! `metadata` and a selector. Here those are copies with the same non-zero `Scalar::shared_id`.

use std::cell::Cell;
use std::sync::Arc;

use super::budget::NodeBudget;
use super::error::{BuildError, Result, invalid};
use super::node::{Map, Node, Scalar, Style, Tag};
use super::options::Limits;
use super::parse::{self, DuplicateKeys};
use super::resolve::{Dialect, ResolvedScalar, resolve};

/// Returns the map at `key`, created when absent.
pub(super) fn lookup_or_create_map<'a>(node: &'a mut Node, key: &str) -> Result<&'a mut Map> {
    let Node::Map(map) = node else {
        return Err(wrong_kind("a mapping", node));
    };

    let index = map
        .entries
        .iter()
        .position(|(name, _)| &*name.value == key)
        .unwrap_or_else(|| {
            map.push(key, Node::empty_map());
            map.entries.len() - 1
        });

    match &mut map.entries[index].1 {
        Node::Map(inner) => Ok(inner),
        other => Err(wrong_kind("a mapping", other)),
    }
}

/// Returns the error for a node of the wrong type.
pub(super) fn wrong_kind(expected: &str, node: &Node) -> BuildError {
    invalid(format!(
        "wrong node kind: expected {expected} but got {}",
        node.type_name()
    ))
}

/// Writes over the content of a scalar, keeping its style.
pub(super) fn set_scalar(node: &mut Node, value: &str, tag: Tag) -> Result<()> {
    let Node::Scalar(scalar) = node else {
        return Err(wrong_kind("a scalar", node));
    };
    scalar.value = Arc::from(value);
    scalar.tag = tag;
    Ok(())
}

/// Sets an annotation in the way that kustomize sets its own internal annotations.
pub(super) fn set_annotation(node: &mut Node, key: &str, value: &str) -> Result<()> {
    lookup_or_create_map(node, "metadata")?;
    let metadata = node
        .as_map_mut()
        .and_then(|map| map.get_mut("metadata"))
        .expect("it is there");
    // Discard an `annotations` field that is empty or a scalar, so that a new map takes its place.
    if metadata
        .get("annotations")
        .is_some_and(|node| matches!(node, Node::Scalar(_)) || node.is_empty())
    {
        metadata
            .as_map_mut()
            .and_then(|map| map.remove("annotations"));
    }

    let annotations = lookup_or_create_map(metadata, "annotations")?;
    match annotations.get_mut(key) {
        Some(field @ Node::Scalar(_)) => set_scalar(field, value, Tag::Str)?,
        Some(other) => *other = Node::Scalar(Scalar::string(value)),
        None => annotations.push(
            key,
            Node::Scalar(Scalar {
                style: Style::Quoted,
                ..Scalar::string(value)
            }),
        ),
    }

    Ok(())
}

/// Sets a string field. An existing scalar keeps its style and stays shared. A new one is quoted if
/// it is ambiguous.
pub(super) fn set_text(map: &mut Map, key: &str, value: &str) {
    let mut new = Node::Scalar(Scalar::untagged(value));
    match map.get_mut(key) {
        Some(Node::Scalar(scalar)) => {
            scalar.value = value.into();
            scalar.tag = Tag::None;
        }
        Some(other) => *other = new,
        None => {
            quote_if_ambiguous(&mut new);
            map.push(key, new);
        }
    }
}

/// Returns a string node with the style that kustomize chooses for new strings.
pub(super) fn string_node(text: &str) -> Node {
    let style = if text.contains('\n') {
        Style::Literal
    } else {
        Style::Plain
    };
    let mut node = Node::Scalar(Scalar {
        style,
        ..Scalar::string(text)
    });
    quote_if_ambiguous(&mut node);

    node
}

/// Quotes a plain string that YAML 1.1 would not read as one, as kustomize does with every node it
/// sets in a map.
pub(super) fn quote_if_ambiguous(node: &mut Node) {
    if let Node::Scalar(scalar) = node
        && scalar.style == Style::Plain
        && matches!(scalar.tag, Tag::Str | Tag::None)
        && is_ambiguous(&scalar.value)
    {
        scalar.style = Style::Quoted;
    }
}

/// Whether YAML 1.1 reads a text as something other than a string.
fn is_ambiguous(text: &str) -> bool {
    if text.is_empty() || text.contains('\n') {
        return false;
    }

    // go-yaml v2 decodes a timestamp as a string unless the destination is a time.
    let is_non_string = |text: &str| {
        !matches!(
            resolve(text, Dialect::V2),
            ResolvedScalar::Str | ResolvedScalar::Time(_)
        )
    };
    if is_non_string(text) {
        return true;
    }

    // Text such as `a: b`, `[a]` or `1 # c` is not a string either. Only a parser can tell.
    let may_have_structure = text.contains([':', '-', '#', '[', '{', '?', '.']);
    if !may_have_structure {
        return false;
    }

    let limits = Limits::default();
    let parsed = parse::document(
        text,
        Dialect::V2,
        DuplicateKeys::Allow,
        &NodeBudget::new(&limits),
    );
    match parsed {
        Ok(None | Some(Node::Map(_) | Node::List(_))) => true,
        Ok(Some(Node::Scalar(scalar))) => {
            scalar.style == Style::Plain && is_non_string(&scalar.value)
        }
        Err(_) => false,
    }
}

/// Hands out the values of `Scalar::shared_id` during one build.
#[derive(Debug, Default)]
pub(super) struct SharedIdSource {
    last_id: Cell<u32>,
}

impl SharedIdSource {
    /// Returns an unused id. The first is 1, because 0 marks a scalar that is not shared.
    pub(super) fn next_id(&self) -> u32 {
        self.last_id.set(self.last_id.get().wrapping_add(1));
        self.last_id.get()
    }
}

/// Writes to shared scalars that still have to be copied to the other scalars with the same
/// `Scalar::shared_id`.
#[derive(Debug, Default)]
pub(super) struct SharedWrites {
    pending: Vec<Scalar>,
}

impl SharedWrites {
    /// Records the new content of a scalar if it is shared.
    pub(super) fn record(&mut self, scalar: &Scalar) {
        if scalar.shared_id != 0 {
            self.pending.push(scalar.clone());
        }
    }

    /// Writes the content of `new` over the node at a field, as kustomize does: in place, with the
    /// old style.
    pub(super) fn overwrite(&mut self, field: &mut Node, new: Node) {
        match (field, new) {
            (Node::Scalar(old), Node::Scalar(new)) => {
                old.value = new.value;
                old.tag = new.tag;
                self.record(old);
            }
            (field, Node::Scalar(new)) => {
                *field = Node::Scalar(Scalar {
                    style: Style::Plain,
                    ..new
                });
            }
            (field, mut new) => {
                // The new collection inherits block or flow style from the node that it replaces.
                match &mut new {
                    Node::Map(map) => map.is_flow = field.is_flow(),
                    Node::List(list) => list.is_flow = field.is_flow(),
                    Node::Scalar(_) => {}
                }
                *field = new;
            }
        }
    }

    /// Copies the recorded writes to all scalars in `node` with the same id. The last write wins.
    pub(super) fn propagate(&mut self, node: &mut Node) {
        if self.pending.is_empty() {
            return;
        }

        node.each_scalar(&mut |scalar| {
            if let Some(write) = self
                .pending
                .iter()
                .rev()
                .find(|write| write.shared_id == scalar.shared_id)
            {
                scalar.clone_from(write);
            }
        });

        self.pending.clear();
    }
}
