//! Parses YAML into JSON values, with limits on size, alias expansion and nesting for untrusted
//! input.
//!
//! `serde_yaml` must not write files for Git: its serializer omits quotes around strings that other
//! parsers would read as numbers or booleans.

mod helm;
mod limits;

use std::sync::LazyLock;

use regex::Regex;
use serde::Deserialize as _;
use serde::de::{DeserializeOwned, DeserializeSeed as _};
use serde_json::Value;

use crate::failure::{Failure, refused};

/// The size limit for a stream of manifests. The parsed values take about a hundred times as much
/// memory.
const MAX_MANIFEST_BYTES: usize = 4 << 20;
/// The size limit for leeward's own files, such as `leeward.yaml`.
pub const MAX_CONFIG_BYTES: usize = 1 << 20;
/// The most keys, values and collections in one document. Dense text has several times as many as
/// any manifest of the same size, and each takes time and memory.
const MAX_NODES: usize = 500_000;
/// The same limit for Helm values, which are copied for each merge.
const MAX_VALUES_NODES: usize = 100_000;
/// The limit for aliases whose expansion could only be estimated. It is generous, because the
/// estimate is the worst case.
const MAX_ESTIMATED_EXPANSION: usize = 16 * limits::MAX_ALIAS_EXPANSION;

/// Parses the non-empty documents of a stream. Fails on invalid YAML, duplicate keys and input over
/// the limits.
pub fn parse_documents(text: &str) -> Result<Vec<Value>, Failure> {
    let text = strip_bom(text);
    check_limits(text, MAX_MANIFEST_BYTES, MAX_NODES)?;
    let mut values = Vec::new();
    for document in serde_yaml::Deserializer::from_str(text) {
        let mut value = serde_yaml::Value::deserialize(document)
            .map_err(|error| syntax_failure(text, &error))?;
        value
            .apply_merge()
            .map_err(|error| syntax_failure(text, &error))?;
        if !value.is_null() {
            values.push(serde_json::to_value(value).map_err(|error| refused(error.to_string()))?);
        }
    }

    Ok(values)
}

/// Like [`parse_documents`], with Helm's rules: the last of two equal keys counts, and `yes` and
/// `off` are booleans.
pub fn parse_helm_values(text: &str) -> Result<Vec<Value>, Failure> {
    let text = strip_bom(text);
    check_limits(text, MAX_MANIFEST_BYTES, MAX_VALUES_NODES)?;

    let mut values = Vec::new();
    for document in serde_yaml::Deserializer::from_str(text) {
        let value = helm::ValueReader::new(text)
            .deserialize(document)
            .map_err(|error| syntax_failure(text, &error))?;
        if !value.is_null() {
            values.push(value);
        }
    }

    Ok(values)
}

/// Parses the output of `kubectl get -o yaml`. If it is too large to parse at once, its list items
/// are parsed separately, and the limits apply to each item.
pub fn parse_kubectl_output(text: &str) -> Result<Vec<Value>, Failure> {
    static BOUNDARIES: LazyLock<[Regex; 4]> = LazyLock::new(|| {
        let document_start = r"(?m)^---(?:\s|$)";
        let list_start = r"(?m)^items:\s*$";
        let item_start = r"(?m)^- ";

        // The next top-level key.
        let list_end = r"(?m)^[^\s-]";
        let patterns = [document_start, list_start, item_start, list_end];
        patterns.map(|pattern| Regex::new(pattern).expect("the patterns are constant"))
    });

    if text.len() <= MAX_MANIFEST_BYTES {
        return parse_documents(text);
    }

    let [document_start, list_start, item_start, list_end] = &*BOUNDARIES;
    let mut values = Vec::new();
    for document in document_start.split(strip_bom(text)) {
        let Some(start) = list_start.find(document).map(|found| found.end()) else {
            values.extend(parse_documents(document)?);
            continue;
        };

        let rest = &document[start..];
        let items_end = list_end
            .find(rest)
            .map_or(rest.len(), |found| found.start());
        for object in item_start.split(&rest[..items_end]) {
            // Spaces replace the dash, to keep the first line aligned with the rest.
            values.extend(parse_documents(&format!("  {}", object.trim_start()))?);
        }
    }

    Ok(values)
}

/// Returns whether two files differ in formatting and comments at most.
pub fn has_same_values(left: &[u8], right: &[u8]) -> bool {
    let parse = |bytes| parse_documents(std::str::from_utf8(bytes).ok()?).ok();
    left == right || parse(left).is_some_and(|left| Some(left) == parse(right))
}

/// Returns how many spaces a line begins with.
pub(crate) fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

/// Deserializes the only document that is not empty, and rejects duplicate keys. Errors name the
/// line and the field.
pub(crate) fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Failure> {
    let text = strip_bom(text);
    check_limits(text, MAX_CONFIG_BYTES, MAX_NODES)?;
    let to_failure = |error| syntax_failure(text, &error);

    // Parsing into a plain value detects duplicate keys, which a typed map would silently
    // overwrite.
    let mut value = serde_yaml::Value::Null;
    let mut position = 0;
    for (index, document) in serde_yaml::Deserializer::from_str(text).enumerate() {
        let content = serde_yaml::Value::deserialize(document).map_err(to_failure)?;
        if content.is_null() {
            continue;
        }
        if !value.is_null() {
            return Err(refused("more than one document is not supported")
                .hint("remove the `---` between them"));
        }
        value = content;
        position = index;
    }

    // Deserialize from the text unless it has merge keys, because errors from a value have no line
    // numbers.
    if !text.contains("<<")
        && let Some(document) = serde_yaml::Deserializer::from_str(text).nth(position)
    {
        return T::deserialize(document).map_err(to_failure);
    }

    value.apply_merge().map_err(to_failure)?;
    serde_yaml::from_value(value).map_err(to_failure)
}

