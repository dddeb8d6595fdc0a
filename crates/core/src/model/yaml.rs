//! Reading YAML into plain values. The only file that knows `serde_yaml`; leeward never writes YAML with it, since it
//! leaves scalars bare that other readers retype.
//! Must stay bounded on hostile input: size is limited here, what aliases add is weighed before anything expands them,
//! and brackets deep inside each other are refused before the reader, which takes the square of their number for them.

pub mod weight;

use std::sync::LazyLock;

use regex::Regex;
use serde::Deserialize as _;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::failure::{Failure, refused};

/// The largest stream of manifests read, in bytes: as values it takes a hundred times that.
const SIZE_MAX: usize = 4 << 20;
/// The largest file of leeward's own formats, in bytes.
pub const OWN_SIZE_MAX: usize = 1 << 20;

/// Returns the documents of a YAML stream; empty ones are dropped.
///
/// # Errors
/// Refuses what is no YAML, has duplicate keys, or expands without bound.
pub fn documents(text: &str) -> Result<Vec<Value>, Failure> {
    let text = without_mark(text);
    check_bounds(text, SIZE_MAX)?;
    let mut values = Vec::new();
    for document in serde_yaml::Deserializer::from_str(text) {
        let mut value = serde_yaml::Value::deserialize(document).map_err(|error| fault(text, &error))?;
        value.apply_merge().map_err(|error| fault(text, &error))?;
        if !value.is_null() {
            values.push(serde_json::to_value(value).map_err(|error| refused(error.to_string()))?);
        }
    }
    Ok(values)
}

/// Returns the documents of what `kubectl get` printed, however many: the items of a list are read one by one.
///
/// # Errors
/// As [`documents`], for each item.
pub fn dump(text: &str) -> Result<Vec<Value>, Failure> {
    /// What begins a document, the items of a list, an item, and what follows the items.
    static PARTS: LazyLock<[Regex; 4]> = LazyLock::new(|| {
        let patterns = [r"(?m)^---(?:\s|$)", r"(?m)^items:\s*$", r"(?m)^- ", r"(?m)^[^\s-]"];
        patterns.map(|pattern| Regex::new(pattern).expect("the patterns are constant"))
    });
    if text.len() <= SIZE_MAX {
        return documents(text);
    }
    let [document, list, item, end] = &*PARTS;
    let mut values = Vec::new();
    for part in document.split(without_mark(text)) {
        let Some(start) = list.find(part).map(|found| found.end()) else {
            values.extend(documents(part)?);
            continue;
        };
        let part = &part[start..];
        let part = &part[..end.find(part).map_or(part.len(), |found| found.start())];
        for object in item.split(part) {
            // Its first line keeps its column without the dash.
            values.extend(documents(&format!("  {}", object.trim_start()))?);
        }
    }
    Ok(values)
}

/// Returns whether two files differ in formatting and comments at most.
pub fn has_same_values(left: &[u8], right: &[u8]) -> bool {
    let parse = |bytes| documents(std::str::from_utf8(bytes).ok()?).ok();
    left == right || parse(left).is_some_and(|left| Some(left) == parse(right))
}

/// Returns how many spaces a line begins with.
pub fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

/// Returns the one document of `text` as `T`; errors name line and field.
///
/// # Errors
/// Refuses what is no YAML, has duplicate keys or does not fit `T`.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Failure> {
    let text = without_mark(text);
    check_bounds(text, OWN_SIZE_MAX)?;
    // A typed map takes the last of two equal keys in silence; a plain value refuses them.
    let fault = |error| fault(text, &error);
    let mut value: serde_yaml::Value = serde_yaml::from_str(text).map_err(fault)?;
    // Only the text knows lines.
    if !text.contains("<<") {
        return serde_yaml::from_str(text).map_err(fault);
    }
    value.apply_merge().map_err(fault)?;
    serde_yaml::from_value(value).map_err(fault)
}

