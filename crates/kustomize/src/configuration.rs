//! Transformer configuration: which fields the transformers write and which fields name other objects.
//!
//! The defaults are data (`tables/`); files named in `configurations` add to them, and what a base adds reaches the
//! kustomizations above it. Merged in kustomize's order, since a spec that comes too late is dropped.

use std::sync::{Arc, LazyLock};

use serde::Deserialize;
use serde_json::Value;

use super::budget::Budget;
use super::decode::decode;
use super::error::{Result, unsupported};
use super::field_spec::{self, FieldSpec};
use super::options::Limits;
use super::order::default_key;

/// Comparisons of two specs that cost what a node costs.
const COMPARISONS: usize = 64;

/// A configuration that several kustomizations have.
type Shared = Arc<Configuration>;

/// The configuration of one kustomization.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Configuration {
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
    /// Fields that name other objects.
    pub(super) name_reference: Vec<Reference>,
}

/// The fields that name one kind.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Reference {
    /// The kind that is named.
    group: String,
    version: String,
    kind: String,
    /// Fields of the kinds that name it.
    pub(super) field_specs: Vec<FieldSpec>,
}

impl Reference {
    pub(super) fn target(&self) -> [&str; 3] {
        [&self.group, &self.version, &self.kind]
    }
}

/// The defaults, as every kustomization has them.
static DEFAULTS: LazyLock<Arc<Configuration>> = LazyLock::new(|| {
    let table = include_str!("tables/configuration.json");
    let mut defaults: Configuration = serde_json::from_str(table).expect("the table is a configuration");
    defaults.sort();
    // Merged into nothing once, as everything is that comes after.
    let merged = Configuration::default().merged(&defaults, &Budget::new(&Limits::default()));
    Arc::new(merged.expect("the table has no conflicts"))
});

pub(super) fn defaults() -> Arc<Configuration> {
    Arc::clone(&DEFAULTS)
}

/// Returns what a kustomization has so far, with `incoming` merged into it.
pub(super) fn merge(known: Option<&Shared>, incoming: &Shared, budget: &Budget<'_>) -> Result<Shared> {
    // The defaults merged into themselves, or into nothing, are the defaults.
    let are_defaults = |known: &Shared| Arc::ptr_eq(known, &DEFAULTS);
    if are_defaults(incoming) && known.is_none_or(are_defaults) {
        return Ok(Arc::clone(incoming));
    }
    known.map_or(&Configuration::default(), Arc::as_ref).merged(incoming, budget).map(Arc::new)
}

impl Configuration {
    pub(super) fn lists(&mut self) -> [&mut Vec<FieldSpec>; 10] {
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
        let mut read: Self = decode(data, "")?;
        for list in read.lists() {
            list.iter().try_for_each(FieldSpec::check)?;
        }
        for spec in read.name_reference.iter().flat_map(|reference| &reference.field_specs) {
            spec.check()?;
            // Objects are looked up by the identity they have when references are fixed, which these would change meanwhile.
            let path: Vec<&str> = spec.path.iter().map(String::as_str).collect();
            if matches!(path[..], ["metadata", "name" | "namespace"]) || (path.len() == 1 && path != ["subjects"]) {
                return Err(unsupported(format!("the path `{}` in `nameReference`", path.join("/"))));
            }
        }
        read.sort();
        Ok(read)
    }

    /// The number of specs.
    fn size(&mut self) -> usize {
        let references = self.name_reference.iter().map(|reference| reference.field_specs.len() + 1).sum::<usize>();
        self.lists().iter().map(|list| list.len()).sum::<usize>() + references
    }

    /// Returns this configuration with another one merged into it.
    pub(super) fn merged(&self, incoming: &Self, budget: &Budget<'_>) -> Result<Self> {
        let mut merged = self.clone();
        let mut incoming = incoming.clone();
        // Each spec is compared with each.
        let specs = merged.size().saturating_add(incoming.size());
        budget.take(specs.saturating_mul(specs) / COMPARISONS)?;
        for (list, incoming) in merged.lists().into_iter().zip(incoming.lists()) {
            field_spec::merge(list, incoming)?;
        }
        for reference in incoming.name_reference {
            match merged.name_reference.iter_mut().find(|known| known.target() == reference.target()) {
                Some(known) => field_spec::merge(&mut known.field_specs, &reference.field_specs)?,
                None => merged.name_reference.push(reference),
            }
        }
        merged.sort();
        Ok(merged)
    }

    /// Sorts all lists by kind: the order decides where two kinds share a field.
    fn sort(&mut self) {
        for list in self.lists() {
            list.sort_by_cached_key(|spec| default_key(spec.kinds()));
        }
        self.name_reference.sort_by_cached_key(|reference| default_key(reference.target()));
    }
}
