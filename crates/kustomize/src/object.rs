//! One object of a build: its tree, where it came from, and the notes kustomize keeps in its annotations.
//!
//! The notes (earlier ids, prefixes, suffixes) live in the tree as real annotations while the build runs, because patches
//! see and destroy them there; `strip_notes` takes them out. It never touches anything below `metadata` but `kind`.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::error::{Result, unsupported};
use super::field_write::{self, lookup_or_create_map, set_text, text_node};
use super::id::{Gvk, Id};
use super::json::{self, Writing};
use super::node::{Map, Node, Scalar};

/// The texts of a map, sorted by key.
pub(super) type Texts = BTreeMap<Arc<str>, Arc<str>>;

/// The domain of the notes.
const DOMAIN: &str = "internal.config.kubernetes.io/";
/// Names before each change.
const PREVIOUS_NAMES: &str = "internal.config.kubernetes.io/previousNames";
/// Namespaces before each change.
const PREVIOUS_NAMESPACES: &str = "internal.config.kubernetes.io/previousNamespaces";
/// Kinds before each change.
const PREVIOUS_KINDS: &str = "internal.config.kubernetes.io/previousKinds";
/// Prefixes, innermost first.
pub(super) const PREFIXES: &str = "internal.config.kubernetes.io/prefixes";
/// Suffixes, innermost first.
pub(super) const SUFFIXES: &str = "internal.config.kubernetes.io/suffixes";
/// How a generator treats an object that is there.
pub(super) const BEHAVIOR: &str = "internal.config.kubernetes.io/generatorBehavior";
/// Whether the name gets a hash suffix.
pub(super) const NEEDS_HASH: &str = "internal.config.kubernetes.io/needsHashSuffix";
/// What a note that switches something on says.
pub(super) const ENABLED: &str = "enabled";
/// The notes of a build in the domain, all that there are.
const NOTES: &str = "previousNames previousNamespaces previousKinds prefixes suffixes allowNameChange allowKindChange refBy \
    generatorBehavior needsHashSuffix path index seqindent id annotations-migration-resource-id";
/// Notes that have older names too.
const OLD_NOTES: [&str; 3] = ["config.kubernetes.io/path", "config.kubernetes.io/index", "config.k8s.io/id"];
/// What `buildMetadata` asks for, which goes as well.
const METADATA: [&str; 2] = ["config.kubernetes.io/origin", "alpha.config.kubernetes.io/transformations"];

/// An object of a build.
#[derive(Debug, Clone)]
pub struct Object {
    /// The tree.
    pub node: Node,
    /// The path of the file the object came from.
    pub origin: String,
    /// Whether its text has a comment that may be a schema hint for merges.
    pub(super) has_hint: bool,
    /// The variables that refer to it.
    pub(super) variables: Vec<String>,
}

impl Object {
    /// Returns an object without comments or variables.
    pub(super) fn new(node: Node, origin: String) -> Self {
        Self { node, origin, has_hint: false, variables: Vec::new() }
    }

    /// Whether an annotation is one of the notes of a build.
    pub(super) fn is_build_note(key: &str) -> bool {
        let name = key.strip_prefix(DOMAIN);
        OLD_NOTES.contains(&key) || name.is_some_and(|name| NOTES.split_whitespace().any(|note| note == name))
    }

    pub(super) fn set_name(&mut self, name: &str) -> Result<()> {
        set_text(lookup_or_create_map(&mut self.node, "metadata")?, "name", name);
        Ok(())
    }

    /// Sets the namespace, or removes it.
    pub(super) fn set_namespace(&mut self, namespace: &str) -> Result<()> {
        if !namespace.is_empty() {
            set_text(lookup_or_create_map(&mut self.node, "metadata")?, "namespace", namespace);
        } else if let Some(Node::Map(metadata)) = self.node.as_map_mut().and_then(|map| map.get_mut("metadata")) {
            metadata.remove("namespace");
        }
        Ok(())
    }

    /// Returns the object as JSON, for readers outside the builder.
    pub fn to_json(&self) -> serde_json::Value {
        json::of_node(&self.node, Writing::Block).unwrap_or_default()
    }

    /// Returns the kind.
    pub fn kind(&self) -> &str {
        self.node.get("kind").map_or("", Node::text)
    }

    /// Returns the `apiVersion`.
    pub fn api_version(&self) -> &str {
        self.node.get("apiVersion").map_or("", Node::text)
    }

    /// Returns the name.
    pub fn name(&self) -> &str {
        self.metadata_text("name")
    }

    /// Returns the namespace, "" for none.
    pub fn namespace(&self) -> &str {
        self.metadata_text("namespace")
    }

