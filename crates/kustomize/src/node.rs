//! The YAML tree of an object during a build.
//!
//! Unlike a JSON value, a node keeps its tag and style, because they decide the type of a scalar
//! after it is overwritten.

use std::sync::Arc;

use super::budget::string_cost;

/// The type that a scalar got when it was parsed or set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tag {
    /// No tag. The type is inferred from the text when the scalar is written.
    None,
    /// A string.
    Str,
    /// An integer.
    Int,
    /// A float.
    Float,
    /// A boolean.
    Bool,
    /// A null.
    Null,
    /// A date or time.
    Timestamp,
    /// The merge key `<<`.
    Merge,
}

/// How a scalar was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Without quotes.
    Plain,
    /// In single or double quotes.
    Quoted,
    /// A literal block.
    Literal,
    /// A folded block.
    Folded,
}

/// A scalar.
#[derive(Debug, Clone)]
pub struct Scalar {
    /// The text.
    pub value: Arc<str>,
    /// The type.
    pub tag: Tag,
    /// How it was written.
    pub style: Style,
    /// Scalars with the same non-zero id are a single node in kustomize, so a write to one must
    /// change all of them.
    pub(super) shared_id: u32,
}

impl Scalar {
    /// Returns a plain scalar whose type is inferred from its text.
    pub(super) fn untagged(value: &str) -> Self {
        Self {
            value: Arc::from(value),
            tag: Tag::None,
            style: Style::Plain,
            shared_id: 0,
        }
    }

    pub(super) fn string(value: &str) -> Self {
        Self {
            value: Arc::from(value),
            tag: Tag::Str,
            style: Style::Plain,
            shared_id: 0,
        }
    }
}

/// A mapping, in source order.
#[derive(Debug, Clone, Default)]
pub struct Map {
    /// Keys and values.
    pub entries: Vec<(Scalar, Node)>,
    /// Whether it was written as `{…}`.
    pub is_flow: bool,
}

/// A sequence.
#[derive(Debug, Clone, Default)]
pub struct List {
    /// The elements.
    pub items: Vec<Node>,
    /// Whether it was written as `[…]`.
    pub is_flow: bool,
}

/// A YAML node, aliases and merge keys already expanded.
#[derive(Debug, Clone)]
pub enum Node {
    /// A scalar.
    Scalar(Scalar),
    /// A mapping.
    Map(Map),
    /// A sequence.
    List(List),
}

impl Map {
    /// Returns the value of `key`.
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.entries
            .iter()
            .find(|(name, _)| &*name.value == key)
            .map(|(_, value)| value)
    }

    pub(super) fn get_mut(&mut self, key: &str) -> Option<&mut Node> {
        self.entries
            .iter_mut()
            .find(|(name, _)| &*name.value == key)
            .map(|(_, value)| value)
    }

    /// Removes `key` and returns its value.
    pub(super) fn remove(&mut self, key: &str) -> Option<Node> {
        let index = self
            .entries
            .iter()
            .position(|(name, _)| &*name.value == key)?;
        Some(self.entries.remove(index).1)
    }

    /// Appends an entry without checking for a duplicate key.
    pub(super) fn push(&mut self, key: &str, value: Node) {
        self.entries.push((Scalar::untagged(key), value));
    }
}

impl Node {
    pub(super) fn empty_map() -> Self {
        Self::Map(Map::default())
    }

    /// Whether the node is tagged null.
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Scalar(scalar) if scalar.tag == Tag::Null)
    }

    /// Whether the node is null, `{}` or `[]`.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Scalar(scalar) => scalar.tag == Tag::Null,
            Self::Map(map) => map.entries.is_empty(),
            Self::List(list) => list.items.is_empty(),
        }
    }

    /// Returns the mapping.
    pub fn as_map(&self) -> Option<&Map> {
        if let Self::Map(map) = self {
            Some(map)
        } else {
            None
        }
    }

    pub(super) fn as_map_mut(&mut self) -> Option<&mut Map> {
        if let Self::Map(map) = self {
            Some(map)
        } else {
            None
        }
    }

    /// Returns the sequence.
    pub fn as_list(&self) -> Option<&List> {
        if let Self::List(list) = self {
            Some(list)
        } else {
            None
        }
    }

    /// Returns the raw text of a scalar, "" for anything else.
    pub fn text(&self) -> &str {
        if let Self::Scalar(scalar) = self {
            &scalar.value
        } else {
            ""
        }
    }

    /// Returns the value of `key` in a mapping.
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.as_map()?.get(key)
    }

    /// Whether the node is a collection in brackets.
    pub(super) fn is_flow(&self) -> bool {
        match self {
            Self::Scalar(_) => false,
            Self::Map(map) => map.is_flow,
            Self::List(list) => list.is_flow,
        }
    }

    /// Describes the node's type for error messages.
    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Self::Scalar(_) => "a scalar",
            Self::Map(_) => "a mapping",
            Self::List(_) => "a sequence",
        }
    }

    /// Calls `visit` on every scalar value of the tree, keys left out.
    pub(super) fn each_scalar(&mut self, visit: &mut dyn FnMut(&mut Scalar)) {
        match self {
            Self::Scalar(scalar) => visit(scalar),
            Self::Map(map) => map
                .entries
                .iter_mut()
                .for_each(|(_, value)| value.each_scalar(visit)),
            Self::List(list) => list
                .items
                .iter_mut()
                .for_each(|item| item.each_scalar(visit)),
        }
    }

    /// Returns the nesting depth, which is 0 for a scalar.
    pub(super) fn depth(&self) -> usize {
        match self {
            Self::Scalar(_) => 0,
            Self::Map(map) => {
                1 + map
                    .entries
                    .iter()
                    .map(|(_, value)| value.depth())
                    .max()
                    .unwrap_or(0)
            }
            Self::List(list) => 1 + list.items.iter().map(Self::depth).max().unwrap_or(0),
        }
    }

    /// Returns the number of nodes in the tree, including keys. A long string counts as several.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Scalar(scalar) => 1 + string_cost(&scalar.value),
            Self::Map(map) => {
                1 + map
                    .entries
                    .iter()
                    .map(|(key, value)| 1 + string_cost(&key.value) + value.size())
                    .sum::<usize>()
            }
            Self::List(list) => 1 + list.items.iter().map(Self::size).sum::<usize>(),
        }
    }
}
