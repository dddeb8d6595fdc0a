//! Replacements: a value from one field of one object into fields of others.
//!
//! Last of the fixed transformers. The source is read again for each write, as kustomize holds the node and not its value.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use super::budget::Budget;
use super::collection::Collection;
use super::decode::decode_lenient;
use super::error::{BuildError, Result, invalid, over_limit, unsupported};
use super::field_match::matches;
use super::field_path::{Address, at, at_mut, lookup, split};
use super::field_write::Touched;
use super::id::Id;
use super::json::{self, Writing, kind_word};
use super::node::{List, Node, Scalar};
use super::object::Object;
use super::parse;
use super::resolve::Dialect;
use super::selector::{Patterns, Selector};
use super::version::{Version, Versions};

/// The field that is meant if none is named.
const DEFAULT_PATH: &str = "metadata.name";

/// An entry of `replacements`: a replacement, or the path of a file of one or several.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Replacement {
    pub(super) path: String,
    source: Option<Source>,
    /// The value itself, in place of a source.
    source_value: Option<String>,
    targets: Option<Vec<Target>>,
}

/// Where a value comes from.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Source {
    group: String,
    version: String,
    kind: String,
    name: String,
    namespace: String,
    field_path: String,
    options: FieldOptions,
}

/// Where a value goes.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Target {
    select: Option<Selector>,
    /// Those among the selected objects that stay as they are.
    reject: Vec<Option<Selector>>,
    field_paths: Vec<String>,
    options: FieldOptions,
}

/// How a field is cut and joined.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct FieldOptions {
    /// What stands between the parts; "" for none.
    delimiter: String,
    /// Which part is meant.
    index: i64,
    /// Whether a missing field is created.
    create: bool,
    /// kustomize never looks at it.
    encoding: String,
}

/// The value of a source.
enum Held {
    /// The node at a place in an object.
    Node(usize, Address),
    /// A part of a scalar, cut out once.
    Part(Node),
}

/// Reads a file of replacements.
pub(super) fn read_file(data: &Value) -> Result<Vec<Replacement>> {
    match data {
        Value::Array(_) => decode_lenient(data, "replacements"),
        Value::Object(_) => Ok(vec![decode_lenient(data, "replacements")?]),
        other => Err(invalid(format!("a file of replacements holds {}", kind_word(other)))),
    }
}

impl Replacement {
    /// Checks an entry of a kustomization.
    pub(super) fn check(&self) -> Result<()> {
        let has_more = self.source.is_some()
            || self.source_value.is_some()
            || self.targets.as_ref().is_some_and(|targets| !targets.is_empty());
        match (self.path.is_empty(), has_more) {
            (false, true) => Err(invalid("an entry of `replacements` has both `path` and a replacement")),
            (true, _) if self.targets.as_ref().is_some_and(Vec::is_empty) => Err(incomplete()),
            _ => Ok(()),
        }
    }

    /// Copies the value to every target.
    pub(super) fn apply(&self, collection: &mut Collection, budget: &Budget<'_>, versions: &Versions) -> Result<()> {
        if self.source_value.is_some() && !versions.has(Version::V5_7, "`sourceValue` in `replacements`") {
            return Err(invalid("unknown field `sourceValue` in `replacements`"));
        }
        let targets = self.targets.as_ref().ok_or_else(incomplete)?;
        let held = match (&self.source, &self.source_value) {
            (Some(source), None) => source.value(collection)?,
            (None, Some(value)) => Held::Part(Node::Scalar(Scalar::bare(value))),
            (None, None) => return Err(incomplete()),
            (Some(_), Some(_)) => return Err(invalid("a replacement has both `source` and `sourceValue`")),
        };
        for target in targets {
            if target.reject.iter().any(Option::is_none) {
                return Err(unsupported("an empty entry of `reject`"));
            }
            let select = target.select.as_ref().ok_or_else(|| invalid("a target has no `select`"))?;
            let patterns = (select.patterns()?, target.rejected().map(Selector::patterns).collect::<Result<Vec<_>>>()?);
            for place in 0..collection.objects.len() {
                if target.takes(select, &patterns, &collection.objects[place], versions)? {
                    target.write(collection, place, &held, (budget, versions))?;
                }
            }
        }
        Ok(())
    }
}

fn incomplete() -> BuildError {
    invalid("a replacement needs a source and at least one target")
}

