//! Strategic merge: a patch over a target, field by field, with the schema's word on lists.
//!
//! The target changes in place; the patch loses its directives on the way. kustomize walks the whole target, not only what
//! the patch names, and so does this.

use super::error::Result;
use super::field_write::{Touched, quote_if_odd, wrong_kind};
use super::merge_directive::{Directive, take_from_list, take_from_map};
use super::merge_list::merge;
use super::node::{List, Map, Node, Scalar, Style};
use super::schema::Schema;

/// What a patch says of a place in the target.
pub(super) enum Patch<'a, T> {
    /// Nothing.
    Silent,
    /// The place itself comes from the patch.
    Itself,
    /// Something of its own.
    Over(&'a mut T),
}

/// What a walk left behind.
pub(super) enum Outcome {
    /// Nothing: the field goes.
    Gone,
    /// The target, changed in place.
    Dest,
    /// A node that takes the target's place.
    New(Node),
}

/// One merge.
#[derive(Debug, Default)]
pub(super) struct Merger {
    /// Writes to shared scalars.
    touched: Touched,
}

/// Merges a patch over a target; false when the target is to be deleted.
pub(super) fn apply(target: &mut Node, patch: &mut Node) -> Result<bool> {
    let mut merger = Merger::default();
    // A patch that replaces the whole target leaves it alone: kustomize drops the replacement.
    let is_kept = !matches!(merger.walk(Some(target), Patch::Over(patch), None)?, Outcome::Gone);
    merger.touched.settle(target);
    Ok(is_kept)
}

impl Merger {
    /// Merges one node.
    pub(super) fn walk(
        &mut self,
        dest: Option<&mut Node>,
        patch: Patch<'_, Node>,
        schema: Option<Schema>,
    ) -> Result<Outcome> {
        let origin = if let Patch::Over(node) = &patch { Some(&**node) } else { None };
        let schema = schema.or_else(|| infer(dest.as_deref()?)).or_else(|| infer(origin?));
        let has_dest = dest.as_ref().is_some_and(|dest| !dest.is_null());
        match (dest, patch) {
            (None, Patch::Silent | Patch::Itself) => Ok(Outcome::Gone),
            // An explicit null in the target survives when the patch is silent.
            (Some(dest), Patch::Silent) if !has_dest && !dest.text().is_empty() => Ok(Outcome::Dest),
            (Some(_), Patch::Silent | Patch::Itself) if !has_dest => Ok(Outcome::Gone),
            (Some(dest), Patch::Silent) => self.walk_alone(dest, false, schema),
            (Some(dest), Patch::Itself) => self.walk_alone(dest, true, schema),
            (_, Patch::Over(origin)) if origin.is_null() => Ok(Outcome::Gone),
            (Some(dest), Patch::Over(origin)) if has_dest => self.walk_both(dest, origin, schema),
            // kustomize takes no directive out of a list that the target does not have.
            (_, Patch::Over(Node::List(list))) => self.merge_lists(list, Patch::Itself, schema),
            (_, Patch::Over(origin)) => match self.walk_alone(origin, true, schema)? {
                Outcome::Gone => Ok(Outcome::Gone),
                _ => Ok(Outcome::New(origin.clone())),
            },
        }
    }

    /// Walks a node of which the patch says nothing, or that comes from the patch itself.
    fn walk_alone(&mut self, node: &mut Node, is_patch: bool, schema: Option<Schema>) -> Result<Outcome> {
        match (node, schema.and_then(Schema::merge_keys)) {
            (Node::Map(map), _) => {
                if is_patch && take_from_map(map)? == Directive::Delete {
                    return Ok(Outcome::Gone);
                }
                self.fields(map, if is_patch { Patch::Itself } else { Patch::Silent }, schema)?;
            }
            (Node::List(list), Some(keys)) => {
                if is_patch && take_from_list(&mut list.items)? == Directive::Delete {
                    return Ok(Outcome::Gone);
                }
                let patch = if is_patch { Patch::Itself } else { Patch::Silent };
                list.items = merge(self, (&mut list.items, patch), schema.and_then(Schema::elements), &keys)?;
            }
            _ => {}
        }
        Ok(Outcome::Dest)
    }

