//! Implements `vars`, which replace `$(NAME)` with the value of a field of some object.
//!
//! Variables are collected from all kustomizations and expanded once, after name references are
//! updated. Only the fields in the `varReference` configuration are expanded.

use std::sync::LazyLock;

use regex::Regex;
use serde::Deserialize;

use super::budget::{NodeBudget, string_cost};
use super::collection::ObjectCollection;
use super::error::{Result, invalid, over_limit, unsupported};
use super::field_path::{lookup, node_at, split};
use super::field_spec::{CreateMode, FieldSpec, descend};
use super::field_write::SharedWrites;
use super::id::{Gvk, Id};
use super::node::{Node, Scalar, Style, Tag};
use super::object::Object;

/// An entry of `vars`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct VarEntry {
    name: String,
    objref: ObjectReference,
    fieldref: FieldReference,
}

/// The object a value comes from.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ObjectReference {
    api_version: String,
    group: String,
    version: String,
    kind: String,
    name: String,
    namespace: String,
}

/// The field a value comes from.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct FieldReference {
    field_path: String,
}

impl ObjectReference {
    fn id(&self) -> Id {
        // `apiVersion` wins. The separate fields supply the parts that it lacks.
        let mut gvk = Gvk::new(&self.api_version, &self.kind);
        if !self.api_version.contains('/') {
            gvk.group = self.group.as_str().into();
        }
        if self.api_version.is_empty() {
            gvk.version = self.version.as_str().into();
        }

        let name = self.name.as_str().into();
        let namespace = self.namespace.as_str().into();
        Id {
            gvk,
            name,
            namespace,
            is_cluster_scoped: false,
        }
    }
}

/// Adds variables to `known`. A duplicate name is an error.
pub(super) fn merge(known: &mut Vec<VarEntry>, incoming: &[VarEntry]) -> Result<()> {
    for variable in incoming {
        if known.iter().any(|other| other.name == variable.name) {
            return Err(invalid(format!(
                "the variable `{}` is there twice",
                variable.name
            )));
        }
        known.push(variable.clone());
    }
    Ok(())
}

/// Records each variable in the object that it refers to, so that the link survives later renames.
pub(super) fn bind_to_objects(
    collection: &mut ObjectCollection,
    variables: &[VarEntry],
) -> Result<()> {
    for variable in variables {
        let id = variable.objref.id();
        let found = collection.matching_any_id(|other| {
            let is_in_namespace =
                id.namespace.is_empty() || id.effective_namespace() == other.effective_namespace();
            is_in_namespace && id.name == other.name && id.gvk == other.gvk
        });

        match found.as_slice() {
            [] => {}
            [index] => collection.edit(*index, |object| {
                object.variables.push(variable.name.clone());
            }),
            _ => {
                return Err(invalid(format!(
                    "the variable `{}` may mean several objects",
                    variable.name
                )));
            }
        }
    }

    Ok(())
}

/// Expands the variables in all fields that `specs` select.
pub(super) fn resolve(
    collection: &mut ObjectCollection,
    variables: &[VarEntry],
    specs: &[FieldSpec],
    budget: &NodeBudget<'_>,
) -> Result<()> {
    let mut values = Vec::new();
    for variable in variables {
        values.push((variable.name.as_str(), variable.value(collection)?));
    }
    if values.is_empty() {
        return Ok(());
    }

    let expander = Expander { values, budget };
    collection
        .objects_mut()
        .iter_mut()
        .try_for_each(|object| expander.expand_object(object, specs))
}

/// The text and type of a variable's value. `None` for a list or a map, which leaves `$(NAME)`
/// unexpanded.
type VariableValue = Option<(String, Tag)>;

impl VarEntry {
    /// Reads the value from the first object that the variable is bound to.
    fn value(&self, collection: &ObjectCollection) -> Result<VariableValue> {
        let missing = |subject| {
            invalid(format!(
                "the variable `{}` names {subject} that is not there",
                self.name
            ))
        };
        let object = collection
            .objects()
            .iter()
            .find(|object| object.variables.contains(&self.name));
        let object = object.ok_or_else(|| missing("an object"))?;
        let path = match self.fieldref.field_path.as_str() {
            "" => "metadata.name",
            path => path,
        };
        let address = lookup(&object.node, &split_indices(split(path)))?;
        let node = address
            .and_then(|address| node_at(&object.node, &address))
            .ok_or_else(|| missing("a field"))?;
        let Node::Scalar(scalar) = node else {
            return Ok(None);
        };

        let unsupported_number = || {
            unsupported(format!(
                "the variable `{}` for a number that is not plain",
                self.name
            ))
        };

        Ok(Some(match scalar.tag {
            Tag::Int => (
                scalar
                    .value
                    .parse::<i64>()
                    .map_err(|_| unsupported_number())?
                    .to_string(),
                Tag::Int,
            ),
            Tag::Float => return Err(unsupported_number()),
            Tag::Bool => (scalar.value.to_ascii_lowercase(), Tag::Bool),
            _ => (scalar.value.to_string(), Tag::Str),
        }))
    }
}

/// Splits `name[0]` into field and index.
fn split_indices(parts: Vec<String>) -> Vec<String> {
    let mut out = Vec::with_capacity(parts.len());
    for part in parts {
        let name_and_index = part
            .strip_suffix(']')
            .and_then(|rest| rest.rsplit_once('['));
        match name_and_index.filter(|(_, index)| {
            !index.is_empty() && index.bytes().all(|byte| byte.is_ascii_digit())
        }) {
            Some((name, index)) => {
                if !name.is_empty() {
                    out.push(name.to_owned());
                }
                out.push(index.to_owned());
            }
            None => out.push(part),
        }
    }

    out
}

