//! The transformer for `labels`, `commonLabels` and `commonAnnotations`.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::Deserialize;

use super::collection::ObjectCollection;
use super::configuration::TransformerConfig;
use super::error::{Result, invalid, unsupported};
use super::field_spec::{CreateMode, FieldSpec, merge};
use super::field_write::{SharedWrites, quote_if_ambiguous, wrong_kind};
use super::node::{Node, Scalar};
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
    /// `None` if absent. Versions that do not know this field reject it even if it is `false`.
    include_volume_claim_templates: Option<bool>,
    /// Additional fields that get the labels.
    pub(super) fields: Vec<FieldSpec>,
}

impl LabelEntry {
    /// Returns the fields that get the labels. `has_claims` is whether any `StatefulSet` has volume
    /// claim templates.
    pub(super) fn specs(
        &self,
        configuration: &TransformerConfig,
        has_claims: bool,
        versions: &VersionTracker,
    ) -> Result<Vec<FieldSpec>> {
        if self.include_volume_claim_templates.is_some()
            && !versions.supports(Version::V5_8_3, "`includeVolumeClaimTemplates`")
        {
            return Err(invalid(
                "unknown field `includeVolumeClaimTemplates` in `labels`",
            ));
        }

        let mut specs = self.fields.clone();
        merge(&mut specs, &configuration.labels)?;
        if self.include_selectors {
            merge(&mut specs, &configuration.common_labels)?;
        } else {
            let templates = &configuration.template_labels;
            let (claim_specs, pod_specs): (Vec<_>, Vec<_>) = templates
                .iter()
                .cloned()
                .partition(|spec| spec.path.join("/") == CLAIM_LABELS);
            if self.include_templates {
                merge(&mut specs, &pod_specs)?;
            }

            // `includeTemplates` used to cover volume claim templates too. Those are immutable, so
            // newer versions label them only with `includeVolumeClaimTemplates`.
            let includes_claims = self.include_volume_claim_templates == Some(true)
                || (self.include_templates
                    && has_claims
                    && !versions
                        .supports(Version::V5_8_3, "`includeTemplates` for claim templates"))
                || (self.include_templates && !has_claims);
            if includes_claims {
                merge(&mut specs, &claim_specs)?;
            }

            let path = ["metadata".to_owned(), "labels".to_owned()].into();
            merge(
                &mut specs,
                &[FieldSpec {
                    path,
                    create: true,
                    ..FieldSpec::default()
                }],
            )?;
        }

        Ok(specs)
    }
}

/// Adds labels or annotations to the maps that `specs` select.
pub(super) fn add_entries(
    collection: &mut ObjectCollection,
    pairs: &BTreeMap<String, String>,
    specs: &[FieldSpec],
    last_shared_id: &Cell<u32>,
) -> Result<()> {
    for object in &mut collection.objects {
        for (key, value) in pairs {
            let gvk = object.gvk();
            // kustomize puts the same node into all these maps, so a later write to one of them
            // changes all. To imitate that, our copies get a common id, and `SharedWrites` repeats
            // a write on all copies.
            last_shared_id.set(last_shared_id.get().wrapping_add(1));
            let entry = Scalar {
                shared_id: last_shared_id.get(),
                ..Scalar::string(value)
            };
            let mut shared_writes = SharedWrites::default();

            for spec in specs {
                let is_metadata = spec.path.first().is_some_and(|part| part == "metadata");
                let mut set = |node: &mut Node| {
                    if node.is_null() && is_metadata {
                        // kustomize attaches the entry to the null node, and it reappears after a
                        // later write to the metadata.
                        return Err(unsupported(
                            "an entry added to a field of `metadata` that is null",
                        ));
                    }
                    set_entry(node, key, &entry, &mut shared_writes)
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
    if node.is_null() {
        return Ok(());
    }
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
