//! Variables (`vars`): `$(NAME)` in some fields stands for the value of a field of an object.
//!
//! Gathered by `accumulate`, resolved once, at the root, after name references. Which fields are looked at is configuration.

use std::sync::LazyLock;

use regex::Regex;
use serde::Deserialize;

use super::budget::{Budget, weight};
use super::collection::Collection;
use super::error::{Result, invalid, over_limit, unsupported};
use super::field_path::{at, lookup, split};
use super::field_spec::{Create, FieldSpec, descend};
use super::field_write::Touched;
use super::id::{Gvk, Id};
use super::node::{Node, Scalar, Style, Tag};
use super::object::Object;

/// An entry of `vars`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Variable {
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
        let mut gvk = Gvk::new(&self.api_version, &self.kind);
        if !self.api_version.contains('/') {
            gvk.group = self.group.as_str().into();
        }
        if self.api_version.is_empty() {
            gvk.version = self.version.as_str().into();
        }
        let name = self.name.as_str().into();
        let namespace = self.namespace.as_str().into();
        Id { gvk, name, namespace, is_cluster_scoped: false }
    }
}

/// Adds variables to those that are known; a name that is known is an error.
pub(super) fn merge(known: &mut Vec<Variable>, incoming: &[Variable]) -> Result<()> {
    for variable in incoming {
        if known.iter().any(|other| other.name == variable.name) {
            return Err(invalid(format!("the variable `{}` is there twice", variable.name)));
        }
        known.push(variable.clone());
    }
    Ok(())
}

/// Notes in the objects which variables refer to them.
pub(super) fn refer(collection: &mut Collection, variables: &[Variable]) -> Result<()> {
    for variable in variables {
        let id = variable.objref.id();
        let found = collection.matching_any_id(|other| {
            let is_near = id.namespace.is_empty() || id.effective_namespace() == other.effective_namespace();
            is_near && id.name == other.name && id.gvk == other.gvk
        });
        match found.as_slice() {
            [] => {}
            [at] => collection.objects[*at].variables.push(variable.name.clone()),
            _ => return Err(invalid(format!("the variable `{}` may mean several objects", variable.name))),
        }
    }
    Ok(())
}

/// Writes the values of all variables into the fields of the specs.
pub(super) fn resolve(
    collection: &mut Collection,
    variables: &[Variable],
    specs: &[FieldSpec],
    budget: &Budget<'_>,
) -> Result<()> {
    let mut values = Vec::new();
    for variable in variables {
        values.push((variable.name.as_str(), variable.value(collection)?));
    }
    if values.is_empty() {
        return Ok(());
    }
    let expander = Expander { values, budget };
    collection.objects.iter_mut().try_for_each(|object| expander.object(object, specs))
}

/// What takes the place of `$(NAME)`; lists and maps stand for nothing.
type Held = Option<(String, Tag)>;

impl Variable {
    /// The value, from the first object the variable refers to.
    fn value(&self, collection: &Collection) -> Result<Held> {
        let missing = |what| invalid(format!("the variable `{}` names {what} that is not there", self.name));
        let object = collection.objects.iter().find(|object| object.variables.contains(&self.name));
        let object = object.ok_or_else(|| missing("an object"))?;
        let path = Some(self.fieldref.field_path.as_str()).filter(|path| !path.is_empty()).unwrap_or("metadata.name");
        let address = lookup(&object.node, &indexed(split(path)))?;
        let node = address.and_then(|address| at(&object.node, &address)).ok_or_else(|| missing("a field"))?;
        let Node::Scalar(scalar) = node else { return Ok(None) };
        let odd = || unsupported(format!("the variable `{}` for a number that is not plain", self.name));
        Ok(Some(match scalar.tag {
            Tag::Int => (scalar.value.parse::<i64>().map_err(|_| odd())?.to_string(), Tag::Int),
            Tag::Float => return Err(odd()),
            Tag::Bool => (scalar.value.to_ascii_lowercase(), Tag::Bool),
            _ => (scalar.value.to_string(), Tag::Str),
        }))
    }
}

/// Splits `name[0]` into field and index.
fn indexed(parts: Vec<String>) -> Vec<String> {
    let mut out = Vec::with_capacity(parts.len());
    for part in parts {
        let cut = part.strip_suffix(']').and_then(|rest| rest.rsplit_once('['));
        match cut.filter(|(_, at)| !at.is_empty() && at.bytes().all(|byte| byte.is_ascii_digit())) {
            Some((name, at)) => {
                out.extend(Some(name.to_owned()).filter(|name| !name.is_empty()));
                out.push(at.to_owned());
            }
            None => out.push(part),
        }
    }
    out
}

