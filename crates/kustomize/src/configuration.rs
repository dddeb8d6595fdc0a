//! Transformer configuration: the fields that each transformer writes, and the fields that refer to
//! other objects.
//!
//! The defaults are in `tables/configuration.json`. Files in `configurations` add to them, also for
//! the kustomizations that include this one. The merge order follows kustomize, because the later
//! of two overlapping specs is dropped.

use std::sync::{Arc, LazyLock};

use serde::Deserialize;
use serde_json::Value;

use super::budget::NodeBudget;
use super::decode::decode;
use super::error::{Result, unsupported};
use super::field_spec::{self, FieldSpec};
use super::options::Limits;
use super::order::default_sort_key;

/// Merging takes quadratic time, so it is charged to the build's size limit (`NodeBudget`). This
/// many comparisons of field specs cost as much as one YAML node.
const COMPARISONS_PER_NODE: usize = 64;

/// The configuration of one kustomization.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct TransformerConfiguration {
    pub(super) name_prefix: Vec<FieldSpec>,
    pub(super) name_suffix: Vec<FieldSpec>,
    pub(super) namespace: Vec<FieldSpec>,
    pub(super) common_labels: Vec<FieldSpec>,
    pub(super) labels: Vec<FieldSpec>,
    pub(super) template_labels: Vec<FieldSpec>,
    pub(super) common_annotations: Vec<FieldSpec>,
    pub(super) var_reference: Vec<FieldSpec>,
    pub(super) images: Vec<FieldSpec>,
    pub(super) replicas: Vec<FieldSpec>,
    /// Fields that refer to other objects by name.
    pub(super) name_reference: Vec<NameReference>,
}

/// The fields that refer to objects of one group, version and kind.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct NameReference {
    group: String,
    version: String,
    kind: String,
    pub(super) field_specs: Vec<FieldSpec>,
}

impl NameReference {
    /// Returns the group, version and kind of the objects that are referred to.
    pub(super) fn target_gvk(&self) -> [&str; 3] {
        [&self.group, &self.version, &self.kind]
    }
}

static DEFAULTS: LazyLock<Arc<TransformerConfiguration>> = LazyLock::new(|| {
    let table = include_str!("tables/configuration.json");
    let mut defaults: TransformerConfiguration =
        serde_json::from_str(table).expect("the table is a configuration");
    defaults.sort();
    // Merging into an empty configuration drops overlapping specs, as it does for all later
    // configurations.
    let merged =
        TransformerConfiguration::default().merged(&defaults, &NodeBudget::new(&Limits::default()));
    Arc::new(merged.expect("the table has no conflicts"))
});

pub(super) fn defaults() -> Arc<TransformerConfiguration> {
    Arc::clone(&DEFAULTS)
}

/// Merges `incoming` into the current configuration, if there is one.
pub(super) fn merge(
    current: Option<&Arc<TransformerConfiguration>>,
    incoming: &Arc<TransformerConfiguration>,
    budget: &NodeBudget<'_>,
) -> Result<Arc<TransformerConfiguration>> {
    // Fast path: merging the defaults with themselves changes nothing.
    let are_defaults = |current: &Arc<TransformerConfiguration>| Arc::ptr_eq(current, &DEFAULTS);
    if are_defaults(incoming) && current.is_none_or(are_defaults) {
        return Ok(Arc::clone(incoming));
    }

    let merged = match current {
        Some(current) => current.merged(incoming, budget)?,
        None => TransformerConfiguration::default().merged(incoming, budget)?,
    };
    Ok(Arc::new(merged))
}

/// Refuses a name reference whose update could change the id of its object, because references are
/// resolved with an index of the ids.
fn check_keeps_id(spec: &FieldSpec) -> Result<()> {
    let path: Vec<&str> = spec.path.iter().map(String::as_str).collect();
    let may_change_id = match path[..] {
        // A top-level field could be `kind` or `metadata`. Only `subjects` is known to be safe.
        [top_level_field] => top_level_field != "subjects",
        ["metadata", "name" | "namespace"] => true,
        _ => false,
    };

    if may_change_id {
        return Err(unsupported(format!(
            "the path `{}` in `nameReference`",
            path.join("/")
        )));
    }
    Ok(())
}

impl TransformerConfiguration {
    pub(super) fn spec_lists_mut(&mut self) -> [&mut Vec<FieldSpec>; 10] {
        [
            &mut self.name_prefix,
            &mut self.name_suffix,
            &mut self.namespace,
            &mut self.common_labels,
            &mut self.labels,
            &mut self.template_labels,
            &mut self.common_annotations,
            &mut self.var_reference,
            &mut self.images,
            &mut self.replicas,
        ]
    }

    /// Reads a file of `configurations`.
    pub(super) fn read(data: &Value) -> Result<Self> {
        let mut configuration: Self = decode(data)?;
        for list in configuration.spec_lists_mut() {
            list.iter().try_for_each(FieldSpec::check)?;
        }

        for spec in configuration
            .name_reference
            .iter()
            .flat_map(|reference| &reference.field_specs)
        {
            spec.check()?;
            check_keeps_id(spec)?;
        }

        configuration.sort();
        Ok(configuration)
    }

    /// Counts the field specs and name references. It takes `&mut self` only for `spec_lists_mut`.
    fn spec_count(&mut self) -> usize {
        let references = self
            .name_reference
            .iter()
            .map(|reference| reference.field_specs.len() + 1)
            .sum::<usize>();
        self.spec_lists_mut()
            .iter()
            .map(|list| list.len())
            .sum::<usize>()
            + references
    }

    /// Returns this configuration with another one merged into it.
    pub(super) fn merged(&self, incoming: &Self, budget: &NodeBudget<'_>) -> Result<Self> {
        let mut merged = self.clone();
        let mut incoming = incoming.clone();
        // Merging compares every pair of specs.
        let specs = merged.spec_count().saturating_add(incoming.spec_count());
        budget.take(specs.saturating_mul(specs) / COMPARISONS_PER_NODE)?;
        for (list, incoming) in merged
            .spec_lists_mut()
            .into_iter()
            .zip(incoming.spec_lists_mut())
        {
            field_spec::merge(list, incoming)?;
        }

        for reference in incoming.name_reference {
            match merged
                .name_reference
                .iter_mut()
                .find(|current| current.target_gvk() == reference.target_gvk())
            {
                Some(current) => {
                    field_spec::merge(&mut current.field_specs, &reference.field_specs)?;
                }
                None => merged.name_reference.push(reference),
            }
        }

        merged.sort();
        Ok(merged)
    }

    /// Sorts all lists by kind. If a field can refer to two kinds, this order decides which is
    /// tried first.
    fn sort(&mut self) {
        for list in self.spec_lists_mut() {
            list.sort_by_cached_key(|spec| default_sort_key(spec.gvk_parts()));
        }
        self.name_reference
            .sort_by_cached_key(|reference| default_sort_key(reference.target_gvk()));
    }
}
