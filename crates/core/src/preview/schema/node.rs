//! The nodes of a parsed schema. They hold types, defaults and merge strategies, but no descriptions or validation rules.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use serde_json::Value;

/// The schema of an undeclared field.
static ANYTHING: LazyLock<Node> = LazyLock::new(Node::anything);

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
// RENAME: ValueType
pub enum Form {
    /// The schema does not restrict the type.
    Any,
    // RENAME: String
    Text,
    Integer,
    Number,
    // RENAME: Boolean
    Flag,
    /// A Kubernetes quantity, such as `1Gi` or `500m`.
    Quantity,
    /// A whole number or a string, such as a port or a percentage.
    // RENAME: IntOrString
    IntOrText,
    /// A struct with declared fields, or a map with arbitrary keys.
    Object,
    List,
}

/// How a server-side apply merges a list.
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
// RENAME: SchemaNode
pub struct Node {
    /// The type, shared by all nodes that refer to the same definition.
    pub shape: Arc<Shape>,
    pub default: Option<Value>,
    /// How a server-side apply merges the list.
    // RENAME: server_merge
    pub list: ListMerge,
    /// How a client-side apply (a strategic merge patch) merges the list. Only built-in kinds specify this.
    // RENAME: client_merge
    pub client: ListMerge,
    pub nullable: bool,
}

/// A type definition.
#[derive(Debug, Clone, PartialEq)]
// RENAME: TypeShape
pub struct Shape {
    // RENAME: value_type
    pub form: Form,
    /// The fields of an object.
    pub fields: BTreeMap<String, Node>,
    /// The schema of a list's items, or of `additionalProperties`.
    pub inner: Option<Node>,
    pub map: MapMerge,
    /// `x-kubernetes-preserve-unknown-fields`.
    // RENAME: preserves_unknown_fields
    pub preserves: bool,
    /// Whether this is a whole resource, which implicitly has `apiVersion`, `kind` and `metadata`.
    // RENAME: is_resource
    pub embeds: bool,
}

impl Shape {
    /// Creates a type without fields or items.
    // RENAME: new
    pub(super) fn of(form: Form) -> Self {
        Self {
            form,
            fields: BTreeMap::new(),
            inner: None,
            map: MapMerge::Granular,
            preserves: form == Form::Any,
            embeds: false,
        }
    }
}

impl Node {
    /// Creates a node that has no default and is not nullable.
    // RENAME: new
    pub(super) fn of(shape: Arc<Shape>) -> Self {
        Self { shape, default: None, list: ListMerge::Atomic, client: ListMerge::Atomic, nullable: false }
    }

    /// Creates a node that allows any value.
    pub(super) fn anything() -> Self {
        Self::of(Arc::new(Shape::of(Form::Any)))
    }

    /// Returns the schema of a declared field, or else that of `additionalProperties`.
    pub fn child(&self, name: &str) -> Option<&Self> {
        self.shape.fields.get(name).or(self.values())
    }

    /// Returns the schema of a list's items.
    pub fn item(&self) -> Option<&Self> {
        self.shape.inner.as_ref().filter(|_| self.shape.form == Form::List)
    }

    /// Returns the schema of a map's values (`additionalProperties`).
    pub fn values(&self) -> Option<&Self> {
        self.shape.inner.as_ref().filter(|_| self.shape.form == Form::Object)
    }

    /// Returns the declared fields, sorted by name.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &Self)> {
        self.shape.fields.iter().map(|(name, node)| (name.as_str(), node))
    }

    /// Like [`Self::child`], but falls back to a schema that allows any value.
    pub(in crate::preview) fn field(&self, name: &str) -> &Self {
        self.child(name).unwrap_or(&ANYTHING)
    }

    /// Like [`Self::item`], but falls back to a schema that allows any value.
    pub(in crate::preview) fn element(&self) -> &Self {
        self.item().unwrap_or(&ANYTHING)
    }

    /// Returns the schema at a path of field names.
    // RENAME: descendant
    pub(in crate::preview) fn at(&self, steps: &[String]) -> &Self {
        steps.iter().fold(self, |node, step| node.field(step))
    }

    /// Returns whether `key` is a declared field rather than an arbitrary map key.
    // RENAME: declares
    pub(in crate::preview) fn names(&self, key: &str) -> bool {
        self.shape.fields.contains_key(key)
    }

    /// Returns whether a map merges key by key.
    pub(in crate::preview) fn is_granular(&self) -> bool {
        self.shape.map == MapMerge::Granular
    }
}
