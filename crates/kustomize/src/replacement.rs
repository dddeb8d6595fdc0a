//! The transformer for `replacements`, which copies a field of one object into fields of other
//! objects.
//!
//! The source is read again for each write, because kustomize holds a pointer to it and an earlier
//! write may change it.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use super::budget::NodeBudget;
use super::collection::ObjectCollection;
use super::decode::decode_field_lenient;
use super::error::{BuildError, Result, invalid, over_limit, unsupported};
use super::field_match::find_matches;
use super::field_path::{NodeAddress, lookup, node_at, node_at_mut, split};
use super::field_write::SharedWrites;
use super::id::Id;
use super::json::{self, RoundTrip, type_name};
use super::node::{List, Node, Scalar};
use super::object::Object;
use super::parse::{self, DuplicateKeys};
use super::resolve::Dialect;
use super::selector::{ObjectSelector, SelectorPatterns};
use super::version::{Version, VersionTracker};

const DEFAULT_PATH: &str = "metadata.name";

/// An entry of `replacements`: a replacement, or the path of a file of one or several.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Replacement {
    pub(super) path: String,
    source: Option<ReplacementSource>,
    /// A literal value to use instead of `source`.
    source_value: Option<String>,
    targets: Option<Vec<ReplacementTarget>>,
}

/// Where a value comes from.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ReplacementSource {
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
struct ReplacementTarget {
    select: Option<ObjectSelector>,
    /// Excludes some of the selected objects.
    reject: Vec<Option<ObjectSelector>>,
    field_paths: Vec<String>,
    options: FieldOptions,
}

/// The `options` of a source or a target.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct FieldOptions {
    /// Splits the value into parts. If empty, the whole value is used.
    delimiter: String,
    /// The part to read or replace.
    index: i64,
    /// Whether a missing field is created.
    create: bool,
    /// Accepted but unused, as in kustomize.
    encoding: String,
}

/// The value of a source.
enum SourceValue {
    /// The index of an object in the collection, and the address of a node in it.
    Node(usize, NodeAddress),
    /// A `sourceValue`, or a delimited part of the source field.
    Fixed(Node),
}

/// Reads a file of replacements.
pub(super) fn read_file(data: &Value) -> Result<Vec<Replacement>> {
    match data {
        Value::Array(_) => decode_field_lenient(data, "replacements"),
        Value::Object(_) => Ok(vec![decode_field_lenient(data, "replacements")?]),
        other => Err(invalid(format!(
            "a file of replacements holds {}",
            type_name(other)
        ))),
    }
}

impl Replacement {
    /// Checks an entry of a kustomization.
    pub(super) fn check(&self) -> Result<()> {
        let has_inline_fields = self.source.is_some()
            || self.source_value.is_some()
            || self
                .targets
                .as_ref()
                .is_some_and(|targets| !targets.is_empty());

        let has_path = !self.path.is_empty();
        if has_path && has_inline_fields {
            return Err(invalid(
                "an entry of `replacements` has both `path` and a replacement",
            ));
        }
        if !has_path && self.targets.as_ref().is_some_and(Vec::is_empty) {
            return Err(incomplete_error());
        }
        Ok(())
    }

    /// Copies the value to every target.
    pub(super) fn apply(
        &self,
        collection: &mut ObjectCollection,
        budget: &NodeBudget<'_>,
        versions: &VersionTracker,
    ) -> Result<()> {
        if self.source_value.is_some()
            && !versions
                .record_use("`sourceValue` in `replacements`")
                .is_at_least(Version::V5_7)
        {
            return Err(invalid("unknown field `sourceValue` in `replacements`"));
        }

        let targets = self.targets.as_ref().ok_or_else(incomplete_error)?;
        let source_value = match (&self.source, &self.source_value) {
            (Some(source), None) => source.value(collection)?,
            (None, Some(value)) => SourceValue::Fixed(Node::Scalar(Scalar::untagged(value))),
            (None, None) => return Err(incomplete_error()),
            (Some(_), Some(_)) => {
                return Err(invalid("a replacement has both `source` and `sourceValue`"));
            }
        };

        for target in targets {
            if target.reject.iter().any(Option::is_none) {
                return Err(unsupported("an empty entry of `reject`"));
            }

            let select = target
                .select
                .as_ref()
                .ok_or_else(|| invalid("a target has no `select`"))?;
            let select_patterns = select.patterns()?;
            let reject_patterns = target
                .rejects_by_id()
                .map(ObjectSelector::patterns)
                .collect::<Result<Vec<_>>>()?;

            for object_index in 0..collection.objects().len() {
                let object = &collection.objects()[object_index];
                if target.selects(select, &select_patterns, &reject_patterns, object, versions)? {
                    target.write(collection, object_index, &source_value, budget, versions)?;
                }
            }
        }

        Ok(())
    }
}