/// Writes values into fields.
struct Expander<'a> {
    /// Values by name.
    values: Vec<(&'a str, Held)>,
    /// The bounds of the build.
    budget: &'a Budget<'a>,
}

impl Expander<'_> {
    /// Expands the fields of an object.
    fn object(&self, object: &mut Object, specs: &[FieldSpec]) -> Result<()> {
        let gvk = object.gvk();
        for spec in specs.iter().filter(|spec| spec.is_for(&gvk)) {
            let mut touched = Touched::default();
            descend(&mut object.node, &spec.path, Create::Nothing, &mut |node| self.field(node, &mut touched))?;
            touched.settle(&mut object.node);
        }
        Ok(())
    }

    /// Expands one field: a text, or the texts of a list or map.
    fn field(&self, node: &mut Node, touched: &mut Touched) -> Result<()> {
        match node {
            Node::Scalar(scalar) if is_text(scalar) => self.scalar(scalar, touched),
            Node::Scalar(_) => Ok(()),
            Node::Map(map) => map.entries.iter_mut().try_for_each(|(key, value)| match value {
                _ if !is_text(key) => Err(invalid(format!("the map key `{}` is not a string", key.value))),
                Node::Scalar(scalar) if is_text(scalar) => self.scalar(scalar, touched),
                _ => Ok(()),
            }),
            Node::List(list) => list.items.iter_mut().try_for_each(|item| match item {
                Node::Scalar(scalar) if is_text(scalar) => self.scalar(scalar, touched),
                _ => Err(invalid("a list in which variables may stand holds more than strings")),
            }),
        }
    }

    /// Expands one text; its style is lost on the way, also where it names no variable.
    fn scalar(&self, scalar: &mut Scalar, touched: &mut Touched) -> Result<()> {
        let (text, tag) = self.expanded(&scalar.value)?;
        self.budget.take(weight(&text))?;
        (scalar.value, scalar.tag, scalar.style) = (text.into(), tag, Style::Plain);
        touched.note(scalar);
        Ok(())
    }

    /// Returns a text with values in place of names, and what it is then.
    fn expanded(&self, text: &str) -> Result<(String, Tag)> {
        static REFERENCE: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r"(?s)\$(?:\(([^)]*)\)|(.))").expect("the pattern is constant"));
        let mut out = String::new();
        let mut end = 0;
        for found in REFERENCE.captures_iter(text) {
            let whole = found.get_match();
            out.push_str(&text[end..whole.start()]);
            end = whole.end();
            let held = |name: &str| self.values.iter().find(|(known, _)| *known == name)?.1.as_ref();
            match (found.get(1).map(|name| held(name.as_str())), found.get(2).map_or("", |letter| letter.as_str())) {
                (Some(Some((value, tag))), _) if whole.len() == text.len() => return Ok((value.clone(), *tag)),
                (Some(Some((value, _))), _) => out.push_str(value),
                (None, "$") => out.push('$'),
                (_, letter) if letter.is_ascii() => out.push_str(whole.as_str()),
                // kustomize takes the first byte of the letter for a letter.
                _ => {
                    return Err(unsupported("`$` in front of a letter beyond ASCII where variables may stand"));
                }
            }
            if out.len() > self.budget.limits.file_bytes {
                return Err(over_limit(format!("{} bytes in one text", self.budget.limits.file_bytes)));
            }
        }
        out.push_str(&text[end..]);
        Ok((out, Tag::Str))
    }
}

/// Whether a scalar counts as text.
fn is_text(scalar: &Scalar) -> bool {
    matches!(scalar.tag, Tag::Str | Tag::None)
}

#[cfg(test)]
mod tests {
    use super::super::options::Limits;
    use super::*;

    #[test]
    fn expands_as_kustomize_does() {
        let limits = Limits::default();
        let budget = Budget::new(&limits);
        let values =
            vec![("A", Some(("a".to_owned(), Tag::Str))), ("N", Some(("8".to_owned(), Tag::Int))), ("M", None)];
        let expander = Expander { values, budget: &budget };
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
            assert_eq!(expander.expanded(text), Ok((expected.to_owned(), Tag::Str)), "{text}");
        }
        assert_eq!(expander.expanded("$(N)"), Ok(("8".to_owned(), Tag::Int)));
    }
}
