//! Applies a strategic merge patch. Mappings are merged by field, and `schema` decides whether a
//! list is merged or replaced.
//!
//! The target is changed in place, and `$patch` directives are removed from the patch. Like
//! kustomize, this walks the whole target, so it also drops empty fields that the patch does not
//! mention.

use super::error::Result;
use super::field_write::{SharedWrites, quote_if_ambiguous, wrong_kind};
use super::merge_directive::{PatchDirective, take_from_list, take_from_map};
use super::merge_list;
use super::node::{List, Map, Node, Scalar, Style};
use super::schema::MergeSchema;

/// The part of the patch that corresponds to the node being walked.
pub(super) enum PatchSource<'a, T> {
    /// The patch does not mention the node.
    Absent,
    /// The node was taken from the patch because it is new or replaces the target's. It is walked
    /// as its own patch, to process the directives and nulls inside it.
    SameNode,
    /// The patch has this value for the node.
    Present(&'a mut T),
}

/// The document that has a node which the other document lacks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Target,
    Patch,
}

impl Side {
    /// Returns the patch for a node that only this side has.
    fn patch_source<'a, T>(self) -> PatchSource<'a, T> {
        match self {
            Self::Target => PatchSource::Absent,
            Self::Patch => PatchSource::SameNode,
        }
    }
}

/// The result of merging one node.
pub(super) enum MergeOutcome {
    /// The node is to be removed.
    Removed,
    /// The node stays, and any changes were made in place.
    Kept,
    /// The node is to be replaced with this one.
    Replaced(Node),
}

/// The state of applying one patch.
#[derive(Debug, Default)]
pub(super) struct Merger {
    /// Writes to repeat on other fields, where kustomize uses one node for several (common labels).
    shared_writes: SharedWrites,
}

/// Merges a patch into a target. Returns false if the patch deletes the target.
pub(super) fn apply(target: &mut Node, patch: &mut Node) -> Result<bool> {
    let mut merger = Merger::default();
    // kustomize ignores `$patch: replace` at the top level and leaves the target unchanged.
    let is_kept = !matches!(
        merger.walk(Some(target), PatchSource::Present(patch), None)?,
        MergeOutcome::Removed
    );
    merger.shared_writes.propagate(target);
    Ok(is_kept)
}

impl Merger {
    /// Merges one node. `target` is `None` if only the patch has the node.
    pub(super) fn walk(
        &mut self,
        target: Option<&mut Node>,
        patch: PatchSource<'_, Node>,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        let patch_node = if let PatchSource::Present(node) = &patch {
            Some(&**node)
        } else {
            None
        };
        let schema = schema
            .or_else(|| infer_schema(target.as_deref()?))
            .or_else(|| infer_schema(patch_node?));
        let target_has_value = target.as_ref().is_some_and(|target| !target.is_null());

