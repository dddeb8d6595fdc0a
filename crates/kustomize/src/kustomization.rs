//! The kustomization file: everything this builder takes.
//!
//! Fields kustomize does not know are errors, fields this builder does not know are `Unsupported` when they hold anything.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::budget::Budget;
use super::decode::decode;
use super::error::{Result, invalid, unsupported};
use super::field_spec::FieldSpec;
use super::generator::{Generator, GeneratorOptions};
use super::image::Image;
use super::json;
use super::label::Label;
use super::order::SortOptions;
use super::patch::Patch;
use super::replacement::Replacement;
use super::replica::Replica;
use super::variable::Variable;

/// A kustomization file.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Kustomization {
    pub(super) api_version: String,
    pub(super) kind: String,
    metadata: Metadata,
    pub(super) resources: Vec<String>,
    /// The old name of `resources`.
    pub(super) bases: Vec<String>,
    pub(super) components: Vec<String>,
    pub(super) config_map_generator: Vec<Generator>,
    pub(super) secret_generator: Vec<Generator>,
    generator_options: GeneratorOptions,
    /// Generators that are objects: files, folders or texts.
    pub(super) generators: Vec<String>,
    /// Transformers that are objects: files, folders or texts.
    pub(super) transformers: Vec<String>,
    /// Files of transformer configuration.
    pub(super) configurations: Vec<String>,
    pub(super) namespace: String,
    pub(super) name_prefix: String,
    pub(super) name_suffix: String,
    pub(super) common_labels: BTreeMap<String, String>,
    pub(super) labels: Vec<Label>,
    pub(super) common_annotations: BTreeMap<String, String>,
    /// Strategic merge patches: files or texts.
    pub(super) patches_strategic_merge: Vec<String>,
    pub(super) patches: Vec<Patch>,
    pub(super) patches_json6902: Vec<Patch>,
    pub(super) images: Vec<Image>,
    /// The old name of `images`.
    pub(super) image_tags: Vec<Image>,
    pub(super) replicas: Vec<Replica>,
    pub(super) replacements: Vec<Replacement>,
    pub(super) vars: Vec<Variable>,
    pub(super) sort_options: Option<SortOptions>,
    // Fields that may only stand there empty.
    openapi: Value,
    crds: Value,
    helm_globals: Value,
    helm_charts: Value,
    helm_chart_inflation_generator: Value,
    validators: Value,
    build_metadata: Value,
}

/// Read for its types only.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
struct Metadata {
    name: String,
    namespace: String,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
}

pub(super) fn read(bytes: &[u8], budget: &Budget<'_>) -> Result<Kustomization> {
    let data = json::read(bytes, false, budget)?;
    let mut read: Kustomization = decode(&data, "")?;
    for (name, value) in [
        ("openapi", &read.openapi),
        ("crds", &read.crds),
        ("helmGlobals", &read.helm_globals),
        ("helmCharts", &read.helm_charts),
        ("helmChartInflationGenerator", &read.helm_chart_inflation_generator),
        ("validators", &read.validators),
        ("buildMetadata", &read.build_metadata),
    ] {
        let is_void = value.is_null() || value.as_array().is_some_and(Vec::is_empty);
        let is_empty_map = name == "openapi" && value.as_object().is_some_and(serde_json::Map::is_empty);
        if !is_void && !is_empty_map {
            return Err(unsupported(name));
        }
    }
    if !data.as_object().is_some_and(|fields| fields.iter().any(|(name, value)| says_something(name, value))) {
        return Err(invalid("kustomization.yaml is empty"));
    }
    if read.config_map_generator.iter().any(|generator| !generator.r#type.is_empty()) {
        return Err(invalid("unknown field `type` in `configMapGenerator`"));
    }
    for generator in read.config_map_generator.iter_mut().chain(&mut read.secret_generator) {
        generator.options.add(&read.generator_options);
    }
    read.check_kind()?;
    read.patches.iter().chain(&read.patches_json6902).try_for_each(Patch::check)?;
    read.labels.iter().flat_map(|label| &label.fields).try_for_each(FieldSpec::check)?;
    read.replacements.iter().try_for_each(Replacement::check)?;
    read.sort_options.as_ref().map_or(Ok(()), SortOptions::check)?;
    Ok(read)
}

/// Whether a field keeps the file from counting as empty.
fn says_something(name: &str, value: &Value) -> bool {
    match (name, value) {
        ("apiVersion" | "kind", _) | (_, Value::Null) => false,
        ("bases" | "imageTags" | "helmChartInflationGenerator", Value::Array(items)) => !items.is_empty(),
        (_, Value::String(text)) => !text.is_empty(),
        _ => true,
    }
}

impl Kustomization {
    pub(super) fn is_component(&self) -> bool {
        self.kind == "Component"
    }

    fn check_kind(&self) -> Result<()> {
        let version = match self.kind.as_str() {
            "" | "Kustomization" => "kustomize.config.k8s.io/v1beta1",
            "Component" => "kustomize.config.k8s.io/v1alpha1",
            other => {
                return Err(invalid(format!("kind `{other}` should be `Kustomization` or `Component`")));
            }
        };
        let is_known = self.api_version.is_empty() || self.api_version == version;
        let wrong = || invalid(format!("apiVersion `{}` should be `{version}`", self.api_version));
        if is_known { Ok(()) } else { Err(wrong()) }
    }
}