/// Returns what is wrong with a text. If an invisible character caused it, the message names that.
fn fault(text: &str, error: &serde_yaml::Error) -> Failure {
    let sign = |line: &str| match line.trim_start_matches(' ') {
        _ if line.contains('\u{a0}') => Some("a no-break space"),
        text if text.starts_with('\t') && !text.trim().is_empty() => Some("a tab before its text"),
        _ => None,
    };
    let at = error.location().map_or(0, |location| location.line());
    let found = (1..).zip(text.lines()).filter(|(number, _)| at.abs_diff(*number) <= 1).find_map(|(number, line)| {
        Some(format!("; line {number} has {}, which YAML does not take for a space", sign(line)?))
    });
    refused(format!("{error}{}", found.unwrap_or_default()))
}

/// Returns a text without its byte order mark, which the reader takes for the first document.
fn without_mark(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

/// Refuses text whose aliases make it grow too far, or whose brackets lie too deep inside each other; whether it is YAML at
/// all is left to its reader.
///
/// # Errors
/// Names the line of the alias that is one too many.
pub fn check_aliases(text: &str) -> Result<(), Failure> {
    weight::check(text).map(drop)
}

/// Refuses what would take too much memory or time to read.
fn check_bounds(text: &str, most: usize) -> Result<(), Failure> {
    if text.len() > most {
        let fact = format!("{} KiB exceed the limit of {} KiB", text.len().div_ceil(1 << 10), most >> 10);
        return Err(refused(fact));
    }
    // Its reader expands each alias to the whole text at most, and gives up on aliases of aliases by itself.
    let most = || text.matches('*').count().saturating_mul(text.len());
    if !weight::check(text)? && most() > weight::ADDED_MAX << 4 {
        return Err(refused("its aliases may expand too far").hint("write out what `*` names"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_every_document_and_drops_empty_ones() {
        assert_eq!(documents("a: 1\n---\n---\nb: x\n---\n").unwrap().len(), 2);
    }

    #[test]
    fn a_dump_may_be_as_large_as_its_items_are_many() {
        let item = |index: usize| {
            format!("- kind: A\n  metadata: {{name: a{index}}}\n  text: |\n    - {}\n", "x".repeat(1 << 20))
        };
        let list =
            format!("apiVersion: v1\nitems:\n{}kind: List\nmetadata: {{}}\n", (0..5).map(item).collect::<String>());
        for text in [list.clone(), list.replace('\n', "\r\n"), format!("kind: B\n---\n{list}")] {
            let found = dump(&text).unwrap();
            assert_eq!(found.last().unwrap()["metadata"]["name"], "a4");
            assert!(found.iter().all(|value| value["kind"] != "List") && found.len() >= 5);
        }
        assert!(documents(&list).is_err());
    }

    #[test]
    fn a_byte_order_mark_is_no_content() {
        assert_eq!(documents("\u{feff}a: 1\n").unwrap(), documents("a: 1\n").unwrap());
        assert_eq!(parse::<Value>("\u{feff}a: 1\n").unwrap(), documents("a: 1\n").unwrap()[0]);
    }

    #[test]
    fn refuses_duplicate_keys_with_their_line() {
        let error = documents("a: 1\na: 2\n").unwrap_err();
        assert!(error.fact.contains("duplicate"), "{error}");
    }

    #[test]
    fn refuses_aliases_that_add_too_much_before_anything_expands_them() {
        let wide = format!("a: &a [{}]\nb: [{}]\n", vec!["x"; 2_000].join(", "), vec!["*a"; 2_000].join(", "));
        let said = "line 2: aliases make it grow by more than 1 MiB";
        assert_eq!(documents(&wide).unwrap_err().fact, said);
        assert_eq!(parse::<Value>(&wide).unwrap_err().fact, said);
        assert_eq!(check_aliases(&wide).unwrap_err().fact, said);
    }

    #[test]
    fn refuses_bottomless_nesting() {
        assert!(documents(&"[".repeat(100_000)).is_err());
    }
}
