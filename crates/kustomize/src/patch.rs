//! Loads and applies `patches`, `patchesStrategicMerge` and `patchesJson6902`.
//!
//! In kustomize, the three fields have slightly different side effects on the patched objects. All
//! are reproduced here.
//!
//! *Build annotations* are the internal annotations in which kustomize keeps state during a build.

use std::collections::BTreeMap;

use super::accumulate::{Accumulator, BuildTarget};
use super::budget::NodeBudget;
use super::collection::ObjectCollection;
use super::error::{BuildError, Result, invalid, unsupported};
use super::field_write::set_text;
use super::json_patch::JsonPatch;
use super::node::Node;
use super::object::{ENABLED, Object};
use super::patch_entry::{OPTIONS, PatchEntry};
use super::resource_file::{self, ParsedResources, parse_resource_text};
use super::selector::ObjectSelector;
use super::version::Version;
use super::{documents, strategic_merge};

/// A patch that is ready to apply. All patches of a kustomization are loaded before the first is
/// applied.
pub(super) type LoadedPatch<'a> = Box<dyn Fn(&mut ObjectCollection) -> Result<()> + 'a>;

impl Accumulator<'_> {
    /// Returns the text of a patch and the path of the file that contains it.
    fn patch_text(
        &self,
        target: &BuildTarget,
        inline: &str,
        path: &str,
    ) -> Result<(String, String)> {
        if inline.is_empty() && path.is_empty() {
            return Err(invalid("a patch needs one of `patch` and `path`"));
        }
        if path.is_empty() {
            return Ok((inline.to_owned(), target.file.clone()));
        }
        if !inline.is_empty() {
            return Err(invalid("a patch has both `patch` and `path`"));
        }

        let loaded = self.loader.load(&target.root, path)?;
        let text =
            documents::decode_text(&loaded.bytes).map_err(|error| error.in_file(&loaded.path))?;

        // Decoding removed any byte order mark. Put it back, because it makes kustomize parse even
        // a JSON patch as YAML. The marks start with 0xEF in UTF-8, and with 0xFE or 0xFF in
        // UTF-16.
        let has_mark = loaded.bytes.first().is_some_and(|byte| *byte >= 0xEF);
        Ok((
            if has_mark {
                format!("\u{FEFF}{text}")
            } else {
                text
            },
            loaded.path,
        ))
    }

    /// Reads an entry of `patches`.
    pub(super) fn load_patch<'a>(
        &'a self,
        target: &BuildTarget,
        patch: &'a PatchEntry,
    ) -> Result<LoadedPatch<'a>> {
        let (text, source) = self.patch_text(target, patch.text.trim(), &patch.path)?;
        let apply = self
            .parse_patch(&text, patch, &source)
            .map_err(|error| error.in_file(&source))?;
        Ok(Box::new(move |collection| {
            apply(collection).map_err(|error| error.in_file(&source))
        }))
    }

    /// Reads an entry of `patchesJson6902`.
    pub(super) fn load_json_patch<'a>(
        &'a self,
        target: &BuildTarget,
        patch: &'a PatchEntry,
    ) -> Result<LoadedPatch<'a>> {
        let Some(selector) = patch
            .target
            .as_ref()
            .filter(|selector| !selector.name.is_empty())
        else {
            return Err(invalid(
                "an entry of `patchesJson6902` needs the name of its target",
            ));
        };

        let (text, source) = self.patch_text(target, &patch.text, &patch.path)?;
        let json = JsonPatch::read(&text, &self.budget).map_err(|error| error.in_file(&source))?;
        if json.is_empty() {
            return Err(invalid("the patch is empty").in_file(&source));
        }

        Ok(Box::new(move |collection| {
            let mut selected = selector.select(collection)?.into_iter();
            let patched = selected.try_for_each(|index| {
                collection.edit(index, |object| apply_json(object, &json, &self.budget))
            });
            patched.map_err(|error| error.in_file(&source))
        }))
    }

    /// Reads `patchesStrategicMerge`. Each entry is an inline patch or a path.
    pub(super) fn load_merge_patches(&self, target: &BuildTarget) -> Result<LoadedPatch<'_>> {
        let mut patches = Vec::new();
        let entries = &target.kustomization.patches_strategic_merge;
        for entry in entries {
            if let Some(resources) = self.parse_inline(entry)? {
                patches.extend(into_objects(resources, &target.file));
            } else {
                let loaded = self.loader.load(&target.root, entry)?;
                let resources = resource_file::parse_resources(&loaded.bytes, &self.budget)
                    .map_err(|error| error.in_file(&loaded.path))?;
                patches.extend(into_objects(resources, &loaded.path));
            }
        }

        if patches.is_empty() && !entries.is_empty() {
            return Err(invalid("`patchesStrategicMerge` appears to be empty"));
        }

        Ok(Box::new(move |collection| {
            patches.iter().try_for_each(|patch| {
                let index = collection.find_by_id(&patch.id())?;
                merge_into(collection, &[index], patch, &self.budget)
            })
        }))
    }

    /// Parses an entry as inline YAML. Returns `None` if it is a path.
    pub(super) fn parse_inline(&self, entry: &str) -> Result<Option<ParsedResources>> {
        match parse_resource_text(entry, &self.budget) {
            Ok(resources) => Ok(Some(resources)),
            // An entry with several lines is not a path, so its parse error is real.
            Err(error) if matches!(error, BuildError::Limit { .. }) || entry.contains('\n') => {
                Err(error)
            }
            Err(_) => Ok(None),
        }
    }

    /// Parses a patch both as a strategic merge patch and as a JSON patch. Exactly one must
    /// succeed.
    fn parse_patch<'a>(
        &'a self,
        text: &str,
        patch: &'a PatchEntry,
        source: &str,
    ) -> Result<LoadedPatch<'a>> {
        let as_merge_patch = documents::decode_text(text.as_bytes())
            .and_then(|text| parse_resource_text(&text, &self.budget));
        let as_json_patch = JsonPatch::read(text, &self.budget);

        // `Invalid` only shows that the text is not that type of patch. Other errors, such as
        // unsupported syntax or an exceeded limit, leave the type open and so stop the build.
        let is_fatal = |error: &BuildError| !matches!(error, BuildError::Invalid { .. });
        let is_json_array = text.starts_with('[');
        match (as_merge_patch, as_json_patch) {
            (Err(error), _) if is_fatal(&error) && !is_json_array => Err(error),
            (_, Err(error)) if is_fatal(&error) => Err(error),
            (Ok(resources), Ok(json)) if resources.nodes.is_empty() || json.is_empty() => {
                let description = "a patch without content";
                // Newer versions skip an empty patch.
                if self
                    .versions
                    .record_use(description)
                    .is_at_least(Version::V5_8_1)
                {
                    Ok(Box::new(|_| Ok(())))
                } else {
                    Err(invalid(description))
                }
            }
            (Ok(_), Ok(_)) => Err(invalid(
                "it is both a strategic merge patch and a JSON patch",
            )),
            // Report the error for the type that the author probably meant. A list is a JSON patch.
            (Err(merge_error), Err(json_error)) => Err(if text.starts_with(['[', '-']) {
                json_error
            } else {
                merge_error
            }),
            (Ok(resources), Err(_)) if resources.nodes.is_empty() => {
                Err(unsupported("a patch without content"))
            }
            (Ok(resources), Err(_)) => {
                let mut patches = into_objects(resources, source);
                patches
                    .iter_mut()
                    .try_for_each(|object| annotate_options(object, &patch.options))?;
                Ok(Box::new(move |collection| {
                    self.apply_merge_patches(&patches, patch.target.as_ref(), collection)
                }))
            }
            (Err(_), Ok(json)) => {
                let target = patch
                    .target
                    .as_ref()
                    .ok_or_else(|| invalid("a JSON patch needs a target"))?;
                Ok(Box::new(move |collection| {
                    target
                        .select(collection)?
                        .into_iter()
                        .try_for_each(|index| {
                            collection.edit(index, |object| {
                                object.store_previous_id()?;
                                apply_json(object, &json, &self.budget)
                            })
                        })
                }))
            }
        }
    }

    /// Merges the patches of an entry of `patches`.
    fn apply_merge_patches(
        &self,
        patches: &[Object],
        target: Option<&ObjectSelector>,
        collection: &mut ObjectCollection,
    ) -> Result<()> {
        if let Some(target) = target {
            let [patch] = patches else {
                return Err(invalid(
                    "several strategic merge patches cannot share one `target`",
                ));
            };
            let selected = target.select(collection)?;
            return merge_into(collection, &selected, patch, &self.budget);
        }

        patches.iter().try_for_each(|patch| {
            // A deleted object stays in the collection as an empty node until the whole entry is
            // applied. Older versions of kustomize crash on that node when they apply the next
            // patch.
            if collection.has_empty_object()
                && !self
                    .versions
                    .record_use("a patch that follows one that deletes an object")
                    .is_at_least(Version::V5_7)
            {
                return Err(invalid(
                    "a patch follows one that deletes an object, in the same entry of `patches`",
                ));
            }

            let index = collection.find_by_id(&patch.original_id())?;
            collection.edit(index, |object| {
                merge(object, &mut patch.clone(), &self.budget)
            })
        })
    }
}

