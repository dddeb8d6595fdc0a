//! The documents of a stream that are worth parsing: CRDs and bundles of a whole operator are large, clusters and the
//! controllers' objects are not. Looks at the text of each document first.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::failure::Failure;
use crate::model::yaml;

/// What begins a document.
static BETWEEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(?m)^---(?:\s|$)").expect("the pattern is constant"));

/// The documents that could be read, and the first error of the others, with the line it has in the whole text.
pub(super) struct ParsedDocuments {
    pub(super) values: Vec<Value>,
    /// Why a document could not be read.
    pub(super) error: Option<Failure>,
}

/// Reads the documents of `text` that `is_wanted` by their text; definitions of kinds are never wanted.
pub(super) fn read(text: &str, is_wanted: impl Fn(&str) -> bool) -> ParsedDocuments {
    let mut read = ParsedDocuments { values: Vec::new(), error: None };
    let is_definition = |part: &str| part.lines().any(|line| line.trim_end() == "kind: CustomResourceDefinition");
    for part in BETWEEN.split(text).filter(|part| is_wanted(part) && !is_definition(part)) {
        match yaml::documents(part) {
            Ok(values) => values.into_iter().for_each(|value| flatten(value, &mut read.values)),
            Err(failure) => {
                read.error.get_or_insert_with(|| yaml::documents(text).err().unwrap_or(failure));
            }
        }
    }
    read
}

/// Adds an object, or the items of a list.
fn flatten(value: Value, into: &mut Vec<Value>) {
    let is_list = value.get("kind").and_then(Value::as_str).is_some_and(|kind| kind.ends_with("List"));
    match value {
        Value::Object(mut fields) if is_list && fields.get("items").is_some_and(Value::is_array) => {
            if let Some(Value::Array(items)) = fields.remove("items") {
                for item in items {
                    flatten(item, into);
                }
            }
        }
        value => into.push(value),
    }
}

/// Returns the elements of a list, or nothing for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Returns the strings in a list.
pub(super) fn strings(value: &Value) -> impl Iterator<Item = &str> {
    items(value).iter().filter_map(Value::as_str)
}

/// Merges mappings key by key. Any other value of `overlay` replaces that of `base`.
pub(super) fn merge_values(base: &mut Value, overlay: &Value) {
    match (base, overlay) {
        (Value::Object(base), Value::Object(overlay)) => {
            for (key, value) in overlay {
                merge_values(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (base, _) => base.clone_from(overlay),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn splits_on_markers_alone() {
        let read = read("---\na: 1\n---\nb: |\n  ---\n  x\n--- # c\nc: '\n ----'\n--- {d: 1}\n", |_| true);
        let want = [json!({"a": 1}), json!({"b": "---\nx\n"}), json!({"c": " ----"}), json!({"d": 1})];
        assert_eq!(read.values, want);
    }

    #[test]
    fn a_broken_document_hides_no_other_and_keeps_its_line() {
        let read = read("a: 1\n---\nb: [\n---\nkind: List\nitems: [{c: 1}, {c: 2}]\n", |_| true);
        assert_eq!(read.values.len(), 3);
        assert!(read.error.unwrap().fact.contains("line "), "a line");
    }
}
