//! Creates the objects of `configMapGenerator` and `secretGenerator`.
//!
//! Generated values may be secret, so error messages never include them.

use super::accumulate::{Accumulator, BuildTarget};
use super::budget::string_cost;
use super::collection::ObjectCollection;
use super::error::{Result, invalid};
use super::field_write::{lookup_or_create_map, string_node};
use super::generator_behavior::{Behavior, add_generated};
use super::generator_data::{self, DataPair, base64_lines};
use super::generator_entry::Generator;
use super::node::{Map, Node, Scalar, Style, Tag};
use super::object::{BEHAVIOR, ENABLED, NEEDS_HASH, Object, StringMap};

/// This many bytes of a generated value count as one node against the size limit of a build.
const VALUE_BYTES_PER_NODE: usize = 64;

impl Accumulator<'_> {
    /// Generates a `ConfigMap` or a `Secret` and adds it to the collection.
    pub(super) fn generate(
        &self,
        target: &BuildTarget,
        kind: &str,
        generator: &Generator,
        collection: &mut ObjectCollection,
    ) -> Result<()> {
        if generator.name.is_empty() {
            return Err(invalid("a generator has no `name`"));
        }

        let mut pairs = generator_data::load_pairs(generator, self.loader, target)?;
        pairs.sort();
        // Each pair costs two nodes, key and value, and more if they are long.
        self.budget.take(
            pairs
                .iter()
                .map(|(key, value)| 2 + string_cost(key) + value.len() / VALUE_BYTES_PER_NODE)
                .sum(),
        )?;

        add_generated(
            Behavior::parse(&generator.behavior),
            collection,
            generator.build_object(kind, &pairs, &target.file)?,
            self.options.limits.objects,
            self.versions,
        )
    }
}

impl Generator {
    /// Builds the object. Internal annotations record its behavior and whether it gets a hash
    /// suffix.
    fn build_object(&self, kind: &str, pairs: &[DataPair], file: &str) -> Result<Object> {
        let mut map = Map::default();
        map.push("apiVersion", string_node("v1"));
        map.push("kind", string_node(kind));
        if kind == "Secret" {
            map.push(
                "type",
                string_node(if self.r#type.is_empty() {
                    "Opaque"
                } else {
                    &self.r#type
                }),
            );
            map.push("data", Node::empty_map());
        }

        if self.options.immutable {
            map.push(
                "immutable",
                Node::Scalar(Scalar {
                    tag: Tag::Bool,
                    ..Scalar::untagged("true")
                }),
            );
        }

        let mut node = Node::Map(map);
        for (key, value) in pairs {
            let (field, text) = match std::str::from_utf8(value) {
                Ok(text) if kind == "ConfigMap" => ("data", text.to_owned()),
                Err(_) if kind == "ConfigMap" => ("binaryData", base64_lines(value)),
                _ => ("data", base64_lines(value)),
            };
            lookup_or_create_map(&mut node, field)?.push(key, string_node(&text));
        }

        let metadata = lookup_or_create_map(&mut node, "metadata")?;
        metadata.push("name", string_node(&self.name));
        if !self.namespace.is_empty() {
            metadata.push("namespace", string_node(&self.namespace));
        }

        if !self.options.labels.is_empty() {
            let quoted = |text: &String| {
                Node::Scalar(Scalar {
                    style: Style::Quoted,
                    ..Scalar::string(text)
                })
            };
            let labels = self
                .options
                .labels
                .iter()
                .map(|(key, value)| (Scalar::untagged(key), quoted(value)));

            metadata.push(
                "labels",
                Node::Map(Map {
                    entries: labels.collect(),
                    is_flow: false,
                }),
            );
        }

        let annotations = self
            .options
            .annotations
            .iter()
            .map(|(key, value)| (key.as_str().into(), value.as_str().into()));
        let mut annotations: StringMap = annotations.collect();
        if !self.options.disable_name_suffix_hash {
            annotations.insert(NEEDS_HASH.into(), ENABLED.into());
        }

        annotations.insert(
            BEHAVIOR.into(),
            Behavior::parse(&self.behavior).as_str().into(),
        );
        let mut object = Object::new(node, file.to_owned());
        object.set_metadata_map("annotations", &annotations)?;
        Ok(object)
    }
}
