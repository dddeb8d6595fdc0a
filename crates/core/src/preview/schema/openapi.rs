//! Parses an OpenAPI v3 document, or the schema of a CRD, into a tree of schema nodes.
//!
//! Only the references that API servers emit are resolved: `$ref`, and `allOf` around a single
//! `$ref`. A schema that cannot be understood allows any value.

use std::collections::HashMap;
use std::sync::Arc;

use serde_json::{Map, Value};

use super::embedded::METADATA;
use super::node::{ListMerge, MapMerge, SchemaNode, TypeShape, ValueType};
use crate::model::object::ObjectId;

/// The prefix of every `$ref`.
const DEFINITIONS: &str = "#/components/schemas/";
const QUANTITY: &str = "io.k8s.apimachinery.pkg.api.resource.Quantity";
/// The start of the `pattern` that CRD generators emit for a quantity.
const QUANTITY_PATTERN: &str = r"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))";

/// Parses the schema of an object's kind from an OpenAPI document.
pub(super) fn parse_document(document: &Value, id: &ObjectId) -> Option<SchemaNode> {
    let definitions = document.pointer("/components/schemas")?.as_object()?;
    let is_kind = |entry: &Value| {
        entry["kind"] == id.kind && entry["group"] == id.group && entry["version"] == id.version
    };
    let is_root = |schema: &&Value| {
        schema["x-kubernetes-group-version-kind"]
            .as_array()
            .is_some_and(|kinds| kinds.iter().any(is_kind))
    };
    let (name, schema) = definitions.iter().find(|(_, schema)| is_root(schema))?;
    let mut parser = SchemaParser {
        definitions: Some(definitions),
        cache: HashMap::new(),
        in_progress: Vec::new(),
    };
    let origin = if is_compiled(name) {
        DefinitionOrigin::Compiled
    } else {
        DefinitionOrigin::Custom
    };
    let mut root = parser.parse_node(schema, origin);
    Arc::make_mut(&mut root.shape).is_resource = true;

    Some(root)
}

/// Parses the `openAPIV3Schema` of a CRD.
pub(super) fn parse_crd(schema: &Value) -> SchemaNode {
    let mut parser = SchemaParser {
        definitions: None,
        cache: HashMap::new(),
        in_progress: Vec::new(),
    };
    with_metadata(parser.parse_node(schema, DefinitionOrigin::Custom))
}

/// Adds `apiVersion`, `kind` and `metadata` to the schema of a custom resource.
pub(super) fn with_metadata(mut root: SchemaNode) -> SchemaNode {
    let shape = Arc::make_mut(&mut root.shape);
    for name in ["apiVersion", "kind"] {
        shape
            .fields
            .entry(name.to_owned())
            .or_insert_with(|| SchemaNode::new(Arc::new(TypeShape::new(ValueType::String))));
    }
    shape.fields.insert("metadata".to_owned(), METADATA.clone());
    shape.is_resource = true;
    root
}

/// Returns whether a definition is a Go type that is compiled into the API server.
fn is_compiled(name: &str) -> bool {
    // CRDs of groups such as `gateway.networking.k8s.io` also start with `io.k8s.`.
    name.starts_with("io.k8s.api.") || (name.starts_with("io.k8s.") && name.contains(".pkg."))
}

/// The origin of a definition, which decides how its defaults are interpreted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DefinitionOrigin {
    /// A CRD. Every default is applied.
    Custom,
    /// A Go type. A zero-value default only means that the field is always serialized.
    Compiled,
}

struct SchemaParser<'a> {
    /// The targets of `$ref`.
    definitions: Option<&'a Map<String, Value>>,
    cache: HashMap<&'a str, SchemaNode>,
    /// Definitions that are being parsed. A recursive reference to one of them allows any value.
    in_progress: Vec<&'a str>,
}

impl<'a> SchemaParser<'a> {
    fn parse_node(&mut self, schema: &'a Value, origin: DefinitionOrigin) -> SchemaNode {
        let mut node = match reference(schema) {
            Some(name) => self.resolve(name),
            None => SchemaNode::new(Arc::new(self.shape(schema, origin))),
        };
        if schema["x-kubernetes-map-type"] == "atomic" && node.shape.map == MapMerge::Granular {
            Arc::make_mut(&mut node.shape).map = MapMerge::Atomic;
        }

        let is_go_zero = |value: &&Value| origin == DefinitionOrigin::Compiled && is_zero(value);
        node.default = schema
            .get("default")
            .filter(|value| !is_go_zero(value))
            .cloned();
        node.nullable |= schema["nullable"] == true;
        if node.shape.value_type == ValueType::List {
            node.server_merge = server_merge(schema);
        }

        node.client_merge = client_merge(schema);
        node
    }