    /// Merges two nodes that both say something.
    fn walk_both(&mut self, dest: &mut Node, origin: &mut Node, schema: Option<Schema>) -> Result<Outcome> {
        match (dest, origin) {
            (Node::Scalar(_), Node::Scalar(scalar)) => Ok(Outcome::New(Node::Scalar(scalar.clone()))),
            (Node::Map(dest), Node::Map(origin)) => {
                if dest.entries.is_empty() {
                    dest.is_flow = origin.is_flow;
                }
                match take_from_map(origin)? {
                    Directive::Delete => return Ok(Outcome::Gone),
                    Directive::Replace => {
                        self.fields(origin, Patch::Itself, schema)?;
                        return Ok(Outcome::New(Node::Map(origin.clone())));
                    }
                    Directive::Merge => self.fields(dest, Patch::Over(origin), schema)?,
                }
                Ok(Outcome::Dest)
            }
            (Node::List(_), Node::List(list)) if schema.and_then(Schema::merge_keys).is_none() => {
                Ok(Outcome::New(Node::List(list.clone())))
            }
            (Node::List(dest), Node::List(origin)) => match take_from_list(&mut origin.items)? {
                Directive::Delete => Ok(Outcome::Gone),
                Directive::Replace => self.merge_lists(origin, Patch::Itself, schema),
                Directive::Merge => self.merge_lists(dest, Patch::Over(&mut origin.items), schema),
            },
            (dest, origin) => Err(wrong_kind(dest.kind_word(), origin)),
        }
    }

    /// Returns a new list: merged if the schema says so.
    fn merge_lists(&mut self, dest: &mut List, patch: Patch<'_, Vec<Node>>, schema: Option<Schema>) -> Result<Outcome> {
        let Some(keys) = schema.and_then(Schema::merge_keys) else {
            return Ok(Outcome::New(Node::List(dest.clone())));
        };
        let items = merge(self, (&mut dest.items, patch), schema.and_then(Schema::elements), &keys)?;
        Ok(Outcome::New(Node::List(List { items, is_flow: false })))
    }

    /// Merges the fields of two mappings.
    fn fields(&mut self, dest: &mut Map, mut patch: Patch<'_, Map>, schema: Option<Schema>) -> Result<()> {
        let origin = if let Patch::Over(map) = &patch { Some(&**map) } else { None };
        let keys = [Some(&*dest), origin].into_iter().flatten().flat_map(|map| &map.entries).map(|(key, _)| &key.value);
        let mut names: Vec<_> = keys.cloned().collect();
        names.sort();
        names.dedup();
        for name in names {
            let mut style = Style::Plain;
            let from = match &mut patch {
                Patch::Itself => Patch::Itself,
                Patch::Silent => Patch::Silent,
                Patch::Over(map) => match map.entries.iter_mut().find(|(key, _)| key.value == name) {
                    Some((key, value)) => {
                        style = key.style;
                        Patch::Over(value)
                    }
                    None => Patch::Silent,
                },
            };
            let outcome = self.walk(dest.get_mut(&name), from, schema.and_then(|schema| schema.field(&name)))?;
            match (outcome, dest.get_mut(&name)) {
                (Outcome::Dest, field) => field.into_iter().for_each(quote_if_odd),
                (Outcome::New(node), Some(field)) => self.touched.overwrite(field, node),
                (Outcome::New(mut node), None) => {
                    quote_if_odd(&mut node);
                    dest.entries.push((Scalar { style, ..Scalar::bare(&name) }, node));
                }
                (Outcome::Gone, _) => drop(dest.remove(&name)),
            }
        }
        Ok(())
    }
}

/// The schema of a mapping that says its kind itself.
fn infer(node: &Node) -> Option<Schema> {
    let field = |name| node.get(name).filter(|value| !value.is_empty()).map(Node::text);
    Schema::of_kind(field("apiVersion")?, field("kind")?)
}
