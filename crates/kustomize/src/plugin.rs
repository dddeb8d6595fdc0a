//! Generators and transformers written as objects (`generators`, `transformers`), for the kinds that kustomize has built in.
//!
//! Each is turned into a kustomization with the field that says the same, and runs as that. Other kinds are programs, which
//! this builder does not start.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;

use super::accumulate::{Accumulated, Accumulator, Target};
use super::collection::Collection;
use super::configuration::Configuration;
use super::decode::decode_lenient;
use super::error::{Result, invalid, unsupported};
use super::field_spec::FieldSpec;
use super::generator::Generator;
use super::image::Image;
use super::json::{self, Writing};
use super::kustomization::Kustomization;
use super::object::Object;
use super::patch::{Patch, objects};
use super::replacement::Replacement;
use super::replica::Replica;

/// The fields of all transformers; kustomize ignores those that a kind does not have.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Fields {
    prefix: String,
    suffix: String,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    image_tag: Image,
    replica: Replica,
    replacements: Vec<Replacement>,
    paths: Vec<String>,
    patches: String,
    field_specs: Option<Vec<FieldSpec>>,
}

impl Accumulator<'_> {
    /// Returns the objects that entries name or hold: those in the entries first.
    fn plugins(&self, target: &Target, entries: &[String]) -> Result<Vec<Object>> {
        let mut found = Accumulated::default();
        let mut paths = Vec::new();
        for entry in entries {
            match self.inline_trees(entry)? {
                Some(trees) => found.collection.append(objects(trees, &target.file), self.options.limits.objects)?,
                None => paths.push(entry),
            }
        }
        for path in paths {
            self.resource(target, path, &mut found)?;
        }
        let odd = found.collection.objects.iter().find(|object| object.api_version() != "builtin");
        match odd {
            Some(object) => Err(unsupported(format!("the plugin `{}`", object.kind())).at(&object.origin)),
            None => Ok(found.collection.objects),
        }
    }

    /// Runs the generators of a kustomization that are objects.
    pub(super) fn generate_by_objects(&self, target: &Target, collection: &mut Collection) -> Result<()> {
        for plugin in self.plugins(target, &target.kustomization.generators)? {
            let (kind, generator) = generator(&plugin).map_err(|error| error.at(&plugin.origin))?;
            self.generate(target, kind, &generator, collection)?;
        }
        Ok(())
    }

    /// Runs the transformers of a kustomization that are objects.
    pub(super) fn transform_by_objects(&self, target: &Target, collection: &mut Collection) -> Result<()> {
        for plugin in self.plugins(target, &target.kustomization.transformers)? {
            let transformed = transformer(&plugin).and_then(|(kustomization, configuration)| {
                let file = plugin.origin.clone();
                let kustomization = Arc::new(kustomization);
                let target = Target { file, kustomization, ..target.clone() };
                self.transform(&target, collection, &configuration)
            });
            transformed.map_err(|error| error.at(&plugin.origin))?;
        }
        Ok(())
    }
}

/// Returns the data of a plugin without the fields that every object has.
fn data_of(plugin: &Object) -> Result<serde_json::Value> {
    let mut data = json::of_node(&plugin.node, Writing::Block)?;
    if let Some(fields) = data.as_object_mut() {
        fields.retain(|name, _| !matches!(name.as_str(), "apiVersion" | "kind" | "metadata"));
    }
    Ok(data)
}

/// Returns what a transformer does as a kustomization, and the fields it writes to.
fn transformer(plugin: &Object) -> Result<(Kustomization, Configuration)> {
    let mut data = data_of(plugin)?;
    let mut made = Kustomization::default();
    let mut configuration = Configuration::default();
    if let kind @ ("PatchTransformer" | "PatchJson6902Transformer") = plugin.kind() {
        // The patch has another name in the second one.
        if let Some(text) = data.as_object_mut().and_then(|fields| fields.remove("jsonOp")) {
            data["patch"] = text;
        }
        let patch: Patch = decode_lenient(&data, "")?;
        patch.check()?;
        if kind == "PatchTransformer" { &mut made.patches } else { &mut made.patches_json6902 }.push(patch);
        return Ok((made, configuration));
    }
    let fields: Fields = decode_lenient(&data, "")?;
    match plugin.kind() {
        "PatchStrategicMergeTransformer" => {
            made.patches_strategic_merge = fields.paths;
            made.patches_strategic_merge.extend(Some(fields.patches).filter(|text| !text.is_empty()));
            if made.patches_strategic_merge.is_empty() {
                return Err(invalid("it holds neither `paths` nor `patches`"));
            }
        }
        "ReplacementTransformer" => made.replacements = fields.replacements,
        "LabelTransformer" => made.common_labels = fields.labels,
        "AnnotationsTransformer" => made.common_annotations = fields.annotations,
        "NamespaceTransformer" => plugin.namespace().clone_into(&mut made.namespace),
        "ImageTagTransformer" => made.images.push(fields.image_tag),
        "ReplicaCountTransformer" => made.replicas.push(fields.replica),
        kind @ ("PrefixTransformer" | "SuffixTransformer" | "PrefixSuffixTransformer") => {
            if fields.field_specs.is_none() {
                return Err(invalid("it has no `fieldSpecs`"));
            }
            made.name_prefix = if kind.starts_with("Prefix") { fields.prefix } else { String::new() };
            made.name_suffix = if kind.contains("Suffix") { fields.suffix } else { String::new() };
        }
        other => return Err(unsupported(format!("the transformer `{other}`"))),
    }
    let specs = fields.field_specs.unwrap_or_default();
    specs.iter().try_for_each(FieldSpec::check)?;
    configuration.lists().into_iter().for_each(|list| list.clone_from(&specs));
    Ok((made, configuration))
}

/// Reads a generator and the kind it makes.
fn generator(plugin: &Object) -> Result<(&'static str, Generator)> {
    let kind = match plugin.kind() {
        "ConfigMapGenerator" => "ConfigMap",
        "SecretGenerator" => "Secret",
        other => return Err(unsupported(format!("the generator `{other}`"))),
    };
    let mut generator: Generator = decode_lenient(&data_of(plugin)?, "")?;
    for (own, other) in [(&mut generator.name, plugin.name()), (&mut generator.namespace, plugin.namespace())] {
        if own.is_empty() {
            other.clone_into(own);
        }
    }
    Ok((kind, generator))
}
