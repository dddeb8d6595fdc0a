//! Writes an embedded document: of the schemas of a few kinds what the program reads, objects that several places have once.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value, json};

/// What is read of a schema, its parts aside.
const READ: [&str; 14] = [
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
/// What is said of a place, whatever its type.
const OF_PLACE: [&str; 4] = ["default", "nullable", "x-kubernetes-patch-merge-key", "x-kubernetes-patch-strategy"];
/// How the pattern of an amount starts.
const AMOUNT: &str = r"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))";
/// What comes before the name of a definition.
const DEFINITIONS: &str = "#/components/schemas/";

/// Returns a file's name, size and checksum.
pub(crate) fn fingerprint(folder: &Path, file: &str) -> String {
    let bytes = std::fs::read(folder.join(file)).unwrap();
    format!("{file}, {} bytes, crc32 {:08x}", bytes.len(), crc32fast::hash(&bytes))
}

/// Returns a document, a line for each definition.
pub(crate) fn document(title: &str, files: &[String], definitions: &Map<String, Value>) -> String {
    let lines: Vec<String> =
        definitions.iter().map(|(name, schema)| format!("{}:{schema}", Value::from(name.as_str()))).collect();
    let info = json!({"title": title, "files": files});
    format!("{{\"info\":{info},\"components\":{{\"schemas\":{{\n{}\n}}}}}}\n", lines.join(",\n"))
}

/// Returns what is read of a schema.
pub(crate) fn bare(schema: &Value) -> Value {
    let mut read = Map::new();
    for (name, value) in schema.as_object().unwrap() {
        let value = match name.as_str() {
            "properties" => {
                let fields = value.as_object().unwrap().iter().map(|(name, field)| (name.clone(), bare(field)));
                Value::Object(fields.collect())
            }
            "items" | "additionalProperties" if value.is_object() => bare(value),
            "additionalProperties" => value.clone(),
            "format" if value == "int-or-string" => value.clone(),
            "pattern" if value.as_str().unwrap().starts_with(AMOUNT) => AMOUNT.into(),
            name if READ.contains(&name) => value.clone(),
            _ => continue,
        };
        read.insert(name.clone(), value);
    }
    Value::Object(read)
}

/// Adds a definition and all that it refers to.
pub(crate) fn reach(definitions: &Value, name: &str, written: &mut Map<String, Value>) {
    if written.contains_key(name) {
        return;
    }
    let schema = bare(&definitions[name]);
    let text = schema.to_string();
    written.insert(name.to_owned(), schema);
    for rest in text.split(DEFINITIONS).skip(1) {
        reach(definitions, rest.split('"').next().unwrap(), written);
    }
}

/// Definitions of custom resources: objects that several places have get names.
#[derive(Default)]
pub(crate) struct Definitions {
    /// How many places have an object.
    places: BTreeMap<String, usize>,
    names: BTreeMap<String, String>,
    pub(crate) written: Map<String, Value>,
}

impl Definitions {
    /// Counts the places of every object in a schema.
    pub(crate) fn count(&mut self, schema: &Value) {
        if schema.get("properties").is_some() {
            let places = self.places.entry(of_type(schema).to_string()).or_default();
            *places += 1;
            if *places > 1 {
                return;
            }
        }
        let fields = schema.get("properties").and_then(Value::as_object).into_iter().flatten().map(|(_, field)| field);
        let inner = ["items", "additionalProperties"].into_iter().filter_map(|name| schema.get(name));
        fields.chain(inner).for_each(|part| self.count(part));
    }

    /// Writes a definition.
    pub(crate) fn add(&mut self, name: &str, schema: &Value) {
        let written = self.with_parts(schema, name);
        self.written.insert(name.to_owned(), written);
    }

    /// Returns a schema in which parts that several places have are references.
    fn with_parts(&mut self, schema: &Value, field: &str) -> Value {
        let mut schema = schema.clone();
        for (name, part) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
            *part = self.part(part, name);
        }
        for name in ["items", "additionalProperties"] {
            if let Some(part) = schema.get_mut(name) {
                *part = self.part(part, field);
            }
        }
        schema
    }

    /// Returns a part, or the reference to it.
    fn part(&mut self, schema: &Value, field: &str) -> Value {
        let own = of_type(schema);
        let key = own.to_string();
        if self.places.get(&key).is_none_or(|places| *places == 1) {
            return self.with_parts(schema, field);
        }
        if !self.names.contains_key(&key) {
            let numbered = (2..).map(|number| format!("{field}{number}"));
            let mut names = std::iter::once(field.to_owned()).chain(numbered);
            let name = names.find(|name| !self.written.contains_key(name)).unwrap();
            self.written.insert(name.clone(), Value::Null);
            self.names.insert(key.clone(), name.clone());
            self.add(&name, &own);
        }
        let mut place = schema.clone();
        place.as_object_mut().unwrap().retain(|name, _| OF_PLACE.contains(&name.as_str()));
        place["$ref"] = format!("{DEFINITIONS}{}", self.names[&key]).into();
        place
    }
}

/// Returns a schema without what is said of its place.
fn of_type(schema: &Value) -> Value {
    let mut schema = schema.clone();
    if let Some(fields) = schema.as_object_mut() {
        fields.retain(|name, _| !OF_PLACE.contains(&name.as_str()));
    }
    schema
}
