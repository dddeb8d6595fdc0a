//! The transformer for `labels`, `commonLabels` and `commonAnnotations`.
//!
//! A field spec names a map that gets the entries, such as `spec/selector/matchLabels` of a
//! `Deployment`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::collection::ObjectCollection;
use super::configuration::TransformerConfiguration;
use super::error::{Result, invalid, unsupported};
use super::field_spec::{self, CreateMode, FieldSpec};
use super::field_write::{SharedIdSource, SharedWrites, quote_if_ambiguous, wrong_kind};
use super::node::{Node, Scalar};
use super::object::Object;
use super::version::{Version, VersionTracker};

/// The labels of the persistent volume claims that a `StatefulSet` creates.
const CLAIM_LABELS: &str = "spec/volumeClaimTemplates[]/metadata/labels";

/// An entry of `labels`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct LabelEntry {
    pub(super) pairs: BTreeMap<String, String>,
    include_selectors: bool,
    include_templates: bool,
    /// `None` if absent or null. Versions that do not know this field reject it even if it is `false`.
    include_volume_claim_templates: Option<bool>,
    /// Additional fields that get the labels.
    pub(super) fields: Vec<FieldSpec>,
}

impl LabelEntry {
    /// Returns the fields that get the labels.
    pub(super) fn specs(
        &self,
        configuration: &TransformerConfiguration,
        collection: &ObjectCollection,
        versions: &VersionTracker,
    ) -> Result<Vec<FieldSpec>> {
        if self.include_volume_claim_templates.is_some() {
            let version = versions.record_use("`includeVolumeClaimTemplates`");
            if !version.is_at_least(Version::V5_8_3) {
                return Err(invalid(
                    "unknown field `includeVolumeClaimTemplates` in `labels`",
                ));
            }
        }

        let mut specs = self.fields.clone();
        field_spec::merge(&mut specs, &configuration.labels)?;
        if self.include_selectors {
            // The fields of `commonLabels` cover metadata and templates as well as selectors.
            field_spec::merge(&mut specs, &configuration.common_labels)?;
            return Ok(specs);
        }

        let (claim_specs, pod_specs): (Vec<_>, Vec<_>) = configuration
            .template_labels
            .iter()
            .cloned()
            .partition(|spec| spec.path.join("/") == CLAIM_LABELS);
        if self.include_templates {
            field_spec::merge(&mut specs, &pod_specs)?;
        }
        if self.includes_claim_templates(collection, versions) {
            field_spec::merge(&mut specs, &claim_specs)?;
        }

        let metadata_labels = FieldSpec {
            path: ["metadata".to_owned(), "labels".to_owned()].into(),
            create: true,
            ..FieldSpec::default()
        };
        field_spec::merge(&mut specs, &[metadata_labels])?;
        Ok(specs)
    }

    /// Whether volume claim templates get the labels.
    fn includes_claim_templates(
        &self,
        collection: &ObjectCollection,
        versions: &VersionTracker,
    ) -> bool {
        if self.include_volume_claim_templates == Some(true) {
            return true;
        }
        if !self.include_templates {
            return false;
        }
        // Without claim templates, the version does not matter and must not be recorded as if it
        // did.
        if !collection.objects().iter().any(has_claim_templates) {
            return true;
        }

        // `includeTemplates` used to cover claim templates too. Those are immutable, so newer
        // versions label them only with `includeVolumeClaimTemplates`.
        let version = versions.record_use("`includeTemplates` for claim templates");
        !version.is_at_least(Version::V5_8_3)
    }
}

fn has_claim_templates(object: &Object) -> bool {
    let spec = object.node.get("spec");
    object.kind() == "StatefulSet"
        && spec.is_some_and(|spec| spec.get("volumeClaimTemplates").is_some())
}

/// Adds labels or annotations to the maps that `specs` select.
pub(super) fn add_entries(
    collection: &mut ObjectCollection,
    pairs: &BTreeMap<String, String>,
    specs: &[FieldSpec],
    shared_ids: &SharedIdSource,
) -> Result<()> {
    if pairs.is_empty() {
        return Ok(());
    }

    for object in collection.objects_mut() {
        for (key, value) in pairs {
            let gvk = object.gvk();
            // kustomize puts the same node into all these maps, so a later write to one of them
            // changes all. To imitate that, our copies get a common id, and `SharedWrites` repeats
            // a write on all copies.
            let entry = Scalar {
                shared_id: shared_ids.next_id(),
                ..Scalar::string(value)
            };
            let mut shared_writes = SharedWrites::default();

            for spec in specs {
                let is_metadata = spec.path.first().is_some_and(|part| part == "metadata");
                let mut set = |node: &mut Node| {
                    // A field is still null here if its spec lacks `create`. kustomize attaches the
                    // entry to the null node, where the output does not show it.
                    if !node.is_null() {
                        set_entry(node, key, &entry, &mut shared_writes)
                    } else if is_metadata {
                        // In `metadata`, a later write would make the hidden entry appear.
                        Err(unsupported(
                            "an entry added to a field of `metadata` that is null",
                        ))
                    } else {
                        Ok(())
                    }
                };

                spec.apply(&gvk, &mut object.node, CreateMode::Map, &mut set)?;
            }

            shared_writes.propagate(&mut object.node);
        }
    }

    Ok(())
}

fn set_entry(
    node: &mut Node,
    key: &str,
    entry: &Scalar,
    shared_writes: &mut SharedWrites,
) -> Result<()> {
    let Node::Map(map) = node else {
        return Err(wrong_kind("a mapping", node));
    };

    if let Some(field) = map.get_mut(key) {
        shared_writes.overwrite(field, Node::Scalar(entry.clone()));
    } else {
        let mut node = Node::Scalar(entry.clone());
        quote_if_ambiguous(&mut node);
        map.push(key, node);
    }

    Ok(())
}