/// Converts a parser error, and points out an invisible character near it that may be the cause.
fn syntax_failure(text: &str, error: &serde_yaml::Error) -> Failure {
    let invisible_character = |line: &str| match line.trim_start_matches(' ') {
        _ if line.contains('\u{a0}') => Some("a no-break space"),
        text if text.starts_with('\t') && !text.trim().is_empty() => Some("a tab before its text"),
        _ => None,
    };
    let error_line = error.location().map_or(0, |location| location.line());
    for (number, line) in (1..).zip(text.lines()) {
        let is_near_error = error_line.abs_diff(number) <= 1;
        if is_near_error && let Some(character) = invisible_character(line) {
            return refused(format!(
                "{error}; line {number} has {character}, which YAML does not take for a space"
            ));
        }
    }

    refused(error.to_string())
}

/// YAML allows a byte order mark, but `serde_yaml` would read it as a document. A text that was
/// never a file can have one, such as the Helm values in a generated ConfigMap.
fn strip_bom(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

/// Checks the limits on alias expansion and nesting, but not the syntax.
pub fn check_aliases(text: &str) -> Result<(), Failure> {
    limits::check(text).map(drop)
}

/// Rejects input that would take too much memory or time to parse.
fn check_limits(text: &str, max_bytes: usize, max_nodes: usize) -> Result<(), Failure> {
    if text.len() > max_bytes {
        let message = format!(
            "{} KiB exceed the limit of {} KiB",
            text.len().div_ceil(1024),
            max_bytes / 1024
        );
        return Err(refused(message));
    }

    limits::check_node_count(text, max_nodes)?;

    // The measuring parser may reject syntax that `serde_yaml` accepts. In that case, assume that
    // each `*` is an alias for the whole text. `serde_yaml` has its own limit for nested aliases.
    let measurement = limits::check(text)?;
    let worst_case = || text.matches('*').count().saturating_mul(text.len());
    if measurement == limits::Measurement::Incomplete && worst_case() > MAX_ESTIMATED_EXPANSION {
        return Err(refused("its aliases may expand too far").hint("write out what `*` names"));
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_every_document_and_drops_empty_ones() {
        assert_eq!(
            parse_documents("a: 1\n---\n---\nb: x\n---\n")
                .unwrap()
                .len(),
            2
        );
    }

    #[test]
    fn the_size_limit_applies_to_each_item_of_kubectl_output() {
        let item = |index: usize| {
            format!(
                "- kind: A\n  metadata: {{name: a{index}}}\n  text: |\n    - {}\n",
                "x".repeat(1 << 20)
            )
        };
        let list = format!(
            "apiVersion: v1\nitems:\n{}kind: List\nmetadata: {{}}\n",
            (0..5).map(item).collect::<String>()
        );

        for text in [
            list.clone(),
            list.replace('\n', "\r\n"),
            format!("kind: B\n---\n{list}"),
        ] {
            let found = parse_kubectl_output(&text).unwrap();
            assert_eq!(found.last().unwrap()["metadata"]["name"], "a4");
            assert!(found.iter().all(|value| value["kind"] != "List") && found.len() >= 5);
        }

        assert!(parse_documents(&list).is_err());
    }

    #[test]
    fn ignores_a_byte_order_mark() {
        assert_eq!(
            parse_documents("\u{feff}a: 1\n").unwrap(),
            parse_documents("a: 1\n").unwrap()
        );
        assert_eq!(
            parse::<Value>("\u{feff}a: 1\n").unwrap(),
            parse_documents("a: 1\n").unwrap()[0]
        );
    }

    #[test]
    fn refuses_duplicate_keys_with_their_line() {
        let error = parse_documents("a: 1\na: 2\n").unwrap_err();
        assert!(error.message.contains("duplicate"), "{error}");
    }

    #[test]
    fn refuses_aliases_that_add_too_much_before_anything_expands_them() {
        let wide = format!(
            "a: &a [{}]\nb: [{}]\n",
            vec!["x"; 2_000].join(", "),
            vec!["*a"; 2_000].join(", ")
        );
        let expected = "line 2: aliases make it grow by more than 1 MiB";
        assert_eq!(parse_documents(&wide).unwrap_err().message, expected);
        assert_eq!(parse::<Value>(&wide).unwrap_err().message, expected);
        assert_eq!(check_aliases(&wide).unwrap_err().message, expected);
    }

    #[test]
    fn a_single_document_can_have_empty_ones_around_it() {
        for text in ["a: 1\n---\n", "---\n---\na: 1\n---\n# The end.\n"] {
            assert_eq!(parse::<Value>(text).unwrap()["a"], 1);
        }
        assert!(parse::<Value>("a: 1\n---\na: 2\n").is_err());
    }

    #[test]
    fn limits_the_nodes_of_helm_values() {
        // The mapping, its key and the outer list are nodes too.
        let values = |nodes: usize| format!("x: [{}]", "[],".repeat(nodes - 3));

        assert!(parse_helm_values(&values(MAX_VALUES_NODES)).is_ok());
        assert_eq!(
            parse_helm_values(&values(MAX_VALUES_NODES + 1))
                .unwrap_err()
                .message,
            "line 1: the document exceeds the limit of 100000 keys and values"
        );
    }

    #[test]
    fn refuses_excessive_nesting() {
        assert!(parse_documents(&"[".repeat(100_000)).is_err());
    }
}
