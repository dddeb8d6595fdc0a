//! Runs the built-in plugins, such as `PatchTransformer`, that a kustomization lists in
//! `generators` or `transformers`.
//!
//! Each plugin is converted into the equivalent kustomization field. Other plugins are external
//! programs, which this builder does not run.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;

use super::accumulate::{Accumulated, Accumulator, BuildTarget};
use super::collection::ObjectCollection;
use super::configuration::TransformerConfiguration;
use super::decode::decode_lenient;
use super::error::{Result, invalid, unsupported};
use super::field_spec::FieldSpec;
use super::generator_entry::Generator;
use super::image::ImageEntry;
use super::json::{self, RoundTrip};
use super::kustomization::KustomizationFile;
use super::object::Object;
use super::patch::into_objects;
use super::patch_entry::PatchEntry;
use super::replacement::Replacement;
use super::replica::Replica;

/// The fields of all transformers; kustomize ignores those that a kind does not have.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct TransformerFields {
    prefix: String,
    suffix: String,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    image_tag: ImageEntry,
    replica: Replica,
    replacements: Vec<Replacement>,
    paths: Vec<String>,
    patches: String,
    field_specs: Option<Vec<FieldSpec>>,
}

impl Accumulator<'_> {
    /// Loads the configuration objects of plugins. Inline entries come before those from files and
    /// folders.
    fn load_plugins(&self, target: &BuildTarget, entries: &[String]) -> Result<Vec<Object>> {
        let mut plugins = Accumulated::default();
        let mut paths = Vec::new();
        for entry in entries {
            match self.parse_inline(entry)? {
                Some(resources) => plugins.collection.append(
                    into_objects(resources, &target.file),
                    self.options.limits.objects,
                )?,
                None => paths.push(entry),
            }
        }

        for path in paths {
            self.add_resource(target, path, &mut plugins)?;
        }

        let external_plugin = plugins
            .collection
            .objects()
            .iter()
            .find(|object| object.api_version() != "builtin");
        match external_plugin {
            Some(object) => {
                Err(unsupported(format!("the plugin `{}`", object.kind())).in_file(&object.origin))
            }
            None => Ok(plugins.collection.into_objects()),
        }
    }

    pub(super) fn run_generator_plugins(
        &self,
        target: &BuildTarget,
        collection: &mut ObjectCollection,
    ) -> Result<()> {
        for plugin in self.load_plugins(target, &target.kustomization.generators)? {
            let (kind, generator) =
                convert_generator(&plugin).map_err(|error| error.in_file(&plugin.origin))?;
            self.generate(target, kind, &generator, collection)?;
        }
        Ok(())
    }

    pub(super) fn run_transformer_plugins(
        &self,
        target: &BuildTarget,
        collection: &mut ObjectCollection,
    ) -> Result<()> {
        for plugin in self.load_plugins(target, &target.kustomization.transformers)? {
            let transformed =
                convert_transformer(&plugin).and_then(|(kustomization, configuration)| {
                    let file = plugin.origin.clone();
                    let kustomization = Arc::new(kustomization);
                    let target = BuildTarget {
                        file,
                        kustomization,
                        ..target.clone()
                    };
                    self.transform(&target, collection, &configuration)
                });

            transformed.map_err(|error| error.in_file(&plugin.origin))?;
        }

        Ok(())
    }
}

/// Returns the settings of a plugin, without `apiVersion`, `kind` and `metadata`.
fn read_settings(plugin: &Object) -> Result<serde_json::Value> {
    let mut data = json::from_node(&plugin.node, RoundTrip::Block)?;
    if let Some(fields) = data.as_object_mut() {
        fields.retain(|name, _| !matches!(name.as_str(), "apiVersion" | "kind" | "metadata"));
    }
    Ok(data)
}

/// Converts a transformer into an equivalent kustomization, and a configuration with its field
/// specs.
fn convert_transformer(plugin: &Object) -> Result<(KustomizationFile, TransformerConfiguration)> {
    let mut data = read_settings(plugin)?;
    let mut kustomization = KustomizationFile::default();
    let mut configuration = TransformerConfiguration::default();
    if let kind @ ("PatchTransformer" | "PatchJson6902Transformer") = plugin.kind() {
        // `PatchJson6902Transformer` calls its inline patch `jsonOp`.
        if let Some(text) = data
            .as_object_mut()
            .and_then(|fields| fields.remove("jsonOp"))
        {
            data["patch"] = text;
        }

        let patch: PatchEntry = decode_lenient(&data)?;
        patch.check()?;
        if kind == "PatchTransformer" {
            kustomization.patches.push(patch);
        } else {
            kustomization.patches_json6902.push(patch);
        }

        return Ok((kustomization, configuration));
    }

    let fields: TransformerFields = decode_lenient(&data)?;
    match plugin.kind() {
        "PatchStrategicMergeTransformer" => {
            kustomization.patches_strategic_merge = fields.paths;
            if !fields.patches.is_empty() {
                kustomization.patches_strategic_merge.push(fields.patches);
            }
            if kustomization.patches_strategic_merge.is_empty() {
                return Err(invalid("it holds neither `paths` nor `patches`"));
            }
        }
        "ReplacementTransformer" => kustomization.replacements = fields.replacements,
        "LabelTransformer" => kustomization.common_labels = fields.labels,
        "AnnotationsTransformer" => kustomization.common_annotations = fields.annotations,
        "NamespaceTransformer" => plugin.namespace().clone_into(&mut kustomization.namespace),
        "ImageTagTransformer" => kustomization.images.push(fields.image_tag),
        "ReplicaCountTransformer" => kustomization.replicas.push(fields.replica),
        kind @ ("PrefixTransformer" | "SuffixTransformer" | "PrefixSuffixTransformer") => {
            if fields.field_specs.is_none() {
                return Err(invalid("it has no `fieldSpecs`"));
            }

            kustomization.name_prefix = if kind.starts_with("Prefix") {
                fields.prefix
            } else {
                String::new()
            };
            kustomization.name_suffix = if kind.contains("Suffix") {
                fields.suffix
            } else {
                String::new()
            };
        }
        other => return Err(unsupported(format!("the transformer `{other}`"))),
    }

    // Give the specs to every transformer. Only the one whose field was set above does anything.
    let specs = fields.field_specs.unwrap_or_default();
    specs.iter().try_for_each(FieldSpec::check)?;
    configuration
        .spec_lists_mut()
        .into_iter()
        .for_each(|list| list.clone_from(&specs));

    Ok((kustomization, configuration))
}

/// Returns the kind that a generator plugin creates, and its settings.
fn convert_generator(plugin: &Object) -> Result<(&'static str, Generator)> {
    let kind = match plugin.kind() {
        "ConfigMapGenerator" => "ConfigMap",
        "SecretGenerator" => "Secret",
        other => return Err(unsupported(format!("the generator `{other}`"))),
    };
    let mut generator: Generator = decode_lenient(&read_settings(plugin)?)?;
    if generator.name.is_empty() {
        plugin.name().clone_into(&mut generator.name);
    }
    if generator.namespace.is_empty() {
        plugin.namespace().clone_into(&mut generator.namespace);
    }

    Ok((kind, generator))
}
