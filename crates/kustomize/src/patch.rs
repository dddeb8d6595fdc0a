//! Patches: where they come from, which kind they are, and what they do to the collection.
//!
//! Three fields with three sets of side effects (`patches`, `patchesStrategicMerge`, `patchesJson6902`); all of kustomize's
//! are kept.

use std::collections::{BTreeMap, HashSet};

use serde::Deserialize;

use super::accumulate::{Accumulator, Target};
use super::budget::Budget;
use super::collection::Collection;
use super::documents;
use super::error::{BuildError, Result, invalid, unsupported};
use super::field_write::set_text;
use super::json_patch::JsonPatch;
use super::node::Node;
use super::object::{ENABLED, Object};
use super::read::{self, Trees, trees_of_text};
use super::selector::Selector;
use super::strategic_merge;
use super::version::Version;

/// The options of a patch and the notes they become.
const OPTIONS: [(&str, &str); 2] = [
    ("allowNameChange", "internal.config.kubernetes.io/allowNameChange"),
    ("allowKindChange", "internal.config.kubernetes.io/allowKindChange"),
];

/// An entry of `patches` or `patchesJson6902`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Patch {
    path: String,
    #[serde(rename = "patch")]
    text: String,
    target: Option<Selector>,
    options: BTreeMap<String, bool>,
}

/// A patch that was read: it runs when all are.
pub(super) type Step<'a> = Box<dyn Fn(&mut Collection) -> Result<()> + 'a>;

impl Patch {
    pub(super) fn check(&self) -> Result<()> {
        match self.options.keys().find(|key| OPTIONS.iter().all(|(name, _)| name != key)) {
            Some(key) => Err(unsupported(format!("patches.options.{key}"))),
            None => Ok(()),
        }
    }
}