/// Converts parsed resources into objects that come from the file `origin`.
pub(super) fn into_objects(resources: ParsedResources, origin: &str) -> Vec<Object> {
    let has_schema_comment = resources.has_schema_comment;
    resources
        .nodes
        .into_iter()
        .map(|node| Object {
            has_schema_comment,
            ..Object::new(node, origin.to_owned())
        })
        .collect()
}

/// Records the enabled options as build annotations. As a side effect, all annotations of the patch
/// become strings.
fn annotate_options(patch: &mut Object, options: &BTreeMap<String, bool>) -> Result<()> {
    for (_, annotation) in OPTIONS
        .iter()
        .filter(|(name, _)| options.get(*name) == Some(&true))
    {
        let mut annotations = patch.metadata_map("annotations");
        annotations.insert((*annotation).into(), ENABLED.into());
        patch.set_metadata_map("annotations", &annotations)?;
    }
    Ok(())
}

/// Merges a copy of the patch into each selected object, then checks that all identities are still
/// different.
fn merge_into(
    collection: &mut ObjectCollection,
    selected: &[usize],
    patch: &Object,
    budget: &NodeBudget<'_>,
) -> Result<()> {
    for index in selected {
        collection.edit(*index, |object| {
            let mut copy = patch.clone();
            adapt_to_target(&mut copy, object)?;
            merge(object, &mut copy, budget)
        })?;
    }
    collection.drop_empty();
    collection.check_unique()
}