impl Source {
    /// Finds the value.
    fn value(&self, collection: &Collection) -> Result<Held> {
        let selector = Selector::new([&self.group, &self.version, &self.kind], &self.name, &self.namespace);
        let is_match = |place: &usize| ids(&collection.objects[*place]).iter().any(|id| selector.is_match(id));
        let found: Vec<usize> = (0..collection.objects.len()).filter(is_match).collect();
        let [place] = found.as_slice() else {
            return Err(invalid(format!("{} objects are selected as source of a replacement", found.len())));
        };
        let path = if self.field_path.is_empty() { DEFAULT_PATH } else { &self.field_path };
        let missing = || invalid(format!("the field `{path}` of the source of a replacement is missing"));
        let object = &collection.objects[*place].node;
        let address = lookup(object, &split(path))?.ok_or_else(missing)?;
        let node = at(object, &address).filter(|node| !node.is_empty()).ok_or_else(missing)?;
        let FieldOptions { delimiter, index, .. } = &self.options;
        if delimiter.is_empty() {
            return Ok(Held::Node(*place, address));
        }
        let Node::Scalar(scalar) = node else { return Err(not_a_scalar()) };
        let part = usize::try_from(*index).ok().and_then(|at| scalar.value.split(delimiter.as_str()).nth(at));
        let part = part.ok_or_else(|| invalid(format!("the source of a replacement has no part {index}")))?;
        Ok(Held::Part(Node::Scalar(Scalar { value: part.into(), ..scalar.clone() })))
    }
}

fn not_a_scalar() -> BuildError {
    invalid("a delimiter can only be used with scalars")
}

/// The identities an object has and had; here none counts as cluster-scoped.
fn ids(object: &Object) -> Vec<Id> {
    object.all_ids().into_iter().map(|id| Id { is_cluster_scoped: false, ..id }).collect()
}

impl Target {
    /// The identities that stay as they are.
    fn rejected(&self) -> impl Iterator<Item = &Selector> {
        self.reject.iter().flatten().filter(|reject| reject.has_id())
    }

    /// Whether an object is among those the value goes to; `patterns` are those of the selected and the rejected.
    fn takes(
        &self,
        select: &Selector,
        patterns: &(Patterns<'_>, Vec<Patterns<'_>>),
        object: &Object,
        versions: &Versions,
    ) -> Result<bool> {
        for reject in self.reject.iter().flatten() {
            if reject.wants_labels() && reject.by_labels()?(object) {
                return Ok(false);
            }
        }
        if !select.by_labels()?(object) {
            return Ok(false);
        }
        let ids = ids(object);
        let is_match = |selector: &Selector| ids.iter().any(|id| selector.is_match(id));
        let by_text = is_match(select) && !self.rejected().any(is_match);
        let fits = |patterns: &Patterns<'_>| ids.iter().any(|id| patterns.is_match(id));
        let by_pattern = fits(&patterns.0) && !patterns.1.iter().any(fits);
        let is_new =
            by_text != by_pattern && versions.has(Version::V5_8_1, "patterns in the targets of `replacements`");
        Ok(if is_new { by_pattern } else { by_text })
    }

