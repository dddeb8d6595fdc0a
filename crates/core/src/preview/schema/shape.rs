//! One field of a schema: its form, its parts, and how it merges. Built by `read`, asked by the preview.
//! Must hold only what the preview asks: no descriptions, no validation.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use serde_json::Value;

/// A place of which nothing is known.
static ANYTHING: LazyLock<Node> = LazyLock::new(Node::anything);

/// What a value may be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// Anything at all: no schema says.
    Any,
    /// A string.
    Text,
    /// A whole number.
    Integer,
    Number,
    /// `true` or `false`.
    Flag,
    /// An amount such as `1Gi` or `500m`.
    Quantity,
    /// A whole number or a string, such as a port or a percentage.
    IntOrText,
    /// A map: fields with names of their own, or values under any name.
    Object,
    List,
}

/// How a server-side apply merges a list.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ListMerge {
    /// Not at all: the list is one value.
    #[default]
    Atomic,
    /// Element by element, each a scalar that is there once.
    Set,
    /// Element by element, told apart by these fields.
    Map(Vec<String>),
}

/// How a server-side apply merges a map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MapMerge {
    #[default]
    Granular,
    /// Not at all: the map is one value.
    Atomic,
}

/// One place of a schema.
#[derive(Debug, Clone, PartialEq)]
pub struct Node {
    /// What is shared by every place of the same type.
    pub shape: Arc<Shape>,
    /// What the API server fills in.
    pub default: Option<Value>,
    pub list: ListMerge,
    /// How a client-side apply merges it, by a strategic merge patch; kinds of Kubernetes alone have that.
    pub client: ListMerge,
    /// Whether null is a value of its own.
    pub nullable: bool,
}

/// A type: what many places share.
#[derive(Debug, Clone, PartialEq)]
pub struct Shape {
    pub form: Form,
    /// The fields of an object.
    pub fields: BTreeMap<String, Node>,
    /// The elements of a list, or the values of a map under any name.
    pub inner: Option<Node>,
    pub map: MapMerge,
    /// Whether unknown fields stay.
    pub preserves: bool,
    /// Whether `apiVersion`, `kind` and `metadata` stay whatever the fields say: a whole object stands here.
    pub embeds: bool,
}

impl Shape {
    /// Returns a type without parts.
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
    /// Returns a place of a type, nothing else said.
    pub(super) fn of(shape: Arc<Shape>) -> Self {
        Self { shape, default: None, list: ListMerge::Atomic, client: ListMerge::Atomic, nullable: false }
    }

    /// Returns a place of which nothing is known.
    pub(super) fn anything() -> Self {
        Self::of(Arc::new(Shape::of(Form::Any)))
    }

    /// Returns the field of a name, be it one of the object's own or a value of a map.
    pub fn child(&self, name: &str) -> Option<&Self> {
        let of_map = self.shape.inner.as_ref().filter(|_| self.shape.form == Form::Object);
        self.shape.fields.get(name).or(of_map)
    }

    /// Returns the elements of a list.
    pub fn item(&self) -> Option<&Self> {
        self.shape.inner.as_ref().filter(|_| self.shape.form == Form::List)
    }

    /// Returns the values of a map under any name.
    pub fn values(&self) -> Option<&Self> {
        self.shape.inner.as_ref().filter(|_| self.shape.form == Form::Object)
    }

    /// Returns the fields of an object that have a name of their own, in the order of their names.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &Self)> {
        self.shape.fields.iter().map(|(name, node)| (name.as_str(), node))
    }

    /// Returns the field of a name; of one that nobody describes nothing is known.
    pub(in crate::preview) fn field(&self, name: &str) -> &Self {
        self.child(name).unwrap_or(&ANYTHING)
    }

    /// Returns the elements of a list; of those that nobody describes nothing is known.
    pub(in crate::preview) fn element(&self) -> &Self {
        self.item().unwrap_or(&ANYTHING)
    }

    /// Returns the place that some steps lead to.
    pub(in crate::preview) fn at(&self, steps: &[String]) -> &Self {
        steps.iter().fold(self, |node, step| node.field(step))
    }

    /// Returns whether a key is a field with a name of its own, not one of a map whose keys people choose.
    pub(in crate::preview) fn names(&self, key: &str) -> bool {
        self.shape.fields.contains_key(key)
    }

    /// Returns whether a map merges key by key.
    pub(in crate::preview) fn is_granular(&self) -> bool {
        self.shape.map == MapMerge::Granular
    }
}