fn incomplete_error() -> BuildError {
    invalid("a replacement needs a source and at least one target")
}

impl ReplacementSource {
    /// Finds the source field. Exactly one object must match.
    fn value(&self, collection: &ObjectCollection) -> Result<SourceValue> {
        let selector = ObjectSelector::new(
            [&self.group, &self.version, &self.kind],
            &self.name,
            &self.namespace,
        );
        let is_match = |object_index: &usize| {
            namespaced_ids(&collection.objects()[*object_index])
                .iter()
                .any(|id| selector.is_match(id))
        };
        let source_indices: Vec<usize> = (0..collection.objects().len()).filter(is_match).collect();

        let [object_index] = source_indices.as_slice() else {
            return Err(invalid(format!(
                "{} objects are selected as source of a replacement",
                source_indices.len()
            )));
        };

        let path = if self.field_path.is_empty() {
            DEFAULT_PATH
        } else {
            &self.field_path
        };
        let missing = || {
            invalid(format!(
                "the field `{path}` of the source of a replacement is missing"
            ))
        };
        let object = &collection.objects()[*object_index].node;
        let address = lookup(object, &split(path))?.ok_or_else(missing)?;
        let node = node_at(object, &address)
            .filter(|node| !node.is_empty())
            .ok_or_else(missing)?;
        let FieldOptions {
            delimiter, index, ..
        } = &self.options;
        if delimiter.is_empty() {
            return Ok(SourceValue::Node(*object_index, address));
        }
        let Node::Scalar(scalar) = node else {
            return Err(not_a_scalar());
        };

        let part = usize::try_from(*index)
            .ok()
            .and_then(|position| scalar.value.split(delimiter.as_str()).nth(position));
        let part = part
            .ok_or_else(|| invalid(format!("the source of a replacement has no part {index}")))?;
        Ok(SourceValue::Fixed(Node::Scalar(Scalar {
            value: part.into(),
            ..scalar.clone()
        })))
    }
}

fn not_a_scalar() -> BuildError {
    invalid("a delimiter can only be used with scalars")
}

/// Returns the previous and current ids of an object. Replacements treat all of them as namespaced.
fn namespaced_ids(object: &Object) -> Vec<Id> {
    object
        .all_ids()
        .into_iter()
        .map(|id| Id {
            is_cluster_scoped: false,
            ..id
        })
        .collect()
}

impl ReplacementTarget {
    /// Returns the entries of `reject` that select by id.
    fn rejects_by_id(&self) -> impl Iterator<Item = &ObjectSelector> {
        self.reject
            .iter()
            .flatten()
            .filter(|reject| reject.has_id())
    }

