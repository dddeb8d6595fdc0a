//! A Kubernetes object during a build, with access to its identity and metadata.
//!
//! kustomize tracks state such as previous names in internal *build annotations*. They are real
//! annotations here too, because patches can see and delete them. They are removed before the
//! output is written.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::error::{Result, unsupported};
use super::field_write::{self, lookup_or_create_map, set_text, string_node};
use super::id::{Gvk, Id};
use super::json::{self, RoundTrip};
use super::node::{Map, Node, Scalar};

/// Labels, annotations or data, sorted by key.
pub(super) type StringMap = BTreeMap<Arc<str>, Arc<str>>;

/// The prefix of build annotations.
const BUILD_PREFIX: &str = "internal.config.kubernetes.io/";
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
/// The `behavior` of the generator that created the object.
pub(super) const BEHAVIOR: &str = "internal.config.kubernetes.io/generatorBehavior";
/// Whether the name gets a hash suffix.
pub(super) const NEEDS_HASH: &str = "internal.config.kubernetes.io/needsHashSuffix";
/// The value of a build annotation that is a flag.
pub(super) const ENABLED: &str = "enabled";
/// All build annotations, without their prefix.
const BUILD_ANNOTATIONS: &str = "previousNames previousNamespaces previousKinds prefixes suffixes allowNameChange allowKindChange refBy \
    generatorBehavior needsHashSuffix path index seqindent id annotations-migration-resource-id";
/// The older names of some build annotations.
const LEGACY_BUILD_ANNOTATIONS: [&str; 3] = [
    "config.kubernetes.io/path",
    "config.kubernetes.io/index",
    "config.k8s.io/id",
];
/// The annotations of `buildMetadata`, which are also removed from the output.
const BUILD_METADATA: [&str; 2] = [
    "config.kubernetes.io/origin",
    "alpha.config.kubernetes.io/transformations",
];

/// An object of a build.
#[derive(Debug, Clone)]
pub struct Object {
    /// The tree.
    pub node: Node,
    /// The path of the file the object came from.
    pub origin: String,
    /// Whether its file has a comment that kustomize may read as an inline schema for strategic
    /// merges.
    pub(super) has_schema_comment: bool,
    /// The names of the `vars` entries that take their value from this object.
    pub(super) variables: Vec<String>,
}

impl Object {
    pub(super) fn new(node: Node, origin: String) -> Self {
        Self {
            node,
            origin,
            has_schema_comment: false,
            variables: Vec::new(),
        }
    }

    pub(super) fn is_build_annotation(key: &str) -> bool {
        let name = key.strip_prefix(BUILD_PREFIX);
        LEGACY_BUILD_ANNOTATIONS.contains(&key)
            || name.is_some_and(|name| {
                BUILD_ANNOTATIONS
                    .split_whitespace()
                    .any(|known| known == name)
            })
    }

    pub(super) fn set_name(&mut self, name: &str) -> Result<()> {
        set_text(
            lookup_or_create_map(&mut self.node, "metadata")?,
            "name",
            name,
        );
        Ok(())
    }

    /// Sets the namespace. An empty string removes it.
    pub(super) fn set_namespace(&mut self, namespace: &str) -> Result<()> {
        if !namespace.is_empty() {
            set_text(
                lookup_or_create_map(&mut self.node, "metadata")?,
                "namespace",
                namespace,
            );
        } else if let Some(Node::Map(metadata)) = self
            .node
            .as_map_mut()
            .and_then(|map| map.get_mut("metadata"))
        {
            metadata.remove("namespace");
        }

        Ok(())
    }

    /// Returns the object as JSON, for readers outside the builder.
    pub fn to_json(&self) -> serde_json::Value {
        json::from_node(&self.node, RoundTrip::Block).unwrap_or_default()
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
        let field = self
            .node
            .get("metadata")
            .and_then(|metadata| metadata.get(field));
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
        Id {
            gvk,
            name: self.name().into(),
            namespace: self.namespace().into(),
            is_cluster_scoped,
        }
    }

    /// Returns `labels` or `annotations`, with the raw text of each value.
    pub(super) fn metadata_map(&self, field: &str) -> StringMap {
        let map = self
            .node
            .get("metadata")
            .and_then(|node| node.get(field))
            .and_then(Node::as_map);
        let entry =
            |(key, value): &(Scalar, Node)| (Arc::clone(&key.value), Arc::from(value.text()));
        map.map_or_default(|map| map.entries.iter().map(entry).collect())
    }