impl Accumulator<'_> {
    /// The text of a patch, and the file it is in.
    fn patch_text(&self, target: &Target, inline: &str, path: &str) -> Result<(String, String)> {
        match (inline.is_empty(), path.is_empty()) {
            (true, true) => return Err(invalid("a patch needs one of `patch` and `path`")),
            (false, false) => return Err(invalid("a patch has both `patch` and `path`")),
            (false, true) => return Ok((inline.to_owned(), target.file.clone())),
            (true, false) => {}
        }
        let loaded = self.loader.load(&target.root, path)?;
        let text = documents::text_of(&loaded.bytes).map_err(|error| error.at(&loaded.path))?;
        // Behind a byte-order mark a patch counts as YAML, also where it is JSON.
        let has_mark = loaded.bytes.first().is_some_and(|byte| *byte >= 0xEF);
        Ok((if has_mark { format!("\u{FEFF}{text}") } else { text }, loaded.path))
    }

    /// Reads an entry of `patches`.
    pub(super) fn patch<'a>(&'a self, target: &Target, patch: &'a Patch) -> Result<Step<'a>> {
        let (text, source) = self.patch_text(target, patch.text.trim(), &patch.path)?;
        let step = self.either_kind(&text, patch, &source).map_err(|error| error.at(&source))?;
        Ok(Box::new(move |collection| step(collection).map_err(|error| error.at(&source))))
    }

    /// Reads an entry of `patchesJson6902`.
    pub(super) fn json_patch<'a>(&'a self, target: &Target, patch: &'a Patch) -> Result<Step<'a>> {
        let Some(selector) = patch.target.as_ref().filter(|selector| !selector.name.is_empty()) else {
            return Err(invalid("an entry of `patchesJson6902` needs the name of its target"));
        };
        let (text, source) = self.patch_text(target, &patch.text, &patch.path)?;
        let json = JsonPatch::read(&text, &self.budget).map_err(|error| error.at(&source))?;
        if json.is_empty() {
            return Err(invalid("the patch is empty").at(&source));
        }
        Ok(Box::new(move |collection| {
            let mut selected = selector.select(collection)?.into_iter();
            let patched = selected.try_for_each(|at| apply_json(&mut collection.objects[at], &json, &self.budget));
            patched.map_err(|error| error.at(&source))
        }))
    }

    /// Reads `patchesStrategicMerge`; each entry is a patch itself or the path of one.
    pub(super) fn merges(&self, target: &Target) -> Result<Step<'_>> {
        let mut patches = Vec::new();
        let entries = &target.kustomization.patches_strategic_merge;
        for entry in entries {
            if let Some(trees) = self.inline_trees(entry)? {
                patches.extend(objects(trees, &target.file));
            } else {
                let loaded = self.loader.load(&target.root, entry)?;
                let trees = read::trees(&loaded.bytes, &self.budget).map_err(|error| error.at(&loaded.path))?;
                patches.extend(objects(trees, &loaded.path));
            }
        }
        if patches.is_empty() && !entries.is_empty() {
            return Err(invalid("`patchesStrategicMerge` appears to be empty"));
        }
        Ok(Box::new(move |collection| {
            patches.iter().try_for_each(|patch| {
                let at = collection.by_id(&patch.id())?;
                merge_into(collection, &[at], patch, &self.budget)
            })
        }))
    }

    /// Returns the objects in an entry that holds them itself; `None` if it is a path.
    pub(super) fn inline_trees(&self, entry: &str) -> Result<Option<Trees>> {
        match trees_of_text(entry, &self.budget) {
            Ok(trees) => Ok(Some(trees)),
            Err(error) if matches!(error, BuildError::Limit { .. }) || entry.contains('\n') => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// Finds out whether a text is a strategic merge or a JSON patch; it must be exactly one of them.
    fn either_kind<'a>(&'a self, text: &str, patch: &'a Patch, source: &str) -> Result<Step<'a>> {
        let merges = documents::text_of(text.as_bytes()).and_then(|text| trees_of_text(&text, &self.budget));
        match (merges, JsonPatch::read(text, &self.budget)) {
            (Err(error), _) if !matches!(error, BuildError::Invalid { .. }) && !text.starts_with('[') => Err(error),
            (_, Err(error)) if !matches!(error, BuildError::Invalid { .. }) => Err(error),
            (Ok(trees), Ok(json)) if trees.nodes.is_empty() || json.is_empty() => {
                let nothing = "a patch without content";
                let is_allowed = self.versions.has(Version::V5_8_1, nothing);
                if is_allowed { Ok(Box::new(|_| Ok(()))) } else { Err(invalid(nothing)) }
            }
            (Ok(_), Ok(_)) => Err(invalid("it is both a strategic merge patch and a JSON patch")),
            (Err(merge), Err(json)) => Err(if text.starts_with(['[', '-']) { json } else { merge }),
            (Ok(trees), Err(_)) if trees.nodes.is_empty() => Err(unsupported("a patch without content")),
            (Ok(trees), Err(_)) => {
                let mut patches = objects(trees, source);
                patches.iter_mut().try_for_each(|object| note_options(object, &patch.options))?;
                Ok(Box::new(move |collection| self.merge(&patches, patch.target.as_ref(), collection)))
            }
            (Err(_), Ok(json)) => {
                let target = patch.target.as_ref().ok_or_else(|| invalid("a JSON patch needs a target"))?;
                Ok(Box::new(move |collection| {
                    target.select(collection)?.into_iter().try_for_each(|at| {
                        collection.objects[at].store_previous_id()?;
                        apply_json(&mut collection.objects[at], &json, &self.budget)
                    })
                }))
            }
        }
    }

    /// Merges the patches of an entry of `patches`.
    fn merge(&self, patches: &[Object], target: Option<&Selector>, collection: &mut Collection) -> Result<()> {
        if let Some(target) = target {
            let [patch] = patches else {
                return Err(invalid("several strategic merge patches cannot share one `target`"));
            };
            let selected = target.select(collection)?;
            return merge_into(collection, &selected, patch, &self.budget);
        }
        patches.iter().try_for_each(|patch| {
            // Older versions crash here.
            let has_deleted = collection.objects.iter().any(|object| object.node.is_empty());
            if has_deleted && !self.versions.has(Version::V5_7, "a patch that follows one that deletes an object") {
                return Err(invalid("a patch follows one that deletes an object, in the same entry of `patches`"));
            }
            let at = collection.by_id(&patch.original_id())?;
            merge(&mut collection.objects[at], &mut patch.clone(), &self.budget)
        })
    }
}

/// Trees as objects.
pub(super) fn objects(trees: Trees, origin: &str) -> Vec<Object> {
    let has_hint = trees.has_hint;
    trees.nodes.into_iter().map(|node| Object { has_hint, ..Object::new(node, origin.to_owned()) }).collect()
}

/// Notes in the patch what it may change; its annotations become strings on the way.
fn note_options(patch: &mut Object, options: &BTreeMap<String, bool>) -> Result<()> {
    for (_, note) in OPTIONS.iter().filter(|(name, _)| options.get(*name) == Some(&true)) {
        let mut annotations = patch.texts("annotations");
        annotations.insert((*note).into(), ENABLED.into());
        patch.set_texts("annotations", &annotations)?;
    }
    Ok(())
}

/// Merges a copy of the patch into each selected object, then checks that all identities are still different.
fn merge_into(collection: &mut Collection, selected: &[usize], patch: &Object, budget: &Budget<'_>) -> Result<()> {
    let selected: HashSet<usize> = selected.iter().copied().collect();
    for (at, object) in collection.objects.iter_mut().enumerate() {
        if selected.contains(&at) {
            let mut copy = patch.clone();
            dress(&mut copy, object)?;
            merge(object, &mut copy, budget)?;
        }
    }
    collection.drop_empty();
    collection.check_unique()
}

/// Merges a patch into an object; name, kind and namespace stay unless they may change.
fn merge(object: &mut Object, patch: &mut Object, budget: &Budget<'_>) -> Result<()> {
    if object.has_hint || patch.has_hint {
        return Err(unsupported("a comment that may be a schema hint, in a merge"));
    }
    let name = object.name().to_owned();
    let namespace = object.namespace().to_owned();
    let kind = object.kind().to_owned();
    let [may_rename, may_change_kind] = OPTIONS.map(|(_, note)| patch.annotation(note) == Some(ENABLED));
    if may_rename || may_change_kind {
        object.store_previous_id()?;
    }
    let before = object.node.size();
    if !strategic_merge::apply(&mut object.node, &mut patch.node)? {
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

/// Gives a patch what kustomize gives the copy it merges: labels and annotations as strings, the target's version.
fn dress(patch: &mut Object, target: &Object) -> Result<()> {
    for field in ["labels", "annotations"] {
        patch.set_texts(field, &patch.texts(field))?;
    }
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

/// Applies a JSON patch; the notes survive it, and every annotation becomes a string.
fn apply_json(object: &mut Object, json: &JsonPatch, budget: &Budget<'_>) -> Result<()> {
    let notes = object.notes();
    object.node = json.apply(&object.node, budget)?;
    let mut annotations = object.texts("annotations");
    annotations.extend(notes);
    object.set_texts("annotations", &annotations)
}
