//! Applies a strategic merge patch. Mappings are merged by field, and `schema` decides whether a list is merged or replaced.
//!
//! The target (`dest`) is changed in place, and `$patch` directives are removed from the patch. Like kustomize, this walks
//! the whole target, so it also drops empty fields that the patch does not mention.

use super::error::Result;
use super::field_write::{SharedWrites, quote_if_ambiguous, wrong_kind};
use super::merge_directive::{PatchDirective, take_from_list, take_from_map};
use super::merge_list::merge;
use super::node::{List, Map, Node, Scalar, Style};
use super::schema::MergeSchema;

/// The part of the patch that corresponds to the node being walked.
pub(super) enum PatchSource<'a, T> {
    /// The patch does not mention the node.
    Absent,
    /// The node being walked is itself part of the patch, so it may contain directives.
    SameNode,
    /// The patch has this value for the node.
    Present(&'a mut T),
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
    /// Merges one node.
    pub(super) fn walk(
        &mut self,
        dest: Option<&mut Node>,
        patch: PatchSource<'_, Node>,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        let patch_node = if let PatchSource::Present(node) = &patch {
            Some(&**node)
        } else {
            None
        };
        let schema = schema
            .or_else(|| infer_schema(dest.as_deref()?))
            .or_else(|| infer_schema(patch_node?));
        let has_dest = dest.as_ref().is_some_and(|dest| !dest.is_null());

        match (dest, patch) {
            (None, PatchSource::Absent | PatchSource::SameNode) => Ok(MergeOutcome::Removed),
            // An explicit `null` survives if the patch does not mention it. An empty value does not.
            (Some(dest), PatchSource::Absent) if !has_dest && !dest.text().is_empty() => {
                Ok(MergeOutcome::Kept)
            }
            (Some(_), PatchSource::Absent | PatchSource::SameNode) if !has_dest => {
                Ok(MergeOutcome::Removed)
            }
            (Some(dest), PatchSource::Absent) => self.walk_alone(dest, false, schema),
            (Some(dest), PatchSource::SameNode) => self.walk_alone(dest, true, schema),
            (_, PatchSource::Present(patch_node)) if patch_node.is_null() => {
                Ok(MergeOutcome::Removed)
            }
            (Some(dest), PatchSource::Present(patch_node)) if has_dest => {
                self.walk_both(dest, patch_node, schema)
            }
            // kustomize does not process the directive of a list that the target lacks.
            (_, PatchSource::Present(Node::List(list))) => {
                self.merge_lists(list, PatchSource::SameNode, schema)
            }
            (_, PatchSource::Present(patch_node)) => {
                match self.walk_alone(patch_node, true, schema)? {
                    MergeOutcome::Removed => Ok(MergeOutcome::Removed),
                    _ => Ok(MergeOutcome::Replaced(patch_node.clone())),
                }
            }
        }
    }

    /// Walks a node that exists only in the target, or only in the patch.
    fn walk_alone(
        &mut self,
        node: &mut Node,
        is_patch: bool,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        match (node, schema.and_then(MergeSchema::merge_keys)) {
            (Node::Map(map), _) => {
                if is_patch && take_from_map(map)? == PatchDirective::Delete {
                    return Ok(MergeOutcome::Removed);
                }

                self.merge_fields(
                    map,
                    if is_patch {
                        PatchSource::SameNode
                    } else {
                        PatchSource::Absent
                    },
                    schema,
                )?;
            }
            (Node::List(list), Some(keys)) => {
                if is_patch && take_from_list(&mut list.items)? == PatchDirective::Delete {
                    return Ok(MergeOutcome::Removed);
                }

                let patch = if is_patch {
                    PatchSource::SameNode
                } else {
                    PatchSource::Absent
                };
                list.items = merge(
                    self,
                    &mut list.items,
                    patch,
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
        dest: &mut Node,
        patch_node: &mut Node,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        match (dest, patch_node) {
            (Node::Scalar(_), Node::Scalar(scalar)) => {
                Ok(MergeOutcome::Replaced(Node::Scalar(scalar.clone())))
            }
            (Node::Map(dest), Node::Map(patch_node)) => {
                if dest.entries.is_empty() {
                    dest.is_flow = patch_node.is_flow;
                }

                match take_from_map(patch_node)? {
                    PatchDirective::Delete => return Ok(MergeOutcome::Removed),
                    PatchDirective::Replace => {
                        self.merge_fields(patch_node, PatchSource::SameNode, schema)?;
                        return Ok(MergeOutcome::Replaced(Node::Map(patch_node.clone())));
                    }
                    PatchDirective::Merge => {
                        self.merge_fields(dest, PatchSource::Present(patch_node), schema)?;
                    }
                }

                Ok(MergeOutcome::Kept)
            }
            (Node::List(_), Node::List(list))
                if schema.and_then(MergeSchema::merge_keys).is_none() =>
            {
                Ok(MergeOutcome::Replaced(Node::List(list.clone())))
            }
            (Node::List(dest), Node::List(patch_node)) => {
                match take_from_list(&mut patch_node.items)? {
                    PatchDirective::Delete => Ok(MergeOutcome::Removed),
                    PatchDirective::Replace => {
                        self.merge_lists(patch_node, PatchSource::SameNode, schema)
                    }
                    PatchDirective::Merge => {
                        self.merge_lists(dest, PatchSource::Present(&mut patch_node.items), schema)
                    }
                }
            }
            (dest, patch_node) => Err(wrong_kind(dest.type_name(), patch_node)),
        }
    }

    /// Returns the merged list, or a copy of `dest` if the schema does not mark the list for merging.
    fn merge_lists(
        &mut self,
        dest: &mut List,
        patch: PatchSource<'_, Vec<Node>>,
        schema: Option<MergeSchema>,
    ) -> Result<MergeOutcome> {
        let Some(keys) = schema.and_then(MergeSchema::merge_keys) else {
            return Ok(MergeOutcome::Replaced(Node::List(dest.clone())));
        };

        let items = merge(
            self,
            &mut dest.items,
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
        dest: &mut Map,
        mut patch: PatchSource<'_, Map>,
        schema: Option<MergeSchema>,
    ) -> Result<()> {
        let patch_node = if let PatchSource::Present(map) = &patch {
            Some(&**map)
        } else {
            None
        };
        let keys = [Some(&*dest), patch_node]
            .into_iter()
            .flatten()
            .flat_map(|map| &map.entries)
            .map(|(key, _)| &key.value);
        let mut names: Vec<_> = keys.cloned().collect();
        names.sort();
        names.dedup();

        for name in names {
            let mut style = Style::Plain;
            let field_patch = match &mut patch {
                PatchSource::SameNode => PatchSource::SameNode,
                PatchSource::Absent => PatchSource::Absent,
                PatchSource::Present(map) => {
                    match map.entries.iter_mut().find(|(key, _)| key.value == name) {
                        Some((key, value)) => {
                            style = key.style;
                            PatchSource::Present(value)
                        }
                        None => PatchSource::Absent,
                    }
                }
            };

            let outcome = self.walk(
                dest.get_mut(&name),
                field_patch,
                schema.and_then(|schema| schema.field(&name)),
            )?;
            match (outcome, dest.get_mut(&name)) {
                (MergeOutcome::Kept, field) => field.into_iter().for_each(quote_if_ambiguous),
                (MergeOutcome::Replaced(node), Some(field)) => {
                    self.shared_writes.overwrite(field, node);
                }
                (MergeOutcome::Replaced(mut node), None) => {
                    quote_if_ambiguous(&mut node);
                    dest.entries.push((
                        Scalar {
                            style,
                            ..Scalar::untagged(&name)
                        },
                        node,
                    ));
                }
                (MergeOutcome::Removed, _) => drop(dest.remove(&name)),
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