    /// Writes the value to all fields of an object.
    fn write(
        &self,
        collection: &mut Collection,
        place: usize,
        held: &Held,
        (budget, versions): (&Budget<'_>, &Versions),
    ) -> Result<()> {
        let default = [DEFAULT_PATH.to_owned()];
        for path in if self.field_paths.is_empty() { &default[..] } else { &self.field_paths } {
            let new = match held.value(collection)? {
                Node::Scalar(_) => Node::Scalar(Scalar::bare("")),
                Node::Map(_) => Node::empty_map(),
                Node::List(_) => Node::List(List::default()),
            };
            let new = Some(new).filter(|_| self.options.create);
            if let Some(inner) = Inner::find(&collection.objects[place].node, &split(path), budget)?
                && versions.has(Version::V5_8_1, "a replacement inside JSON or YAML that is a text")
            {
                let value = held.value(collection)?.clone();
                let text = inner.replaced(&value, new, &self.options, versions)?;
                overwrite(&mut collection.objects[place], &inner.address, &text);
                continue;
            }
            let addresses = matches(&mut collection.objects[place].node, &split(path), new)?;
            if addresses.is_empty() {
                return Err(invalid(format!("the target of a replacement has no field `{path}`")));
            }
            for address in addresses {
                let value = held.value(collection)?.clone();
                budget.take(value.size())?;
                if value.text().len() > budget.limits.file_bytes {
                    return Err(over_limit(format!("{} bytes in one text", budget.limits.file_bytes)));
                }
                self.set(collection, (place, &address), value, held)?;
            }
        }
        Ok(())
    }

    /// Writes the value to one field.
    fn set(
        &self,
        collection: &mut Collection,
        (place, address): (usize, &Address),
        mut value: Node,
        held: &Held,
    ) -> Result<()> {
        let object = &collection.objects[place];
        let target = at(&object.node, address).ok_or_else(|| invalid("a field path leads to nothing"))?;
        if !self.options.delimiter.is_empty() {
            let Node::Scalar(old) = target else { return Err(not_a_scalar()) };
            let text = if value.is_null() { "" } else { value.text() };
            let joined = self.options.joined(&old.value, text);
            let Node::Scalar(new) = &mut value else {
                return Err(unsupported("a delimiter for what is no scalar"));
            };
            new.value = joined.into();
        }
        if matches!(target, Node::Scalar(_)) {
            overwrite(&mut collection.objects[place], address, value.text());
            return Ok(());
        }
        if matches!(held, Held::Node(source, inner) if *source == place && inner.len() > address.len() && inner.starts_with(address))
        {
            // kustomize would go on with the old node, which is nowhere then.
            return Err(unsupported("a replacement of a list or map that holds its source"));
        }
        value.each_scalar(&mut |scalar| scalar.share = 0);
        if let Some(target) = at_mut(&mut collection.objects[place].node, address) {
            *target = value;
        }
        Ok(())
    }
}

/// Writes the text of a scalar, whatever it is taken for, and of every scalar that is the same node.
fn overwrite(object: &mut Object, address: &Address, text: &str) {
    let mut touched = Touched::default();
    if let Some(Node::Scalar(target)) = at_mut(&mut object.node, address) {
        target.value = text.into();
        touched.note(target);
    }
    touched.settle(&mut object.node);
}

/// JSON or YAML that is the text of a field, and the part of a path that leads on into it.
struct Inner {
    address: Address,
    text: Arc<str>,
    data: Node,
    path: Vec<String>,
}

impl Inner {
    /// Finds the first text on the way of a path that holds a map or a list.
    fn find(object: &Node, path: &[String], budget: &Budget<'_>) -> Result<Option<Self>> {
        for end in 1..path.len() {
            let Ok(Some(address)) = lookup(object, &path[..end]) else { continue };
            let Some(Node::Scalar(scalar)) = at(object, &address) else { continue };
            let data = match parse::document(&scalar.value, Dialect::V3, false, budget) {
                Ok(Some(data @ (Node::Map(_) | Node::List(_)))) => data,
                Err(error @ BuildError::Limit { .. }) => return Err(error),
                _ => return Ok(None),
            };
            return Ok(Some(Self { address, text: Arc::clone(&scalar.value), data, path: path[end..].to_vec() }));
        }
        Ok(None)
    }

    /// Returns the text with the value in it. Only JSON is supported: YAML would lose its formatting.
    fn replaced(&self, value: &Node, new: Option<Node>, options: &FieldOptions, versions: &Versions) -> Result<String> {
        if !self.text.trim_start().starts_with(['{', '[']) {
            return Err(unsupported("a replacement inside YAML that is a text"));
        }
        let mut data = self.data.clone();
        let addresses = matches(&mut data, &self.path, new)?;
        if addresses.is_empty() {
            return Err(invalid(format!("the JSON in the target of a replacement has no `{}`", self.path.join("."))));
        }
        let has_part = !options.delimiter.is_empty() && versions.has(Version::V5_8_3, "a delimiter inside a text");
        for address in addresses {
            match (at_mut(&mut data, &address), value) {
                (Some(Node::Scalar(target)), Node::Scalar(value)) if has_part => {
                    target.value = options.joined(&target.value, &value.value).into();
                }
                (Some(Node::Scalar(target)), value) => target.value = value.text().into(),
                (Some(target), value) if !has_part => *target = value.clone(),
                _ => return Err(not_a_scalar()),
            }
        }
        let data = json::of_node(&data, Writing::Flow).map_err(|_| unsupported("another type inside JSON"))?;
        let is_indented = self.text.contains('\n') && self.text.contains("  ");
        let text = if is_indented { format!("{data:#}") } else { data.to_string() };
        Ok(json::escaped(&text))
    }
}

impl FieldOptions {
    /// Joins a part into a text, as the options say.
    fn joined(&self, old: &str, part: &str) -> String {
        let mut parts: Vec<&str> = old.split(self.delimiter.as_str()).collect();
        match usize::try_from(self.index) {
            Err(_) => parts.insert(0, part),
            Ok(at) if at >= parts.len() => parts.push(part),
            Ok(at) => parts[at] = part,
        }
        parts.join(&self.delimiter)
    }
}

impl Held {
    /// The value as it is now.
    fn value<'a>(&'a self, collection: &'a Collection) -> Result<&'a Node> {
        match self {
            Self::Part(node) => Ok(node),
            Self::Node(place, address) => at(&collection.objects[*place].node, address)
                .ok_or_else(|| invalid("the source of a replacement is no longer there")),
        }
    }
}