struct Expander<'a> {
    /// Values by name.
    values: Vec<(&'a str, VariableValue)>,
    budget: &'a NodeBudget<'a>,
}

impl Expander<'_> {
    fn expand_object(&self, object: &mut Object, specs: &[FieldSpec]) -> Result<()> {
        let gvk = object.gvk();
        for spec in specs.iter().filter(|spec| spec.applies_to(&gvk)) {
            // A common label is one node in several fields in kustomize, so all its copies must
            // change.
            let mut shared_writes = SharedWrites::default();
            descend(
                &mut object.node,
                &spec.path,
                CreateMode::Nothing,
                &mut |node| self.expand_field(node, &mut shared_writes),
            )?;
            shared_writes.propagate(&mut object.node);
        }

        Ok(())
    }

    /// Expands a string, or the strings directly inside a list or a map.
    fn expand_field(&self, node: &mut Node, shared_writes: &mut SharedWrites) -> Result<()> {
        match node {
            Node::Scalar(scalar) if is_string(scalar) => self.expand_scalar(scalar, shared_writes),
            Node::Scalar(_) => Ok(()),
            Node::Map(map) => map
                .entries
                .iter_mut()
                .try_for_each(|(key, value)| match value {
                    _ if !is_string(key) => Err(invalid(format!(
                        "the map key `{}` is not a string",
                        key.value
                    ))),
                    Node::Scalar(scalar) if is_string(scalar) => {
                        self.expand_scalar(scalar, shared_writes)
                    }
                    _ => Ok(()),
                }),
            Node::List(list) => list.items.iter_mut().try_for_each(|item| match item {
                Node::Scalar(scalar) if is_string(scalar) => {
                    self.expand_scalar(scalar, shared_writes)
                }
                _ => Err(invalid(
                    "a list in which variables may stand holds more than strings",
                )),
            }),
        }
    }

    /// Expands one string. As in kustomize, it loses its style even if it contains no variable.
    fn expand_scalar(&self, scalar: &mut Scalar, shared_writes: &mut SharedWrites) -> Result<()> {
        let (text, tag) = self.expand_text(&scalar.value)?;
        self.budget.take(string_cost(&text))?;
        scalar.value = text.into();
        scalar.tag = tag;
        scalar.style = Style::Plain;
        shared_writes.record(scalar);
        Ok(())
    }

    /// Returns the expanded text and its type. Text that is exactly one reference gets the type of
    /// that variable.
    fn expand_text(&self, text: &str) -> Result<(String, Tag)> {
        // Matches `$(NAME)`, or `$` and any one character. `$$` is an escaped dollar sign.
        static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r"(?s)\$(?:\((?<name>[^)]*)\)|(?<character>.))")
                .expect("the pattern is constant")
        });
        let mut out = String::new();
        let mut end = 0;
        for found in REFERENCE.captures_iter(text) {
            let whole = found.get_match();
            out.push_str(&text[end..whole.start()]);
            end = whole.end();

            let variable = found.name("name").and_then(|name| {
                self.values
                    .iter()
                    .find(|(known, _)| *known == name.as_str())
            });
            let after_dollar = found
                .name("character")
                .map_or("", |character| character.as_str());

            match variable.and_then(|(_, value)| value.as_ref()) {
                Some((value, tag)) if whole.len() == text.len() => {
                    return Ok((value.clone(), *tag));
                }
                Some((value, _)) => out.push_str(value),
                None if after_dollar == "$" => out.push('$'),
                // Keep `$x`, and a `$(NAME)` without a value, for which `after_dollar` is empty.
                None if after_dollar.is_ascii() => out.push_str(whole.as_str()),
                // kustomize would corrupt the character by treating its first byte as a whole
                // character.
                None => {
                    return Err(unsupported(
                        "`$` in front of a letter beyond ASCII where variables may stand",
                    ));
                }
            }

            if out.len() > self.budget.limits.file_bytes {
                return Err(over_limit(format!(
                    "{} bytes in one text",
                    self.budget.limits.file_bytes
                )));
            }
        }

        out.push_str(&text[end..]);
        Ok((out, Tag::Str))
    }
}

fn is_string(scalar: &Scalar) -> bool {
    matches!(scalar.tag, Tag::Str | Tag::None)
}

#[cfg(test)]
mod tests {
    use super::super::options::Limits;
    use super::*;

    #[test]
    fn expands_as_kustomize_does() {
        let limits = Limits::default();
        let budget = NodeBudget::new(&limits);
        let values = vec![
            ("A", Some(("a".to_owned(), Tag::Str))),
            ("N", Some(("8".to_owned(), Tag::Int))),
            ("M", None),
        ];
        let expander = Expander {
            values,
            budget: &budget,
        };

        for (text, expected) in [
            ("$(A)", "a"),
            ("$(A)-$(A)", "a-a"),
            ("___$(A)$", "___a$"),
            ("$$(A)_$(A)", "$(A)_a"),
            ("$$$$$$$(A)", "$$$a"),
            ("$(A$(A))", "$(A$(A))"),
            ("$(M)$(B)", "$(M)$(B)"),
            ("--$($($(--", "--$($($(--"),
            ("$?_$!$A", "$?_$!$A"),
            ("x$(N)", "x8"),
            ("$(", "$("),
        ] {
            assert_eq!(
                expander.expand_text(text),
                Ok((expected.to_owned(), Tag::Str)),
                "{text}"
            );
        }

        assert_eq!(expander.expand_text("$(N)"), Ok(("8".to_owned(), Tag::Int)));
    }
}
