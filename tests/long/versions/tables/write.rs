//! Generates a schema table: a compact OpenAPI document for embedding in leeward.
//!
//! It drops the keywords that leeward does not use, and replaces repeated object schemas with a
//! `$ref`.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value, json};

/// The keywords that are copied unchanged.
const KEPT_KEYWORDS: [&str; 14] = [
    "$ref",
    "allOf",
    "default",
    "nullable",
    "type",
    "x-kubernetes-embedded-resource",
    "x-kubernetes-group-version-kind",
    "x-kubernetes-int-or-string",
    "x-kubernetes-list-map-keys",
    "x-kubernetes-list-type",
    "x-kubernetes-map-type",
    "x-kubernetes-patch-merge-key",
    "x-kubernetes-patch-strategy",
    "x-kubernetes-preserve-unknown-fields",
];
/// Keywords that describe a field and not its type. They stay next to a `$ref`.
const FIELD_KEYWORDS: [&str; 4] = [
    "default",
    "nullable",
    "x-kubernetes-patch-merge-key",
    "x-kubernetes-patch-strategy",
];
/// The start of the regular expression for a Kubernetes quantity, which is enough to recognize it.
const QUANTITY_PATTERN: &str = r"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))";
const REF_PREFIX: &str = "#/components/schemas/";

/// Returns a file's name, size and checksum.
pub(crate) fn fingerprint(folder: &Path, file: &str) -> String {
    let bytes = std::fs::read(folder.join(file)).unwrap();
    format!(
        "{file}, {} bytes, crc32 {:08x}",
        bytes.len(),
        crc32fast::hash(&bytes)
    )
}

/// Renders the table with one definition per line, which keeps diffs readable.
pub(crate) fn render_table(
    title: &str,
    files: &[String],
    definitions: &Map<String, Value>,
) -> String {
    let lines: Vec<String> = definitions
        .iter()
        .map(|(name, schema)| format!("{}:{schema}", Value::from(name.as_str())))
        .collect();
    let info = json!({"title": title, "files": files});
    format!(
        "{{\"info\":{info},\"components\":{{\"schemas\":{{\n{}\n}}}}}}\n",
        lines.join(",\n")
    )
}

/// Returns a schema with only the keywords that leeward uses.
pub(crate) fn strip_unused(schema: &Value) -> Value {
    let mut kept = Map::new();
    for (name, value) in schema.as_object().unwrap() {
        let value = match name.as_str() {
            "properties" => {
                let fields = value
                    .as_object()
                    .unwrap()
                    .iter()
                    .map(|(name, field)| (name.clone(), strip_unused(field)));
                Value::Object(fields.collect())
            }
            "items" | "additionalProperties" if value.is_object() => strip_unused(value),
            "additionalProperties" => value.clone(),
            "format" if value == "int-or-string" => value.clone(),
            "pattern" if value.as_str().unwrap().starts_with(QUANTITY_PATTERN) => {
                QUANTITY_PATTERN.into()
            }
            name if KEPT_KEYWORDS.contains(&name) => value.clone(),
            _ => continue,
        };

        kept.insert(name.clone(), value);
    }

    Value::Object(kept)
}

/// Copies the definition `name`, and every definition that it refers to, into `written`.
pub(crate) fn add_with_references(
    definitions: &Value,
    name: &str,
    written: &mut Map<String, Value>,
) {
    if written.contains_key(name) {
        return;
    }
    let schema = strip_unused(&definitions[name]);
    let text = schema.to_string();
    written.insert(name.to_owned(), schema);

    // Find the references in the JSON text: each name runs from the prefix to the closing quote.
    for rest in text.split(REF_PREFIX).skip(1) {
        add_with_references(definitions, rest.split('"').next().unwrap(), written);
    }
}

/// Turns object schemas that occur more than once into named definitions. Call `count` for all
/// schemas, then `add`.
#[derive(Default)]
pub(crate) struct Deduplicator {
    /// How often each object schema occurs, by its JSON text.
    occurrences: BTreeMap<String, usize>,
    /// The definition name of each repeated schema, by its JSON text.
    names: BTreeMap<String, String>,
    /// The finished definitions by name.
    pub(crate) written: Map<String, Value>,
}

impl Deduplicator {
    /// Counts the object schemas in `schema`. The children of a repeated one are counted only once.
    pub(crate) fn count(&mut self, schema: &Value) {
        if schema.get("properties").is_some() {
            let occurrences = self
                .occurrences
                .entry(without_field_keywords(schema).to_string())
                .or_default();
            *occurrences += 1;
            if *occurrences > 1 {
                return;
            }
        }

        let fields = schema
            .get("properties")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
            .map(|(_, field)| field);
        let inner = ["items", "additionalProperties"]
            .into_iter()
            .filter_map(|name| schema.get(name));

        fields.chain(inner).for_each(|child| self.count(child));
    }

    pub(crate) fn add(&mut self, name: &str, schema: &Value) {
        let written = self.deduplicate_children(schema, name);
        self.written.insert(name.to_owned(), written);
    }

    /// Deduplicates the children of `schema`, which belongs to the field `field`.
    fn deduplicate_children(&mut self, schema: &Value, field: &str) -> Value {
        let mut schema = schema.clone();
        for (name, child) in schema
            .get_mut("properties")
            .and_then(Value::as_object_mut)
            .into_iter()
            .flatten()
        {
            *child = self.deduplicate(child, name);
        }

        for name in ["items", "additionalProperties"] {
            if let Some(child) = schema.get_mut(name) {
                *child = self.deduplicate(child, field);
            }
        }

        schema
    }

    /// Returns a `$ref` if `schema` is repeated. A new definition is named after `field`.
    fn deduplicate(&mut self, schema: &Value, field: &str) -> Value {
        let type_schema = without_field_keywords(schema);
        let key = type_schema.to_string();
        let is_repeated = self.occurrences.get(&key).is_some_and(|count| *count > 1);
        if !is_repeated {
            return self.deduplicate_children(schema, field);
        }

        if !self.names.contains_key(&key) {
            // Take the first free name of `FIELD`, `FIELD2`, `FIELD3` and so on.
            let numbered = (2..).map(|number| format!("{field}{number}"));
            let mut names = std::iter::once(field.to_owned()).chain(numbered);
            let name = names.find(|name| !self.written.contains_key(name)).unwrap();
            // Reserve the name, so that no child takes it.
            self.written.insert(name.clone(), Value::Null);
            self.names.insert(key.clone(), name.clone());
            self.add(&name, &type_schema);
        }

        let mut reference = schema.clone();
        reference
            .as_object_mut()
            .unwrap()
            .retain(|name, _| FIELD_KEYWORDS.contains(&name.as_str()));
        reference["$ref"] = format!("{REF_PREFIX}{}", self.names[&key]).into();

        reference
    }
}

fn without_field_keywords(schema: &Value) -> Value {
    let mut schema = schema.clone();
    if let Some(fields) = schema.as_object_mut() {
        fields.retain(|name, _| !FIELD_KEYWORDS.contains(&name.as_str()));
    }
    schema
}
