//! Parses and validates `kustomization.yaml`.
//!
//! A field that kustomize does not know is `Invalid`. A field that only this builder lacks is
//! `Unsupported` unless empty.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::budget::NodeBudget;
use super::decode::decode;
use super::error::{Result, invalid, unsupported};
use super::field_spec::FieldSpec;
use super::generator_entry::{Generator, GeneratorOptions};
use super::image::ImageEntry;
use super::json;
use super::label::LabelEntry;
use super::order::SortOptions;
use super::parse::DuplicateKeys;
use super::patch_entry::PatchEntry;
use super::replacement::Replacement;
use super::replica::Replica;
use super::variable::VarEntry;

/// A kustomization file.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct KustomizationFile {
    pub(super) api_version: String,
    pub(super) kind: String,
    metadata: KustomizationMetadata,
    pub(super) resources: Vec<String>,
    /// The old name of `resources`.
    pub(super) bases: Vec<String>,
    pub(super) components: Vec<String>,
    pub(super) config_map_generator: Vec<Generator>,
    pub(super) secret_generator: Vec<Generator>,
    generator_options: GeneratorOptions,
    /// Generator plugins: files, folders or inline YAML.
    pub(super) generators: Vec<String>,
    /// Transformer plugins: files, folders or inline YAML.
    pub(super) transformers: Vec<String>,
    /// Files of transformer configuration.
    pub(super) configurations: Vec<String>,
    pub(super) namespace: String,
    pub(super) name_prefix: String,
    pub(super) name_suffix: String,
    pub(super) common_labels: BTreeMap<String, String>,
    pub(super) labels: Vec<LabelEntry>,
    pub(super) common_annotations: BTreeMap<String, String>,
    /// Strategic merge patches: files or inline YAML.
    pub(super) patches_strategic_merge: Vec<String>,
    pub(super) patches: Vec<PatchEntry>,
    pub(super) patches_json6902: Vec<PatchEntry>,
    pub(super) images: Vec<ImageEntry>,
    /// The old name of `images`.
    pub(super) image_tags: Vec<ImageEntry>,
    pub(super) replicas: Vec<Replica>,
    pub(super) replacements: Vec<Replacement>,
    pub(super) vars: Vec<VarEntry>,
    pub(super) sort_options: Option<SortOptions>,
    // These fields are unsupported and must be empty.
    openapi: Value,
    crds: Value,
    helm_globals: Value,
    helm_charts: Value,
    helm_chart_inflation_generator: Value,
    validators: Value,
    build_metadata: Value,
}

/// Decoded only to validate the field names and types.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
struct KustomizationMetadata {
    name: String,
    namespace: String,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
}

pub(super) fn read(bytes: &[u8], budget: &NodeBudget<'_>) -> Result<KustomizationFile> {
    let data = json::read(bytes, DuplicateKeys::Allow, budget)?;
    let mut kustomization: KustomizationFile = decode(&data)?;
    kustomization.check_unsupported_fields()?;

    let has_content = data.as_object().is_some_and(|fields| {
        fields
            .iter()
            .any(|(name, value)| counts_as_content(name, value))
    });
    if !has_content {
        return Err(invalid("kustomization.yaml is empty"));
    }

    // Both generators are decoded into the same struct, but only a Secret has a `type`.
    if kustomization
        .config_map_generator
        .iter()
        .any(|generator| !generator.r#type.is_empty())
    {
        return Err(invalid("unknown field `type` in `configMapGenerator`"));
    }

    for generator in kustomization
        .config_map_generator
        .iter_mut()
        .chain(&mut kustomization.secret_generator)
    {
        generator.options.inherit(&kustomization.generator_options);
    }

    kustomization.check_kind()?;
    kustomization
        .patches
        .iter()
        .chain(&kustomization.patches_json6902)
        .try_for_each(PatchEntry::check)?;
    kustomization
        .labels
        .iter()
        .flat_map(|label| &label.fields)
        .try_for_each(FieldSpec::check)?;
    kustomization
        .replacements
        .iter()
        .try_for_each(Replacement::check)?;
    kustomization
        .sort_options
        .as_ref()
        .map_or(Ok(()), SortOptions::check)?;

    Ok(kustomization)
}

/// Whether a field keeps the file from counting as empty.
fn counts_as_content(name: &str, value: &Value) -> bool {
    match (name, value) {
        ("apiVersion" | "kind", _) | (_, Value::Null) => false,
        // kustomize first moves these deprecated lists into their successors, so an empty one
        // leaves no trace. Any other empty list, such as `resources: []`, counts as content.
        ("bases" | "imageTags" | "helmChartInflationGenerator", Value::Array(items)) => {
            !items.is_empty()
        }
        (_, Value::String(text)) => !text.is_empty(),
        _ => true,
    }
}

impl KustomizationFile {
    pub(super) fn is_component(&self) -> bool {
        self.kind == "Component"
    }

    /// Fails if a field that this builder lacks is set and not empty.
    fn check_unsupported_fields(&self) -> Result<()> {
        for (name, value) in [
            ("openapi", &self.openapi),
            ("crds", &self.crds),
            ("helmGlobals", &self.helm_globals),
            ("helmCharts", &self.helm_charts),
            (
                "helmChartInflationGenerator",
                &self.helm_chart_inflation_generator,
            ),
            ("validators", &self.validators),
            ("buildMetadata", &self.build_metadata),
        ] {
            let is_empty = match value {
                Value::Null => true,
                Value::Array(items) => items.is_empty(),
                // `openapi` is a map of settings, so `{}` is its empty value.
                Value::Object(settings) if name == "openapi" => settings.is_empty(),
                _ => false,
            };
            if !is_empty {
                return Err(unsupported(name));
            }
        }

        Ok(())
    }

    fn check_kind(&self) -> Result<()> {
        let version = match self.kind.as_str() {
            "" | "Kustomization" => "kustomize.config.k8s.io/v1beta1",
            "Component" => "kustomize.config.k8s.io/v1alpha1",
            other => {
                return Err(invalid(format!(
                    "kind `{other}` should be `Kustomization` or `Component`"
                )));
            }
        };

        if !self.api_version.is_empty() && self.api_version != version {
            return Err(invalid(format!(
                "apiVersion `{}` should be `{version}`",
                self.api_version
            )));
        }

        Ok(())
    }
}
