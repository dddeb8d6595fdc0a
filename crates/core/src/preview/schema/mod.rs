//! The schema of a Kubernetes kind: field types, defaults, and merge strategies for lists and maps.
//!
//! A schema comes from the cluster's OpenAPI document, from a CRD, or from a document embedded in
//! leeward. Nothing is guessed from field names. Without a schema, lists are atomic, maps merge by
//! key, and there are no defaults.

mod correction;
mod defaults;
mod embedded;
mod equality;
mod node;
mod openapi;
pub mod spelling;

#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

use crate::model::object::ObjectId;

pub(crate) use embedded::is_field_name;
pub use node::SchemaNode;
pub(crate) use node::{ListMerge, TypeShape, ValueType};

/// The schema of one kind.
#[derive(Debug, Clone, PartialEq)]
pub struct KindSchema {
    /// The object as a whole.
    pub root: SchemaNode,
    pub source: SchemaSource,
}

/// Where a schema comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SchemaSource {
    /// No schema is available for the kind.
    Unknown,
    ClusterOpenApi,
    Crd {
        name: String,
    },
    Embedded {
        title: &'static str,
    },
}

impl fmt::Display for SchemaSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("none"),
            Self::ClusterOpenApi => f.write_str("the cluster's OpenAPI"),
            Self::Crd { name } => write!(f, "custom resource definition `{name}`"),
            Self::Embedded { title } => write!(f, "{title} (embedded)"),
        }
    }
}

impl KindSchema {
    /// Returns the fallback schema, which describes `metadata` and allows any other field.
    pub(crate) fn unknown() -> Self {
        let mut shape = TypeShape::new(ValueType::Any);
        shape.is_resource = true;
        shape
            .fields
            .insert("metadata".to_owned(), embedded::METADATA.clone());
        Self {
            root: SchemaNode::new(shape.into()),
            source: SchemaSource::Unknown,
        }
    }

    /// Reads the schema of an object's kind from the OpenAPI v3 document of its group and version.
    pub fn from_openapi(document: &Value, id: &ObjectId) -> Option<Self> {
        let root = openapi::parse_document(document, id)?;
        Some(Self {
            root,
            source: SchemaSource::ClusterOpenApi,
        })
    }

    /// Reads the schema of one version from a CRD (`apiextensions.k8s.io/v1`).
    pub fn from_crd(crd: &Value, version: &str) -> Option<Self> {
        let name = crd.pointer("/metadata/name")?.as_str()?;
        let versions = crd.pointer("/spec/versions")?.as_array()?;
        let schema = versions
            .iter()
            .find(|entry| entry["name"] == version)?
            .pointer("/schema/openAPIV3Schema")?;
        let root = openapi::parse_crd(schema);

        Some(Self {
            root,
            source: SchemaSource::Crd {
                name: name.to_owned(),
            },
        })
    }

    /// Returns the embedded schema of a common Kubernetes kind, or of a Percona kind at the given
    /// `operator` version.
    pub fn embedded(id: &ObjectId, operator: Option<&str>) -> Option<Self> {
        let (root, title) = embedded::find_schema(id, operator)?;
        Some(Self {
            root,
            source: SchemaSource::Embedded { title },
        })
    }

    /// Sets defaults and drops forbidden nulls, as the API server does for a custom resource.
    /// Built-in kinds only get the few defaults that their OpenAPI document lists.
    pub fn apply_defaults(&self, value: &mut Value) {
        defaults::apply_defaults(value, &self.root);
        defaults::remove_nulls(value, &self.root);
    }

    /// Removes the undeclared fields that a server-side apply accepts, but does not store.
    pub(crate) fn remove_tolerated_fields(&self, value: &mut Value) {
        // `metadata` has a schema of its own, which tolerates nothing.
        let metadata = value.get("metadata").cloned();
        defaults::remove_tolerated_fields(value, &self.root);
        if let Some(metadata) = metadata {
            value["metadata"] = metadata;
        }
    }

    /// Returns the paths of fields that the schema neither declares nor preserves, such as
    /// `spec.list[].name`.
    pub fn undeclared_fields(&self, value: &Value) -> Vec<String> {
        let fields = self.find_undeclared(value);
        fields.into_iter().map(|field| field.path).collect()
    }

    fn find_undeclared<'a>(&'a self, value: &'a Value) -> Vec<defaults::UndeclaredField<'a>> {
        let mut fields = Vec::new();
        defaults::collect_undeclared(value, &self.root, None, "", &mut fields);

        // The items of a list share one path.
        let mut paths = BTreeSet::new();
        fields.retain(|field| paths.insert(field.path.clone()));
        fields
    }

    /// Returns whether the schema ships with leeward, and so may differ from the cluster's.
    pub(crate) fn is_embedded(&self) -> bool {
        matches!(self.source, SchemaSource::Embedded { .. })
    }
}