/// Merges a patch into an object. The namespace never changes, and name and kind only if the
/// patch's options allow it.
fn merge(object: &mut Object, patch: &mut Object, budget: &NodeBudget<'_>) -> Result<()> {
    if object.has_schema_comment || patch.has_schema_comment {
        return Err(unsupported(
            "a comment that may be a schema hint, in a merge",
        ));
    }

    let name = object.name().to_owned();
    let namespace = object.namespace().to_owned();
    let kind = object.kind().to_owned();
    let [may_rename, may_change_kind] =
        OPTIONS.map(|(_, annotation)| patch.annotation(annotation) == Some(ENABLED));
    if may_rename || may_change_kind {
        object.store_previous_id()?;
    }

    let before = object.node.size();
    let is_kept = strategic_merge::apply(&mut object.node, &mut patch.node)?;
    if !is_kept {
        object.node = Node::empty_map();
    }

    budget.take_growth(before, object.node.size())?;
    if object.node.is_empty() {
        return Ok(());
    }
    if !may_change_kind && let Some(map) = object.node.as_map_mut() {
        set_text(map, "kind", &kind);
    }
    if !may_rename {
        object.set_name(&name)?;
    }

    object.set_namespace(&namespace)
}

/// Rewrites a patch's metadata as kustomize does: labels and annotations become strings, and
/// `apiVersion` is the target's.
fn adapt_to_target(patch: &mut Object, target: &Object) -> Result<()> {
    for field in ["labels", "annotations"] {
        patch.set_metadata_map(field, &patch.metadata_map(field))?;
    }

    // Writing these fields back unchanged clears their YAML tags and removes an empty namespace.
    let name = patch.name().to_owned();
    let namespace = patch.namespace().to_owned();
    let kind = patch.kind().to_owned();
    patch.set_name(&name)?;
    patch.set_namespace(&namespace)?;
    if let Some(map) = patch.node.as_map_mut() {
        set_text(map, "apiVersion", &target.gvk().api_version());
        set_text(map, "kind", &kind);
    }

    Ok(())
}

/// Applies a JSON patch. The build annotations are restored afterwards, and every annotation
/// becomes a string.
fn apply_json(object: &mut Object, json: &JsonPatch, budget: &NodeBudget<'_>) -> Result<()> {
    let build_annotations = object.build_annotations();
    object.node = json.apply(&object.node, budget)?;
    let mut annotations = object.metadata_map("annotations");
    annotations.extend(build_annotations);
    object.set_metadata_map("annotations", &annotations)
}
