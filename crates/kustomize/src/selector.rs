//! Selects objects by id, labels and annotations, for patches and replacements.

use serde::Deserialize;

use super::collection::ObjectCollection;
use super::error::Result;
use super::id::{Id, is_selected};
use super::label_selector::LabelSelector;
use super::object::Object;
use super::pattern;

/// A selector as it is written; empty parts match anything.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ObjectSelector {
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

/// Tests a string against a compiled pattern.
type StringMatcher<'a> = Box<dyn Fn(&str) -> bool + 'a>;

/// The parts of a selector as patterns.
pub(super) struct SelectorPatterns<'a> {
    /// Group, version and kind.
    gvk: [StringMatcher<'a>; 3],
    name: StringMatcher<'a>,
    namespace: StringMatcher<'a>,
}

impl SelectorPatterns<'_> {
    fn matches_gvk(&self, id: &Id) -> bool {
        self.gvk
            .iter()
            .zip(id.gvk.parts())
            .all(|(is_match, part)| is_match(part))
    }

    /// Whether an id matches. A missing namespace is not treated as `default`.
    pub(super) fn is_match(&self, id: &Id) -> bool {
        self.matches_gvk(id) && (self.name)(&id.name) && (self.namespace)(&id.namespace)
    }
}

impl ObjectSelector {
    pub(super) fn new(gvk: [&str; 3], name: &str, namespace: &str) -> Self {
        let [group, version, kind] = gvk;
        let [group, version, kind, name, namespace] =
            [group, version, kind, name, namespace].map(str::to_owned);
        Self {
            group,
            version,
            kind,
            name,
            namespace,
            ..Self::default()
        }
    }

    /// Returns the indices of the objects that a patch target selects. All parts are anchored
    /// regular expressions. The name and the namespace may match either the original or the current
    /// value.
    pub(super) fn select(&self, collection: &ObjectCollection) -> Result<Vec<usize>> {
        let patterns = self.patterns()?;
        let matches_name = &patterns.name;
        let matches_namespace = &patterns.namespace;
        let matches_labels = self.label_matcher()?;
        let is_selected = |object: &Object| {
            let current = object.id();
            let original = object.original_id();
            (matches_namespace(original.effective_namespace())
                || matches_namespace(current.effective_namespace()))
                && (matches_name(&original.name) || matches_name(&current.name))
                && patterns.matches_gvk(&current)
                && matches_labels(object)
        };

        let mut positions = collection.candidates(
            pattern::as_literal(&self.name),
            pattern::as_literal(&self.namespace),
        );
        positions.retain(|position| is_selected(&collection.objects()[*position]));
        Ok(positions)
    }

    /// Returns the parts as anchored patterns.
    pub(super) fn patterns(&self) -> Result<SelectorPatterns<'_>> {
        let compile = |pattern| {
            pattern::full_matcher(pattern).map(|matcher| Box::new(matcher) as StringMatcher<'_>)
        };
        Ok(SelectorPatterns {
            gvk: [
                compile(&self.group)?,
                compile(&self.version)?,
                compile(&self.kind)?,
            ],
            name: compile(&self.name)?,
            namespace: compile(&self.namespace)?,
        })
    }

    /// Whether an id matches when the parts are compared literally, as replacements do.
    pub(super) fn is_match(&self, id: &Id) -> bool {
        (self.name.is_empty() || *self.name == *id.name)
            && (self.namespace.is_empty() || self.namespace == id.effective_namespace())
            && is_selected(id.gvk.parts(), [&self.group, &self.version, &self.kind])
    }

    /// Whether any part of an id is set.
    pub(super) fn has_id(&self) -> bool {
        [
            &self.group,
            &self.version,
            &self.kind,
            &self.name,
            &self.namespace,
        ]
        .iter()
        .any(|part| !part.is_empty())
    }

    /// Whether a label selector or an annotation selector is set.
    pub(super) fn has_label_selectors(&self) -> bool {
        !(self.annotations.is_empty() && self.labels.is_empty())
    }

    /// Returns a predicate that tests an object against the label and annotation selectors.
    pub(super) fn label_matcher(&self) -> Result<impl Fn(&Object) -> bool + use<>> {
        let annotations = LabelSelector::read(&self.annotations)?;
        let labels = LabelSelector::read(&self.labels)?;
        Ok(move |object: &Object| {
            labels.matches(&object.metadata_map("labels"))
                && annotations.matches(&object.metadata_map("annotations"))
        })
    }
}
