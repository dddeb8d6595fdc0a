//! Which objects a patch applies to, and which ones a replacement reads or writes.

use serde::Deserialize;

use super::collection::Collection;
use super::error::Result;
use super::id::{Id, is_selected};
use super::label_selector::LabelSelector;
use super::object::Object;
use super::pattern;

/// A selector as it is written; empty parts match anything.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Selector {
    group: String,
    version: String,
    kind: String,
    pub(super) name: String,
    namespace: String,
    #[serde(rename = "annotationSelector")]
    annotations: String,
    #[serde(rename = "labelSelector")]
    labels: String,
}

/// Whether a text fits a pattern.
type Fits<'a> = Box<dyn Fn(&str) -> bool + 'a>;

/// The parts of a selector as patterns.
pub(super) struct Patterns<'a> {
    /// Group, version and kind.
    kind: [Fits<'a>; 3],
    name: Fits<'a>,
    namespace: Fits<'a>,
}

impl Patterns<'_> {
    fn has_kind(&self, id: &Id) -> bool {
        self.kind.iter().zip(id.gvk.parts()).all(|(fits, part)| fits(part))
    }

    /// Whether an identity fits, its namespace as it is written.
    pub(super) fn is_match(&self, id: &Id) -> bool {
        self.has_kind(id) && (self.name)(&id.name) && (self.namespace)(&id.namespace)
    }
}

impl Selector {
    /// Returns the selector of an identity.
    pub(super) fn new([group, version, kind]: [&str; 3], name: &str, namespace: &str) -> Self {
        let [group, version, kind, name, namespace] = [group, version, kind, name, namespace].map(str::to_owned);
        Self { group, version, kind, name, namespace, ..Self::default() }
    }

    /// Returns the places of the objects that a patch target selects: all parts are anchored patterns, and names and
    /// namespaces may be the original or the current ones.
    pub(super) fn select(&self, collection: &Collection) -> Result<Vec<usize>> {
        let patterns = self.patterns()?;
        let name = &patterns.name;
        let namespace = &patterns.namespace;
        let has_labels = self.by_labels()?;
        let is_selected = |object: &Object| {
            let now = object.id();
            let first = object.original_id();
            (namespace(first.effective_namespace()) || namespace(now.effective_namespace()))
                && (name(&first.name) || name(&now.name))
                && patterns.has_kind(&now)
                && has_labels(object)
        };
        Ok((0..collection.objects.len()).filter(|at| is_selected(&collection.objects[*at])).collect())
    }

    /// Returns the parts as anchored patterns.
    pub(super) fn patterns(&self) -> Result<Patterns<'_>> {
        let fits = |pattern| pattern::whole(pattern).map(|fits| Box::new(fits) as Fits<'_>);
        Ok(Patterns {
            kind: [fits(&self.group)?, fits(&self.version)?, fits(&self.kind)?],
            name: fits(&self.name)?,
            namespace: fits(&self.namespace)?,
        })
    }

    /// Whether the selector of a replacement names an identity, its parts taken as they are.
    pub(super) fn is_match(&self, id: &Id) -> bool {
        (self.name.is_empty() || *self.name == *id.name)
            && (self.namespace.is_empty() || self.namespace == id.effective_namespace())
            && is_selected(id.gvk.parts(), [&self.group, &self.version, &self.kind])
    }

    /// Whether the selector names any part of an identity.
    pub(super) fn has_id(&self) -> bool {
        [&self.group, &self.version, &self.kind, &self.name, &self.namespace].iter().any(|part| !part.is_empty())
    }

    /// Whether the selector asks for labels or annotations.
    pub(super) fn wants_labels(&self) -> bool {
        !(self.annotations.is_empty() && self.labels.is_empty())
    }

    /// Returns what tells whether labels and annotations of an object are selected.
    pub(super) fn by_labels(&self) -> Result<impl Fn(&Object) -> bool + use<>> {
        let annotations = LabelSelector::read(&self.annotations)?;
        let labels = LabelSelector::read(&self.labels)?;
        Ok(move |object: &Object| {
            labels.matches(&object.texts("labels")) && annotations.matches(&object.texts("annotations"))
        })
    }
}