    /// Whether an object is selected and not rejected. Newer versions compare ids as patterns,
    /// older ones literally.
    fn selects(
        &self,
        select: &ObjectSelector,
        select_patterns: &SelectorPatterns<'_>,
        reject_patterns: &[SelectorPatterns<'_>],
        object: &Object,
        versions: &VersionTracker,
    ) -> Result<bool> {
        for reject in self.reject.iter().flatten() {
            if reject.has_label_selectors() && reject.label_matcher()?(object) {
                return Ok(false);
            }
        }

        if !select.label_matcher()?(object) {
            return Ok(false);
        }

        let ids = namespaced_ids(object);
        let matches_literally =
            |selector: &ObjectSelector| ids.iter().any(|id| selector.is_match(id));
        let matches_patterns =
            |patterns: &SelectorPatterns<'_>| ids.iter().any(|id| patterns.is_match(id));
        let is_selected_literally =
            matches_literally(select) && !self.rejects_by_id().any(matches_literally);
        let is_selected_by_pattern =
            matches_patterns(select_patterns) && !reject_patterns.iter().any(matches_patterns);
        if is_selected_literally == is_selected_by_pattern {
            return Ok(is_selected_literally);
        }

        let version = versions.record_use("patterns in the targets of `replacements`");
        Ok(if version.is_at_least(Version::V5_8_1) {
            is_selected_by_pattern
        } else {
            is_selected_literally
        })
    }

    /// Writes the value to each of `field_paths` in one object.
    fn write(
        &self,
        collection: &mut ObjectCollection,
        object_index: usize,
        source_value: &SourceValue,
        budget: &NodeBudget<'_>,
        versions: &VersionTracker,
    ) -> Result<()> {
        let default = [DEFAULT_PATH.to_owned()];
        let paths = if self.field_paths.is_empty() {
            &default[..]
        } else {
            &self.field_paths
        };
        for path in paths {
            // With `create`, a missing field starts as an empty node of the same type as the
            // source.
            let empty_node = match source_value.value(collection)? {
                Node::Scalar(_) => Node::Scalar(Scalar::untagged("")),
                Node::Map(_) => Node::empty_map(),
                Node::List(_) => Node::List(List::default()),
            };
            let default_value = self.options.create.then_some(empty_node);

            // In newer versions, the path can continue inside a string that holds a document.
            let target_node = &collection.objects()[object_index].node;
            let embedded = EmbeddedDocument::find(target_node, &split(path), budget)?;
            if let Some(embedded) = embedded
                && versions
                    .record_use("a replacement inside JSON or YAML that is a text")
                    .is_at_least(Version::V5_8_1)
            {
                let value = source_value.value(collection)?.clone();
                let text =
                    embedded.replace_value(&value, default_value, &self.options, versions)?;
                overwrite(
                    &mut collection.objects_mut()[object_index],
                    &embedded.address,
                    &text,
                );
                continue;
            }

            let addresses = find_matches(
                &mut collection.objects_mut()[object_index].node,
                &split(path),
                default_value,
            )?;
            if addresses.is_empty() {
                return Err(invalid(format!(
                    "the target of a replacement has no field `{path}`"
                )));
            }

            for address in addresses {
                let value = source_value.value(collection)?.clone();
                budget.take(value.size())?;
                if value.text().len() > budget.limits.file_bytes {
                    return Err(over_limit(format!(
                        "{} bytes in one text",
                        budget.limits.file_bytes
                    )));
                }
                self.write_field(collection, object_index, &address, value, source_value)?;
            }
        }

        Ok(())
    }

    fn write_field(
        &self,
        collection: &mut ObjectCollection,
        object_index: usize,
        address: &NodeAddress,
        mut value: Node,
        source_value: &SourceValue,
    ) -> Result<()> {
        let object = &collection.objects()[object_index];
        let target = node_at(&object.node, address)
            .ok_or_else(|| invalid("a field path leads to nothing"))?;
        if !self.options.delimiter.is_empty() {
            let Node::Scalar(old) = target else {
                return Err(not_a_scalar());
            };
            let text = if value.is_null() { "" } else { value.text() };
            let joined = self.options.replace_part(&old.value, text);
            let Node::Scalar(new) = &mut value else {
                return Err(unsupported("a delimiter for what is no scalar"));
            };
            new.value = joined.into();
        }

        if matches!(target, Node::Scalar(_)) {
            overwrite(
                &mut collection.objects_mut()[object_index],
                address,
                value.text(),
            );
            return Ok(());
        }

        if let SourceValue::Node(source_index, source_address) = source_value
            && *source_index == object_index
            && source_address.len() > address.len()
            && source_address.starts_with(address)
        {
            // kustomize would keep reading the old source node, which is no longer part of the
            // object.
            return Err(unsupported(
                "a replacement of a list or map that holds its source",
            ));
        }

        // Unlink the copied scalars from their originals, so that a later write changes only one of
        // them.
        value.each_scalar(&mut |scalar| scalar.shared_id = 0);
        if let Some(target) = node_at_mut(&mut collection.objects_mut()[object_index].node, address)
        {
            *target = value;
        }

        Ok(())
    }
}

/// Sets the text of a scalar and keeps its YAML tag. kustomize can have one node in several fields,
/// such as a common label. All scalars with the same `shared_id` therefore change too.
fn overwrite(object: &mut Object, address: &NodeAddress, text: &str) {
    let mut shared_writes = SharedWrites::default();
    if let Some(Node::Scalar(target)) = node_at_mut(&mut object.node, address) {
        target.value = text.into();
        shared_writes.record(target);
    }
    shared_writes.propagate(&mut object.node);
}

/// A string field that contains JSON or YAML, and the rest of a field path that continues inside
/// it.
struct EmbeddedDocument {
    address: NodeAddress,
    text: Arc<str>,
    data: Node,
    path: Vec<String>,
}

impl EmbeddedDocument {
    /// Returns the document in the first scalar along `path`, if it parses as a map or a list.
    fn find(object: &Node, path: &[String], budget: &NodeBudget<'_>) -> Result<Option<Self>> {
        for end in 1..path.len() {
            let Ok(Some(address)) = lookup(object, &path[..end]) else {
                continue;
            };
            let Some(Node::Scalar(scalar)) = node_at(object, &address) else {
                continue;
            };

            let data =
                match parse::document(&scalar.value, Dialect::V3, DuplicateKeys::Allow, budget) {
                    Ok(Some(data @ (Node::Map(_) | Node::List(_)))) => data,
                    Err(error @ BuildError::Limit { .. }) => return Err(error),
                    _ => return Ok(None),
                };
            return Ok(Some(Self {
                address,
                text: Arc::clone(&scalar.value),
                data,
                path: path[end..].to_vec(),
            }));
        }

        Ok(None)
    }

