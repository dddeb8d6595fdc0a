//! `ConfigMap` and `Secret` generators: their settings and the objects they make.
//!
//! Values may be secret: no message here holds one.

use std::collections::BTreeMap;

use base64::Engine as _;
use serde::Deserialize;

use super::absorb::absorb;
use super::accumulate::{Accumulator, Target};
use super::budget::weight;
use super::collection::Collection;
use super::error::{Result, invalid};
use super::field_write::{lookup_or_create_map, text_node};
use super::key_value::{self, Pair};
use super::node::{Map, Node, Scalar, Style, Tag};
use super::object::{BEHAVIOR, ENABLED, NEEDS_HASH, Object, Texts};

/// Letters of base64 in one line.
const LINE: usize = 70;

/// The field `generatorOptions`, or the `options` of one generator.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct GeneratorOptions {
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    disable_name_suffix_hash: bool,
    immutable: bool,
}

/// An entry of `configMapGenerator` or `secretGenerator`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Generator {
    pub(super) name: String,
    pub(super) namespace: String,
    behavior: String,
    /// The type of a Secret.
    pub(super) r#type: String,
    /// `key=value` texts.
    pub(super) literals: Vec<String>,
    /// `[key=]path` texts.
    pub(super) files: Vec<String>,
    /// Paths of files with one `key=value` a line.
    pub(super) envs: Vec<String>,
    pub(super) env: String,
    pub(super) options: GeneratorOptions,
}

impl GeneratorOptions {
    /// Adds the options of the kustomization: its texts give way, its switches win.
    pub(super) fn add(&mut self, shared: &Self) {
        for (own, shared) in [(&mut self.labels, &shared.labels), (&mut self.annotations, &shared.annotations)] {
            let first = std::mem::replace(own, shared.clone());
            own.extend(first);
        }
        self.disable_name_suffix_hash |= shared.disable_name_suffix_hash;
        self.immutable |= shared.immutable;
    }
}

impl Accumulator<'_> {
    /// Makes an object, a `ConfigMap` or a `Secret`, and takes it into the collection.
    pub(super) fn generate(&self, target: &Target, kind: &str, from: &Generator, all: &mut Collection) -> Result<()> {
        if from.name.is_empty() {
            return Err(invalid("a generator has no `name`"));
        }
        let mut pairs = key_value::pairs(from, self.loader, target)?;
        pairs.sort();
        self.budget.take(pairs.iter().map(|(key, value)| 2 + weight(key) + value.len() / 64).sum())?;
        absorb(
            from.behavior(),
            all,
            from.object(kind, &pairs, &target.file)?,
            self.options.limits.objects,
            self.versions,
        )
    }
}

impl Generator {
    /// What happens if an object of the name is there already.
    fn behavior(&self) -> &str {
        if matches!(self.behavior.as_str(), "merge" | "replace") { &self.behavior } else { "create" }
    }

    /// The object, with the notes that kustomize keeps in its annotations.
    fn object(&self, kind: &str, pairs: &[Pair], file: &str) -> Result<Object> {
        let mut map = Map::default();
        map.push("apiVersion", text_node("v1"));
        map.push("kind", text_node(kind));
        if kind == "Secret" {
            map.push("type", text_node(if self.r#type.is_empty() { "Opaque" } else { &self.r#type }));
            map.push("data", Node::empty_map());
        }
        if self.options.immutable {
            map.push("immutable", Node::Scalar(Scalar { tag: Tag::Bool, ..Scalar::bare("true") }));
        }
        let mut node = Node::Map(map);
        for (key, value) in pairs {
            let (field, text) = match std::str::from_utf8(value) {
                Ok(text) if kind == "ConfigMap" => ("data", text.to_owned()),
                Err(_) if kind == "ConfigMap" => ("binaryData", base64_lines(value)),
                _ => ("data", base64_lines(value)),
            };
            lookup_or_create_map(&mut node, field)?.push(key, text_node(&text));
        }
        let metadata = lookup_or_create_map(&mut node, "metadata")?;
        metadata.push("name", text_node(&self.name));
        if !self.namespace.is_empty() {
            metadata.push("namespace", text_node(&self.namespace));
        }
        if !self.options.labels.is_empty() {
            let quoted = |text: &String| Node::Scalar(Scalar { style: Style::Quoted, ..Scalar::string(text) });
            let labels = self.options.labels.iter().map(|(key, value)| (Scalar::bare(key), quoted(value)));
            metadata.push("labels", Node::Map(Map { entries: labels.collect(), is_flow: false }));
        }
        let annotations =
            self.options.annotations.iter().map(|(key, value)| (key.as_str().into(), value.as_str().into()));
        let mut annotations: Texts = annotations.collect();
        if !self.options.disable_name_suffix_hash {
            annotations.insert(NEEDS_HASH.into(), ENABLED.into());
        }
        annotations.insert(BEHAVIOR.into(), self.behavior().into());
        let mut object = Object::new(node, file.to_owned());
        object.set_texts("annotations", &annotations)?;
        Ok(object)
    }
}

/// Base64 in lines, as kustomize breaks it.
pub(super) fn base64_lines(bytes: &[u8]) -> String {
    let text = base64::engine::general_purpose::STANDARD.encode(bytes);
    if text.len() < LINE {
        return text;
    }
    text.as_bytes()
        .chunks(LINE)
        .flat_map(|line| [line, b"\n".as_slice()])
        .flatten()
        .map(|byte| char::from(*byte))
        .collect()
}
