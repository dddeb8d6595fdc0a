//! The nodes of a parsed schema. They hold types, defaults and merge strategies, but no
//! descriptions or validation rules.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use serde_json::Value;

/// The schema of an undeclared field.
static ANYTHING: LazyLock<SchemaNode> = LazyLock::new(SchemaNode::anything);

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueType {
    /// The schema does not restrict the type.
    Any,
    String,
    Integer,
    Number,
    Boolean,
    /// A Kubernetes quantity, such as `1Gi` or `500m`.
    Quantity,
    /// A whole number or a string, such as a port or a percentage.
    IntOrString,
    /// A struct with declared fields, or a map with arbitrary keys.
    Object,
    List,
}

/// How an apply merges a list.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ListMerge {
    /// The list is replaced as a whole.
    #[default]
    Atomic,
    /// Items are unique scalars, merged by value.
    Set,
    /// Items are merged by these key fields.
    Map(Vec<String>),
}

/// How a server-side apply merges a map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MapMerge {
    #[default]
    Granular,
    /// The map is replaced as a whole.
    Atomic,
}

/// The schema of one field, list item or whole object.
#[derive(Debug, Clone, PartialEq)]
pub struct SchemaNode {
    /// The type, shared by all nodes that refer to the same definition.
    pub shape: Arc<TypeShape>,
    pub default: Option<Value>,
    /// How a server-side apply merges the list.
    pub server_merge: ListMerge,
    /// How a client-side apply (a strategic merge patch) merges the list. Only built-in kinds
    /// specify this.
    pub client_merge: ListMerge,
    pub nullable: bool,
}

/// A type definition.
#[derive(Debug, Clone, PartialEq)]
pub struct TypeShape {
    pub value_type: ValueType,
    /// The fields of an object.
    pub fields: BTreeMap<String, SchemaNode>,
    /// The schema of a list's items, or of `additionalProperties`.
    pub inner: Option<SchemaNode>,
    /// How a server-side apply merges the entries of an object.
    pub map: MapMerge,
    /// `x-kubernetes-preserve-unknown-fields`.
    pub preserves_unknown_fields: bool,
    /// Whether this is a whole resource, which implicitly has `apiVersion`, `kind` and `metadata`.
    pub is_resource: bool,
}

impl TypeShape {
    /// Creates a type without fields or items.
    pub(super) fn new(value_type: ValueType) -> Self {
        Self {
            value_type,
            fields: BTreeMap::new(),
            inner: None,
            map: MapMerge::Granular,
            preserves_unknown_fields: value_type == ValueType::Any,
            is_resource: false,
        }
    }
}

impl SchemaNode {
    /// Creates a node that has no default and is not nullable.
    pub(super) fn new(shape: Arc<TypeShape>) -> Self {
        Self {
            shape,
            default: None,
            server_merge: ListMerge::Atomic,
            client_merge: ListMerge::Atomic,
            nullable: false,
        }
    }

    /// Creates a node that allows any value.
    pub(super) fn anything() -> Self {
        Self::new(Arc::new(TypeShape::new(ValueType::Any)))
    }

    /// Returns the schema of a declared field, or else that of `additionalProperties`.
    pub fn child(&self, name: &str) -> Option<&Self> {
        self.shape.fields.get(name).or(self.values())
    }

    /// Returns the schema of a list's items.
    pub fn item(&self) -> Option<&Self> {
        match self.shape.value_type {
            ValueType::List => self.shape.inner.as_ref(),
            _ => None,
        }
    }

    /// Returns the schema of a map's values (`additionalProperties`).
    pub fn values(&self) -> Option<&Self> {
        match self.shape.value_type {
            ValueType::Object => self.shape.inner.as_ref(),
            _ => None,
        }
    }

    /// Returns the declared fields, sorted by name.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &Self)> {
        self.shape
            .fields
            .iter()
            .map(|(name, node)| (name.as_str(), node))
    }

    /// Like [`Self::child`], but falls back to a schema that allows any value.
    pub(in crate::preview) fn child_or_any(&self, name: &str) -> &Self {
        self.child(name).unwrap_or(&ANYTHING)
    }

    /// Like [`Self::item`], but falls back to a schema that allows any value.
    pub(in crate::preview) fn item_or_any(&self) -> &Self {
        self.item().unwrap_or(&ANYTHING)
    }

    /// Returns the schema at a path of field names.
    pub(in crate::preview) fn descendant(&self, steps: &[String]) -> &Self {
        steps
            .iter()
            .fold(self, |node, step| node.child_or_any(step))
    }

    /// Returns whether `key` is a declared field rather than an arbitrary map key.
    pub(in crate::preview) fn declares(&self, key: &str) -> bool {
        self.shape.fields.contains_key(key)
    }

    /// Returns whether a map merges key by key.
    pub(in crate::preview) fn is_granular(&self) -> bool {
        self.shape.map == MapMerge::Granular
    }
}