    /// Replaces a map in `metadata`; every value becomes a string, and an empty set removes the
    /// field.
    pub(super) fn set_metadata_map(&mut self, field: &str, texts: &StringMap) -> Result<()> {
        let metadata = lookup_or_create_map(&mut self.node, "metadata")?;
        metadata.remove(field);
        if !texts.is_empty() {
            metadata.push(field, string_map_node(texts));
        }
        Ok(())
    }

    /// Returns the raw text of an annotation.
    pub(super) fn annotation(&self, key: &str) -> Option<&str> {
        self.node
            .get("metadata")?
            .get("annotations")?
            .get(key)
            .map(Node::text)
    }

    /// Returns the items of a comma-separated annotation.
    pub(super) fn annotation_list(&self, key: &str) -> Vec<&str> {
        self.annotation(key)
            .map_or_default(|text| text.split(',').collect())
    }

    /// Returns the previous ids, oldest first, followed by the current id.
    pub(super) fn all_ids(&self) -> Vec<Id> {
        let [names, namespaces, kinds] = [PREVIOUS_NAMES, PREVIOUS_NAMESPACES, PREVIOUS_KINDS]
            .map(|key| self.annotation_list(key));
        let previous =
            names
                .into_iter()
                .zip(namespaces)
                .zip(kinds)
                .map(|((name, namespace), kind)| Id {
                    gvk: Gvk::new(self.api_version(), kind),
                    name: name.into(),
                    namespace: namespace.into(),
                    // kustomize does not look up the scope of a previous id.
                    is_cluster_scoped: false,
                });

        previous.chain([self.id()]).collect()
    }

    /// Returns the first identity the object had.
    pub(super) fn original_id(&self) -> Id {
        self.all_ids().swap_remove(0)
    }

    /// Records the current id before it changes.
    pub(super) fn store_previous_id(&mut self) -> Result<()> {
        let id = self.id();
        if [&*id.name, &*id.gvk.kind]
            .iter()
            .any(|part| part.is_empty() || part.contains(','))
        {
            // kustomize stores these in parallel comma-separated lists, which would get different
            // lengths.
            return Err(unsupported(
                "an object whose name or kind is empty or has a comma",
            ));
        }

        self.append_to_annotation(PREVIOUS_NAMES, &id.name)?;
        self.append_to_annotation(PREVIOUS_NAMESPACES, id.effective_namespace())?;
        self.append_to_annotation(PREVIOUS_KINDS, &id.gvk.kind)
    }

    /// Appends a value to a comma-separated annotation.
    pub(super) fn append_to_annotation(&mut self, key: &str, value: &str) -> Result<()> {
        if value.is_empty() {
            return Ok(());
        }
        let text = self
            .annotation(key)
            .map_or_else(|| value.to_owned(), |old| format!("{old},{value}"));
        field_write::set_annotation(&mut self.node, key, &text)
    }

    /// Returns the build annotations, so that they can be restored after a patch.
    /// Unlike `is_build_annotation`, this includes unknown names with the internal prefix.
    pub(super) fn build_annotations(&self) -> StringMap {
        let mut annotations = self.metadata_map("annotations");
        annotations.retain(|key, _| {
            key.starts_with(BUILD_PREFIX) || LEGACY_BUILD_ANNOTATIONS.contains(&&**key)
        });
        annotations
    }

    /// Removes the build annotations and converts the remaining values to strings.
    pub(super) fn strip_build_annotations(&mut self) -> Result<()> {
        let mut annotations = self.metadata_map("annotations");
        annotations
            .retain(|key, _| !Self::is_build_annotation(key) && !BUILD_METADATA.contains(&&**key));
        self.set_metadata_map("annotations", &annotations)
    }
}

/// Returns a mapping of strings.
pub(super) fn string_map_node(texts: &StringMap) -> Node {
    let entries = texts
        .iter()
        .map(|(key, value)| (Scalar::untagged(key), string_node(value)))
        .collect();
    Node::Map(Map {
        entries,
        is_flow: false,
    })
}