    fn metadata_text(&self, field: &str) -> &str {
        let field = self.node.get("metadata").and_then(|metadata| metadata.get(field));
        field.filter(|node| !node.is_empty()).map_or("", Node::text)
    }

    /// Returns group, version and kind.
    pub fn gvk(&self) -> Gvk {
        Gvk::new(self.api_version(), self.kind())
    }

    /// Returns the current identity.
    pub fn id(&self) -> Id {
        let gvk = self.gvk();
        let is_cluster_scoped = gvk.is_cluster_scoped();
        Id { gvk, name: self.name().into(), namespace: self.namespace().into(), is_cluster_scoped }
    }

    /// Returns the raw text of each entry of a map in `metadata`.
    pub(super) fn texts(&self, field: &str) -> Texts {
        let map = self.node.get("metadata").and_then(|node| node.get(field)).and_then(Node::as_map);
        let entry = |(key, value): &(Scalar, Node)| (Arc::clone(&key.value), Arc::from(value.text()));
        map.map(|map| map.entries.iter().map(entry).collect()).unwrap_or_default()
    }

    /// Replaces a map in `metadata`; every value becomes a string, and an empty set removes the field.
    pub(super) fn set_texts(&mut self, field: &str, texts: &Texts) -> Result<()> {
        let metadata = lookup_or_create_map(&mut self.node, "metadata")?;
        metadata.remove(field);
        if !texts.is_empty() {
            metadata.push(field, text_map(texts));
        }
        Ok(())
    }

    /// Returns the raw text of an annotation.
    pub(super) fn annotation(&self, key: &str) -> Option<&str> {
        self.node.get("metadata")?.get("annotations")?.get(key).map(Node::text)
    }

    /// Returns the parts of an annotation that holds a list.
    pub(super) fn annotation_list(&self, key: &str) -> Vec<&str> {
        self.annotation(key).map(|text| text.split(',').collect()).unwrap_or_default()
    }

    /// Returns the identities the object had, oldest first, and the one it has.
    pub(super) fn all_ids(&self) -> Vec<Id> {
        let [names, namespaces, kinds] =
            [PREVIOUS_NAMES, PREVIOUS_NAMESPACES, PREVIOUS_KINDS].map(|key| self.annotation_list(key));
        let previous = names.into_iter().zip(namespaces).zip(kinds).map(|((name, namespace), kind)| Id {
            gvk: Gvk::new(self.api_version(), kind),
            name: name.into(),
            namespace: namespace.into(),
            is_cluster_scoped: false,
        });
        previous.chain([self.id()]).collect()
    }

    /// Returns the first identity the object had.
    pub(super) fn original_id(&self) -> Id {
        self.all_ids().swap_remove(0)
    }

    /// Notes the current identity as a previous one.
    pub(super) fn store_previous_id(&mut self) -> Result<()> {
        let id = self.id();
        if [&*id.name, &*id.gvk.kind].iter().any(|part| part.is_empty() || part.contains(',')) {
            // kustomize keeps them in lists with commas, which then differ in length.
            return Err(unsupported("an object whose name or kind is empty or has a comma"));
        }
        self.append_note(PREVIOUS_NAMES, &id.name)?;
        self.append_note(PREVIOUS_NAMESPACES, id.effective_namespace())?;
        self.append_note(PREVIOUS_KINDS, &id.gvk.kind)
    }

    /// Adds a value to an annotation that holds a list.
    pub(super) fn append_note(&mut self, key: &str, value: &str) -> Result<()> {
        if value.is_empty() {
            return Ok(());
        }
        let text = self.annotation(key).map_or_else(|| value.to_owned(), |old| format!("{old},{value}"));
        field_write::set_annotation(&mut self.node, key, &text)
    }

    /// Returns the notes, to be put back after a patch.
    pub(super) fn notes(&self) -> Texts {
        let mut all = self.texts("annotations");
        all.retain(|key, _| key.starts_with(DOMAIN) || OLD_NOTES.contains(&&**key));
        all
    }

    /// Removes what the build noted, and gives annotations their final form.
    pub(super) fn strip_notes(&mut self) -> Result<()> {
        let mut annotations = self.texts("annotations");
        annotations.retain(|key, _| !Self::is_build_note(key) && !METADATA.contains(&&**key));
        self.set_texts("annotations", &annotations)
    }
}

/// Returns a mapping of strings.
pub(super) fn text_map(texts: &Texts) -> Node {
    let entries = texts.iter().map(|(key, value)| (Scalar::bare(key), text_node(value))).collect();
    Node::Map(Map { entries, is_flow: false })
}
