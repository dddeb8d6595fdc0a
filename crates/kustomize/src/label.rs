//! Labels and annotations: `labels`, `commonLabels`, `commonAnnotations`.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::Deserialize;

use super::collection::Collection;
use super::configuration::Configuration;
use super::error::{Result, invalid, unsupported};
use super::field_spec::{Create, FieldSpec, merge};
use super::field_write::{Touched, quote_if_odd, wrong_kind};
use super::node::{Node, Scalar};
use super::version::{Version, Versions};

/// The labels of the claims that a `StatefulSet` creates.
const CLAIM_LABELS: &str = "spec/volumeClaimTemplates[]/metadata/labels";

/// An entry of `labels`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Label {
    pub(super) pairs: BTreeMap<String, String>,
    include_selectors: bool,
    include_templates: bool,
    include_volume_claim_templates: bool,
    /// Fields of its own.
    pub(super) fields: Vec<FieldSpec>,
}

impl Label {
    /// Returns the fields that get the labels; `has_claims` says whether there is a claim template.
    pub(super) fn specs(
        &self,
        configuration: &Configuration,
        has_claims: bool,
        versions: &Versions,
    ) -> Result<Vec<FieldSpec>> {
        let mut specs = self.fields.clone();
        merge(&mut specs, &configuration.labels)?;
        if self.include_selectors {
            merge(&mut specs, &configuration.common_labels)?;
        } else {
            if self.include_volume_claim_templates && !versions.has(Version::V5_8_3, "`includeVolumeClaimTemplates`") {
                return Err(invalid("unknown field `includeVolumeClaimTemplates` in `labels`"));
            }
            let templates = &configuration.template_labels;
            let (of_claims, of_pods): (Vec<_>, Vec<_>) =
                templates.iter().cloned().partition(|spec| spec.path.join("/") == CLAIM_LABELS);
            if self.include_templates {
                merge(&mut specs, &of_pods)?;
            }
            // The claims of a StatefulSet cannot change, so newer versions leave them alone.
            let is_left = has_claims && versions.has(Version::V5_8_3, "`includeTemplates` for claim templates");
            if self.include_volume_claim_templates || self.include_templates && !is_left {
                merge(&mut specs, &of_claims)?;
            }
            let path = ["metadata".to_owned(), "labels".to_owned()].into();
            merge(&mut specs, &[FieldSpec { path, create: true, ..FieldSpec::default() }])?;
        }
        Ok(specs)
    }
}

/// Adds entries to the maps at the given fields; `shares` counts the scalars that are shared.
pub(super) fn add_entries(
    collection: &mut Collection,
    pairs: &BTreeMap<String, String>,
    specs: &[FieldSpec],
    shares: &Cell<u32>,
) -> Result<()> {
    for object in &mut collection.objects {
        for (key, value) in pairs {
            let gvk = object.gvk();
            // One node serves all fields of an object: a later write to one of them is a write to all.
            shares.set(shares.get().wrapping_add(1));
            let entry = Scalar { share: shares.get(), ..Scalar::string(value) };
            let mut touched = Touched::default();
            for spec in specs {
                let is_metadata = spec.path.first().is_some_and(|part| part == "metadata");
                let mut set = |node: &mut Node| {
                    if node.is_null() && is_metadata {
                        // kustomize hides the entry in the null, where later writes to metadata find it.
                        return Err(unsupported("an entry added to a field of `metadata` that is null"));
                    }
                    set_entry(node, key, &entry, &mut touched)
                };
                spec.apply(&gvk, &mut object.node, Create::Map, &mut set)?;
            }
            touched.settle(&mut object.node);
        }
    }
    Ok(())
}

/// Sets one entry of a map.
fn set_entry(node: &mut Node, key: &str, entry: &Scalar, touched: &mut Touched) -> Result<()> {
    if node.is_null() {
        return Ok(());
    }
    let Node::Map(map) = node else { return Err(wrong_kind("a mapping", node)) };
    if let Some(field) = map.get_mut(key) {
        touched.overwrite(field, Node::Scalar(entry.clone()));
    } else {
        let mut node = Node::Scalar(entry.clone());
        quote_if_odd(&mut node);
        map.push(key, node);
    }
    Ok(())
}