    /// Returns the document's text with `value` written to it. Only JSON is supported, because YAML
    /// would be reformatted.
    fn replace_value(
        &self,
        value: &Node,
        default_value: Option<Node>,
        options: &FieldOptions,
        versions: &VersionTracker,
    ) -> Result<String> {
        if !self.text.trim_start().starts_with(['{', '[']) {
            return Err(unsupported("a replacement inside YAML that is a text"));
        }

        let mut data = self.data.clone();
        let addresses = find_matches(&mut data, &self.path, default_value)?;
        if addresses.is_empty() {
            return Err(invalid(format!(
                "the JSON in the target of a replacement has no `{}`",
                self.path.join(".")
            )));
        }

        // Older versions ignore the delimiter inside a document.
        let uses_delimiter = !options.delimiter.is_empty()
            && versions
                .record_use("a delimiter inside a text")
                .is_at_least(Version::V5_8_3);
        for address in addresses {
            match (node_at_mut(&mut data, &address), value) {
                (Some(Node::Scalar(target)), Node::Scalar(value)) if uses_delimiter => {
                    target.value = options.replace_part(&target.value, &value.value).into();
                }
                (Some(Node::Scalar(target)), value) => target.value = value.text().into(),
                (Some(target), value) if !uses_delimiter => *target = value.clone(),
                _ => return Err(not_a_scalar()),
            }
        }

        let data = json::from_node(&data, RoundTrip::Flow)
            .map_err(|_| unsupported("another type inside JSON"))?;
        // Pretty-print the JSON if the original looks pretty-printed.
        let is_indented = self.text.contains('\n') && self.text.contains("  ");
        let text = if is_indented {
            format!("{data:#}")
        } else {
            data.to_string()
        };

        Ok(json::escape_like_go(&text))
    }
}

impl FieldOptions {
    /// Replaces the part at `index` of `old`. A negative index prepends, and an index past the end
    /// appends.
    fn replace_part(&self, old: &str, part: &str) -> String {
        let mut parts: Vec<&str> = old.split(self.delimiter.as_str()).collect();
        match usize::try_from(self.index) {
            Err(_) => parts.insert(0, part),
            Ok(index) if index >= parts.len() => parts.push(part),
            Ok(index) => parts[index] = part,
        }
        parts.join(&self.delimiter)
    }
}

impl SourceValue {
    /// Returns the current value.
    fn value<'a>(&'a self, collection: &'a ObjectCollection) -> Result<&'a Node> {
        match self {
            Self::Fixed(node) => Ok(node),
            Self::Node(object_index, address) => {
                node_at(&collection.objects()[*object_index].node, address)
                    .ok_or_else(|| invalid("the source of a replacement is no longer there"))
            }
        }
    }
}