        match (target, patch) {
            (None, PatchSource::Absent | PatchSource::SameNode) => Ok(MergeOutcome::Removed),
            // The target is null and the patch does not mention it. `key: null` survives, but a
            // bare `key:`, whose text is empty, is removed by the next arm.
            (Some(target), PatchSource::Absent)
                if !target_has_value && !target.text().is_empty() =>
            {
                Ok(MergeOutcome::Kept)
            }
            (Some(_), PatchSource::Absent | PatchSource::SameNode) if !target_has_value => {
                Ok(MergeOutcome::Removed)
            }
            (Some(target), PatchSource::Absent) => self.walk_alone(target, Side::Target, schema),
            (Some(target), PatchSource::SameNode) => self.walk_alone(target, Side::Patch, schema),
            (_, PatchSource::Present(patch_node)) if patch_node.is_null() => {
                Ok(MergeOutcome::Removed)
            }
            (Some(target), PatchSource::Present(patch_node)) if target_has_value => {
                self.walk_both(target, patch_node, schema)
            }
            // From here on, only the patch has a value. kustomize does not process a `$patch`
            // element in a list that the target lacks.
            (_, PatchSource::Present(Node::List(list))) => {
                self.merge_lists(list, PatchSource::SameNode, schema)
            }
            (_, PatchSource::Present(patch_node)) => {
                match self.walk_alone(patch_node, Side::Patch, schema)? {
                    MergeOutcome::Removed => Ok(MergeOutcome::Removed),
                    _ => Ok(MergeOutcome::Replaced(patch_node.clone())),
                }
            }
        }
    }

    /// Walks a node that exists on only one side. Only the patch can hold directives.
    fn walk_alone(
        &mut self,
        node: &mut Node,
        side: Side,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        match (node, schema.and_then(MergeSchema::merge_keys)) {
            (Node::Map(map), _) => {
                if side == Side::Patch && take_from_map(map)? == PatchDirective::Delete {
                    return Ok(MergeOutcome::Removed);
                }

                self.merge_fields(map, side.patch_source(), schema)?;
            }
            (Node::List(list), Some(keys)) => {
                if side == Side::Patch && take_from_list(&mut list.items)? == PatchDirective::Delete
                {
                    return Ok(MergeOutcome::Removed);
                }

                list.items = merge_list::merge(
                    self,
                    &mut list.items,
                    side.patch_source(),
                    schema.and_then(MergeSchema::elements),
                    &keys,
                )?;
            }
            _ => {}
        }

        Ok(MergeOutcome::Kept)
    }

    /// Merges a node that is non-null in both the target and the patch.
    fn walk_both(
        &mut self,
        target: &mut Node,
        patch_node: &mut Node,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        match (target, patch_node) {
            (Node::Scalar(_), Node::Scalar(scalar)) => {
                Ok(MergeOutcome::Replaced(Node::Scalar(scalar.clone())))
            }
            (Node::Map(target), Node::Map(patch_node)) => {
                if target.entries.is_empty() {
                    target.is_flow = patch_node.is_flow;
                }

                match take_from_map(patch_node)? {
                    PatchDirective::Delete => return Ok(MergeOutcome::Removed),
                    PatchDirective::Replace => {
                        self.merge_fields(patch_node, PatchSource::SameNode, schema)?;
                        return Ok(MergeOutcome::Replaced(Node::Map(patch_node.clone())));
                    }
                    PatchDirective::Merge => {
                        self.merge_fields(target, PatchSource::Present(patch_node), schema)?;
                    }
                }

                Ok(MergeOutcome::Kept)
            }
            (Node::List(_), Node::List(list))
                if schema.and_then(MergeSchema::merge_keys).is_none() =>
            {
                Ok(MergeOutcome::Replaced(Node::List(list.clone())))
            }
            (Node::List(target), Node::List(patch_node)) => {
                match take_from_list(&mut patch_node.items)? {
                    PatchDirective::Delete => Ok(MergeOutcome::Removed),
                    PatchDirective::Replace => {
                        self.merge_lists(patch_node, PatchSource::SameNode, schema)
                    }
                    PatchDirective::Merge => self.merge_lists(
                        target,
                        PatchSource::Present(&mut patch_node.items),
                        schema,
                    ),
                }
            }
            (target, patch_node) => Err(wrong_kind(target.type_name(), patch_node)),
        }
    }

    /// Returns the merged list, or a copy of `target` if the schema does not mark the list for
    /// merging.
    fn merge_lists(
        &mut self,
        target: &mut List,
        patch: PatchSource<'_, Vec<Node>>,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        let Some(keys) = schema.and_then(MergeSchema::merge_keys) else {
            return Ok(MergeOutcome::Replaced(Node::List(target.clone())));
        };

        let items = merge_list::merge(
            self,
            &mut target.items,
            patch,
            schema.and_then(MergeSchema::elements),
            &keys,
        )?;

        Ok(MergeOutcome::Replaced(Node::List(List {
            items,
            is_flow: false,
        })))
    }

    fn merge_fields(
        &mut self,
        target: &mut Map,
        mut patch: PatchSource<'_, Map>,
        schema: Option<MergeSchema>,
    ) -> Result<()> {
        let patch_node = if let PatchSource::Present(map) = &patch {
            Some(&**map)
        } else {
            None
        };
        let keys = [Some(&*target), patch_node]
            .into_iter()
            .flatten()
            .flat_map(|map| &map.entries)
            .map(|(key, _)| &key.value);
        let mut names: Vec<_> = keys.cloned().collect();
        names.sort();
        names.dedup();

        for name in names {
            // A key that the patch adds keeps the quoting that it has in the patch.
            let mut key_style = Style::Plain;
            let field_patch = match &mut patch {
                PatchSource::SameNode => PatchSource::SameNode,
                PatchSource::Absent => PatchSource::Absent,
                PatchSource::Present(map) => {
                    match map.entries.iter_mut().find(|(key, _)| key.value == name) {
                        Some((key, value)) => {
                            key_style = key.style;
                            PatchSource::Present(value)
                        }
                        None => PatchSource::Absent,
                    }
                }
            };

            let outcome = self.walk(
                target.get_mut(&name),
                field_patch,
                schema.and_then(|schema| schema.field(&name)),
            )?;
            match (outcome, target.get_mut(&name)) {
                // kustomize sets even an unchanged field again, which quotes a string such as
                // `yes`.
                (MergeOutcome::Kept, Some(field)) => quote_if_ambiguous(field),
                (MergeOutcome::Kept, None) => {}
                (MergeOutcome::Replaced(node), Some(field)) => {
                    self.shared_writes.overwrite(field, node);
                }
                (MergeOutcome::Replaced(mut node), None) => {
                    quote_if_ambiguous(&mut node);
                    target.entries.push((
                        Scalar {
                            style: key_style,
                            ..Scalar::untagged(&name)
                        },
                        node,
                    ));
                }
                (MergeOutcome::Removed, _) => drop(target.remove(&name)),
            }
        }

        Ok(())
    }
}

/// Returns the schema of a mapping that has its own `apiVersion` and `kind`.
fn infer_schema(node: &Node) -> Option<MergeSchema> {
    let field = |name| {
        node.get(name)
            .filter(|value| !value.is_empty())
            .map(Node::text)
    };
    MergeSchema::for_kind(field("apiVersion")?, field("kind")?)
}