    /// Resolves a `$ref`.
    fn resolve(&mut self, name: &'a str) -> SchemaNode {
        if let Some(node) = self.cache.get(name) {
            return node.clone();
        }

        let is_recursive = self.in_progress.contains(&name);
        if is_recursive {
            return SchemaNode::anything();
        }
        let schema = self
            .definitions
            .and_then(|definitions| definitions.get(name));
        let Some(schema) = schema else {
            return SchemaNode::anything();
        };

        self.in_progress.push(name);
        // An API server only refers to Go types, which have dotted names (`io.k8s.api.…`).
        // leeward's embedded documents also refer to parts of custom resources, by names without a
        // dot.
        let origin = if name.contains('.') {
            DefinitionOrigin::Compiled
        } else {
            DefinitionOrigin::Custom
        };
        let mut node = self.parse_node(schema, origin);
        self.in_progress.pop();
        let has_no_fields = node.shape.value_type == ValueType::Object
            && node.shape.fields.is_empty()
            && node.shape.inner.is_none();

        if name == QUANTITY {
            node = SchemaNode::new(Arc::new(TypeShape::new(ValueType::Quantity)));
        } else if has_no_fields {
            // `RawExtension`, `FieldsV1`: a Go type without fields writes its own JSON.
            node = SchemaNode::anything();
        }

        self.cache.insert(name, node.clone());
        node
    }

    /// Parses a schema that is not a reference.
    fn shape(&mut self, schema: &'a Value, origin: DefinitionOrigin) -> TypeShape {
        let mut shape = TypeShape::new(value_type(schema));
        shape.preserves_unknown_fields |= schema["x-kubernetes-preserve-unknown-fields"] == true;
        shape.is_resource = schema["x-kubernetes-embedded-resource"] == true;
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            shape
                .fields
                .insert(name.clone(), self.parse_node(field, origin));
        }

        shape.inner = match (&schema["additionalProperties"], schema.get("items")) {
            (values @ Value::Object(_), None) => Some(self.parse_node(values, origin)),
            (Value::Bool(true), None) => Some(SchemaNode::anything()),
            (_, items) => items.map(|items| self.parse_node(items, origin)),
        };
        shape
    }
}

/// Returns the name of the definition that a schema refers to.
fn reference(schema: &Value) -> Option<&str> {
    let wrapped = || {
        schema["allOf"]
            .as_array()
            .filter(|all| all.len() == 1)
            .and_then(|all| all[0].get("$ref"))
    };

    schema
        .get("$ref")
        .or_else(wrapped)?
        .as_str()?
        .strip_prefix(DEFINITIONS)
}

fn value_type(schema: &Value) -> ValueType {
    let has_keyword = |keyword: &str| schema.get(keyword).is_some();
    if schema["x-kubernetes-int-or-string"] == true || schema["format"] == "int-or-string" {
        let is_quantity = schema["pattern"]
            .as_str()
            .is_some_and(|pattern| pattern.starts_with(QUANTITY_PATTERN));
        return if is_quantity {
            ValueType::Quantity
        } else {
            ValueType::IntOrString
        };
    }

    match schema["type"].as_str() {
        Some("string") => ValueType::String,
        Some("integer") => ValueType::Integer,
        Some("number") => ValueType::Number,
        Some("boolean") => ValueType::Boolean,
        Some("array") => ValueType::List,
        Some("object") => ValueType::Object,
        _ if has_keyword("properties") || has_keyword("additionalProperties") => ValueType::Object,
        _ if has_keyword("items") => ValueType::List,
        _ => ValueType::Any,
    }
}

/// Returns how a server-side apply merges a list.
fn server_merge(schema: &Value) -> ListMerge {
    let keys = schema["x-kubernetes-list-map-keys"].as_array();
    let keys = || {
        keys.into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .map(str::to_owned)
            .collect()
    };

    match schema["x-kubernetes-list-type"].as_str() {
        Some("map") => ListMerge::Map(keys()),
        Some("set") => ListMerge::Set,
        _ => ListMerge::Atomic,
    }
}

/// Returns how a strategic merge patch merges a list.
fn client_merge(schema: &Value) -> ListMerge {
    let strategies = schema["x-kubernetes-patch-strategy"]
        .as_str()
        .unwrap_or_default();
    if !strategies.split(',').any(|strategy| strategy == "merge") {
        return ListMerge::Atomic;
    }

    match schema["x-kubernetes-patch-merge-key"].as_str() {
        Some(key) => ListMerge::Map(vec![key.to_owned()]),
        None => ListMerge::Set,
    }
}

/// Returns whether a value is the zero value of its Go type.
fn is_zero(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
    }
}
