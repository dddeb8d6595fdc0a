//! Field specs: which fields of which kinds a transformer writes, and the walk to them.
//!
//! The default tables are data (`tables/configuration.json`). The walk creates what a spec says may be created; what is
//! written at its end is the caller's.

use std::sync::Arc;

use serde::{Deserialize, Deserializer};

use super::error::{Result, invalid, unsupported};
use super::id::{Gvk, is_selected};
use super::node::{List, Map, Node, Scalar, Tag};

/// A field of some kinds.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct FieldSpec {
    /// Which kinds: empty parts match anything.
    pub(super) group: String,
    pub(super) version: String,
    pub(super) kind: String,
    #[serde(deserialize_with = "read_path")]
    pub(super) path: Arc<[String]>,
    /// Whether missing parts are created.
    pub(super) create: bool,
}

/// What is done to the fields at the end of a path.
pub(super) type Set<'a> = &'a mut dyn FnMut(&mut Node) -> Result<()>;

/// What a missing or null field at the end of a path becomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Create {
    /// Nothing: it stays as it is.
    Nothing,
    /// A scalar with this tag, given to null fields.
    Scalar(Tag),
    Map,
}

fn read_path<'de, D: Deserializer<'de>>(source: D) -> Result<Arc<[String]>, D::Error> {
    String::deserialize(source).map(|path| split_unescaped(&path, '/').into())
}

/// Splits a path at a mark that has no backslash in front.
pub(super) fn split_unescaped(path: &str, mark: char) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for part in path.split(mark) {
        match parts.last_mut() {
            Some(last) if last.ends_with('\\') => {
                last.pop();
                last.push(mark);
                last.push_str(part);
            }
            _ => parts.push(part.to_owned()),
        }
    }
    parts
}

/// Adds specs, each unless one for the same field and the same or fewer kinds is there.
pub(super) fn merge(specs: &mut Vec<FieldSpec>, incoming: &[FieldSpec]) -> Result<()> {
    for spec in incoming {
        let is_known = |known: &&FieldSpec| is_selected(known.kinds(), spec.kinds()) && known.path == spec.path;
        match specs.iter().find(is_known) {
            Some(known) if known.create != spec.create => return Err(invalid("conflicting fieldspecs")),
            Some(_) => {}
            None => specs.push(spec.clone()),
        }
    }
    Ok(())
}

impl FieldSpec {
    pub(super) fn kinds(&self) -> [&str; 3] {
        [&self.group, &self.version, &self.kind]
    }

    /// Whether the spec is for a kind.
    pub(super) fn is_for(&self, gvk: &Gvk) -> bool {
        is_selected(gvk.parts(), self.kinds())
    }

    /// Refuses paths with parts that kustomize would take for indices or wildcards.
    pub(super) fn check(&self) -> Result<()> {
        // A path with a slash in front is another path when specs are merged, and the same one when they are followed.
        let is_odd = |part: &String| {
            let name = part.strip_suffix("[]").unwrap_or(part);
            name.parse::<i64>().is_ok() || name.contains(['[', ']', '*', ' ', '\t']) || name == "-" || name.is_empty()
        };
        let path = || unsupported(format!("the path `{}` in a field spec", self.path.join("/")));
        if self.path.iter().any(is_odd) { Err(path()) } else { Ok(()) }
    }

    /// Calls `set` on the nodes at the path, if the kind matches.
    pub(super) fn apply(&self, gvk: &Gvk, node: &mut Node, create: Create, set: Set<'_>) -> Result<()> {
        if !self.is_for(gvk) {
            return Ok(());
        }
        let create = if self.create { create } else { Create::Nothing };
        descend(node, &self.path, create, set)
    }
}

/// Walks down one path.
pub(super) fn descend(node: &mut Node, path: &[String], create: Create, set: Set<'_>) -> Result<()> {
    let Some((part, rest)) = path.split_first() else { return set(node) };
    match node {
        _ if node.is_null() => Ok(()),
        Node::Scalar(_) => Err(invalid(format!("expected a sequence or mapping above `{part}`"))),
        Node::List(list) => list.items.iter_mut().try_for_each(|item| descend(item, path, create, set)),
        Node::Map(map) => match field(map, part, create, rest.is_empty())? {
            Some(next) => descend(next, rest, create, set),
            None => Ok(()),
        },
    }
}

/// The field for one part of a path, created or turned from null where that is due.
fn field<'a>(map: &'a mut Map, part: &str, create: Create, ends_here: bool) -> Result<Option<&'a mut Node>> {
    let name = part.strip_suffix("[]").unwrap_or(part);
    if name.is_empty() {
        return Err(invalid("cannot set or create an empty field name"));
    }
    let is_list = name.len() < part.len();
    let create = match create {
        _ if is_list => Create::Nothing,
        Create::Nothing => Create::Nothing,
        create if ends_here => create,
        _ => Create::Map,
    };
    if map.get(name).is_none() {
        match create {
            Create::Map => map.push(name, Node::empty_map()),
            Create::Scalar(_) => map.push(name, Node::Scalar(Scalar::bare(""))),
            Create::Nothing => return Ok(None),
        }
    }
    let mut field = map.get_mut(name);
    if let Some(field) = field.as_deref_mut().filter(|field| field.is_null()) {
        match create {
            Create::Map => *field = Node::empty_map(),
            Create::Scalar(tag) => *field = Node::Scalar(Scalar { tag, ..Scalar::bare(field.text()) }),
            Create::Nothing if is_list => *field = Node::List(List::default()),
            Create::Nothing => {}
        }
    }
    Ok(field)
}
