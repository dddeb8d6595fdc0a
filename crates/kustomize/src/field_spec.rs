//! Field specs tell a transformer which fields to write, such as `spec/template/metadata/labels` of
//! a `Deployment`.
//!
//! This module walks to those fields and creates them if the spec allows it. The transformer
//! supplies the write. The default specs are in `tables/configuration.json`.

use std::sync::Arc;

use serde::{Deserialize, Deserializer};

use super::error::{Result, invalid, unsupported};
use super::id::{Gvk, is_selected};
use super::node::{List, Map, Node, Scalar, Tag};

/// A field path and the kinds that it applies to. An empty group, version or kind matches anything.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct FieldSpec {
    pub(super) group: String,
    pub(super) version: String,
    pub(super) kind: String,
    #[serde(deserialize_with = "read_path")]
    pub(super) path: Arc<[String]>,
    /// Whether missing parts are created.
    pub(super) create: bool,
}

/// A callback that writes the field at the end of a path.
pub(super) type FieldSetter<'a> = &'a mut dyn FnMut(&mut Node) -> Result<()>;

/// The node to create for a missing or null field at the end of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CreateMode {
    /// Leave the field missing or null.
    Nothing,
    /// A scalar. The tag is only used when it replaces a null.
    Scalar(Tag),
    Map,
}

fn read_path<'de, D: Deserializer<'de>>(source: D) -> Result<Arc<[String]>, D::Error> {
    String::deserialize(source).map(|path| split_unescaped(&path, '/').into())
}

/// Splits a path at each separator that is not escaped with a backslash.
pub(super) fn split_unescaped(path: &str, separator: char) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for part in path.split(separator) {
        match parts.last_mut() {
            Some(last) if last.ends_with('\\') => {
                last.pop();
                last.push(separator);
                last.push_str(part);
            }
            _ => parts.push(part.to_owned()),
        }
    }

    parts
}

/// Adds each incoming spec, unless `specs` has one with the same path for the same kinds or a
/// subset of them.
pub(super) fn merge(specs: &mut Vec<FieldSpec>, incoming: &[FieldSpec]) -> Result<()> {
    for spec in incoming {
        let overlaps = |existing: &&FieldSpec| {
            is_selected(existing.gvk_parts(), spec.gvk_parts()) && existing.path == spec.path
        };
        match specs.iter().find(overlaps) {
            Some(existing) if existing.create != spec.create => {
                return Err(invalid("conflicting fieldspecs"));
            }
            Some(_) => {}
            None => specs.push(spec.clone()),
        }
    }

    Ok(())
}

impl FieldSpec {
    pub(super) fn gvk_parts(&self) -> [&str; 3] {
        [&self.group, &self.version, &self.kind]
    }

    pub(super) fn applies_to(&self, gvk: &Gvk) -> bool {
        is_selected(gvk.parts(), self.gvk_parts())
    }

    /// Refuses paths with parts that kustomize would take for indices or wildcards.
    pub(super) fn check(&self) -> Result<()> {
        // A leading slash is refused too: kustomize ignores it when it follows a path, but not when
        // it merges specs.
        let is_unsupported = |part: &String| {
            let name = part.strip_suffix("[]").unwrap_or(part);
            name.parse::<i64>().is_ok()
                || name.contains(['[', ']', '*', ' ', '\t'])
                || name == "-"
                || name.is_empty()
        };

        if self.path.iter().any(is_unsupported) {
            return Err(unsupported(format!(
                "the path `{}` in a field spec",
                self.path.join("/")
            )));
        }

        Ok(())
    }

    /// Calls `set` on the nodes at the path, if the kind matches.
    pub(super) fn apply(
        &self,
        gvk: &Gvk,
        node: &mut Node,
        create: CreateMode,
        set: FieldSetter<'_>,
    ) -> Result<()> {
        if !self.applies_to(gvk) {
            return Ok(());
        }
        let create = if self.create {
            create
        } else {
            CreateMode::Nothing
        };
        descend(node, &self.path, create, set)
    }
}

/// Calls `set` on the nodes at `path`. At a list, the path continues in every element.
pub(super) fn descend(
    node: &mut Node,
    path: &[String],
    create: CreateMode,
    set: FieldSetter<'_>,
) -> Result<()> {
    let Some((part, rest)) = path.split_first() else {
        return set(node);
    };

    match node {
        _ if node.is_null() => Ok(()),
        Node::Scalar(_) => Err(invalid(format!(
            "expected a sequence or mapping above `{part}`"
        ))),
        Node::List(list) => list
            .items
            .iter_mut()
            .try_for_each(|item| descend(item, path, create, set)),
        Node::Map(map) => match get_or_create_field(map, part, create, rest.is_empty())? {
            Some(next) => descend(next, rest, create, set),
            None => Ok(()),
        },
    }
}

/// Returns the field for one part of a path, and fills it in if it is missing or null.
///
/// A part such as `volumes[]` names a list. A missing list stays missing, and a null becomes `[]`.
fn get_or_create_field<'a>(
    map: &'a mut Map,
    part: &str,
    create: CreateMode,
    is_last_part: bool,
) -> Result<Option<&'a mut Node>> {
    let name = part.strip_suffix("[]").unwrap_or(part);
    if name.is_empty() {
        return Err(invalid("cannot set or create an empty field name"));
    }

    let is_list = part.ends_with("[]");
    let create = if is_list || create == CreateMode::Nothing {
        CreateMode::Nothing
    } else if is_last_part {
        create
    } else {
        // The path continues below this field.
        CreateMode::Map
    };

    if map.get(name).is_none() {
        match create {
            CreateMode::Map => map.push(name, Node::empty_map()),
            CreateMode::Scalar(_) => map.push(name, Node::Scalar(Scalar::untagged(""))),
            CreateMode::Nothing => return Ok(None),
        }
    }

    let mut field = map.get_mut(name);
    if let Some(field) = field.as_deref_mut().filter(|field| field.is_null()) {
        match create {
            CreateMode::Map => *field = Node::empty_map(),
            CreateMode::Scalar(tag) => {
                *field = Node::Scalar(Scalar {
                    tag,
                    ..Scalar::untagged(field.text())
                });
            }
            CreateMode::Nothing if is_list => *field = Node::List(List::default()),
            CreateMode::Nothing => {}
        }
    }

    Ok(field)
}
