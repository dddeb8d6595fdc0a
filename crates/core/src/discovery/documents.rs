//! Helpers for reading YAML documents and their fields.
//!
//! Documents are filtered by their text before they are parsed, because CRDs and operator bundles
//! are large.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::failure::Failure;
pub(super) use crate::model::json_merge::merge_values;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml;

static DOCUMENT_SEPARATOR: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?m)^---(?:\s|$)").expect("the pattern is constant"));

/// An object with the file that defines it.
#[derive(Clone, PartialEq)]
pub(super) struct FileObject {
    pub(super) file: RepoPath,
    pub(super) object: Object,
}

/// The result of parsing a YAML stream in which some documents may be invalid.
pub(super) struct ParsedDocuments {
    pub(super) values: Vec<Value>,
    /// The first parse error. Its line number refers to the whole stream.
    pub(super) error: Option<Failure>,
}

/// Returns the text of each document.
pub(super) fn split(text: &str) -> impl Iterator<Item = &str> {
    DOCUMENT_SEPARATOR.split(text)
}

/// Parses the documents whose text passes `is_wanted`. CRDs are always skipped.
pub(super) fn parse_matching(text: &str, is_wanted: impl Fn(&str) -> bool) -> ParsedDocuments {
    let mut parsed = ParsedDocuments {
        values: Vec::new(),
        error: None,
    };
    let is_crd = |document: &str| {
        document
            .lines()
            .any(|line| line.trim_end() == "kind: CustomResourceDefinition")
    };

    for document in split(text).filter(|document| is_wanted(document) && !is_crd(document)) {
        match yaml::parse_documents(document) {
            Ok(values) => values
                .into_iter()
                .for_each(|value| flatten(value, &mut parsed.values)),
            Err(failure) => {
                // Parse the whole stream to get a line number that counts from its start.
                parsed
                    .error
                    .get_or_insert_with(|| yaml::parse_documents(text).err().unwrap_or(failure));
            }
        }
    }

    parsed
}

/// Adds an object, or the items of a list.
fn flatten(value: Value, objects: &mut Vec<Value>) {
    let is_list = value
        .get("kind")
        .and_then(Value::as_str)
        .is_some_and(|kind| kind.ends_with("List"));
    match value {
        Value::Object(mut fields)
            if is_list && fields.get("items").is_some_and(Value::is_array) =>
        {
            if let Some(Value::Array(items)) = fields.remove("items") {
                for item in items {
                    flatten(item, objects);
                }
            }
        }
        value => objects.push(value),
    }
}

/// Returns whether a value is neither null nor empty.
pub(super) fn is_non_empty(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(list) => !list.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn splits_only_at_document_separators() {
        let parsed = parse_matching(
            "---\na: 1\n---\nb: |\n  ---\n  x\n--- # c\nc: '\n ----'\n--- {d: 1}\n",
            |_| true,
        );
        let expected = [
            json!({"a": 1}),
            json!({"b": "---\nx\n"}),
            json!({"c": " ----"}),
            json!({"d": 1}),
        ];

        assert_eq!(parsed.values, expected);
    }

    #[test]
    fn invalid_document_is_reported_and_the_others_are_parsed() {
        let parsed = parse_matching(
            "a: 1\n---\nb: [\n---\nkind: List\nitems: [{c: 1}, {c: 2}]\n",
            |_| true,
        );
        assert_eq!(parsed.values.len(), 3);
        assert!(parsed.error.unwrap().message.contains("line "), "a line");
    }
}
