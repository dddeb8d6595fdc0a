//! Nodes as JSON and back, with what kustomize changes on the way: it writes a tree as YAML and reads it again.
//!
//! The round trip is not neutral: text without a tag is resolved here, folded blocks change (see `folded`), and styles
//! decide what later writes become.

use std::sync::Arc;

use serde_json::Value;

use super::budget::Budget;
use super::documents;
use super::error::{Result, invalid, unsupported};
use super::folded;
use super::node::{List, Map, Node, Scalar, Style, Tag};
use super::number;
use super::parse;
use super::resolve::{Dialect, Resolved, resolve};
use super::scalar_form::{Form, allows_block, choose, plain_wish};

/// How a node is written before it is read as data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Writing {
    /// Not at all: it is decoded as it stands.
    Skipped,
    /// Not at all, and go-yaml v2 decodes it: a kustomization file, or a JSON patch in YAML.
    SkippedV2,
    /// Outside brackets.
    Block,
    /// In brackets, its own or a parent's.
    Flow,
}

impl Writing {
    /// Returns how the children of a collection are written.
    pub(super) fn inside(self, is_flow: bool) -> Self {
        if is_flow && self == Self::Block { Self::Flow } else { self }
    }
}

/// Returns the data of the first document in a file that go-yaml v2 reads; null when there is none. Of equal keys the last
/// wins, or none if `is_strict`.
pub(super) fn read(bytes: &[u8], is_strict: bool, budget: &Budget<'_>) -> Result<Value> {
    let node = parse::document(&documents::text_of(bytes)?, Dialect::V2, is_strict, budget)?;
    node.map_or(Ok(Value::Null), |node| of_node(&node, Writing::SkippedV2))
}

/// Returns the data of a node.
pub(super) fn of_node(node: &Node, writing: Writing) -> Result<Value> {
    match node {
        Node::Scalar(scalar) => of_scalar(scalar, writing),
        Node::List(List { items, is_flow }) => {
            items.iter().map(|item| of_node(item, writing.inside(*is_flow))).collect::<Result<_, _>>().map(Value::Array)
        }
        Node::Map(Map { entries, is_flow }) => {
            let entry = |(key, value): &(Scalar, Node)| {
                Ok((key_text(key, writing)?.to_string(), of_node(value, writing.inside(*is_flow))?))
            };
            entries.iter().map(entry).collect::<Result<_, _>>().map(Value::Object)
        }
    }
}

/// Returns the text of a key. Only go-yaml v2 takes keys that are not strings.
pub(super) fn key_text(key: &Scalar, writing: Writing) -> Result<Arc<str>> {
    if key.value.contains('\n') {
        return Err(unsupported("a mapping key of several lines"));
    }
    let is_string = key.style != Style::Plain || key.tag == Tag::Str || key.value.is_empty();
    match if is_string { Resolved::Str } else { resolve(&key.value, dialect(writing)) } {
        Resolved::Bool(value) if writing == Writing::SkippedV2 => return Ok(Arc::from(value.to_string())),
        Resolved::Int(value) if writing == Writing::SkippedV2 => return Ok(Arc::from(value.to_string())),
        Resolved::Str => {}
        Resolved::Time(_) if writing == Writing::SkippedV2 => {}
        _ if writing == Writing::SkippedV2 => {
            return Err(unsupported(format!("the mapping key `{}`", key.value)));
        }
        _ => return Err(invalid(format!("the mapping key `{}` is not a string", key.value))),
    }
    check_letters(&key.value)?;
    Ok(Arc::clone(&key.value))
}

fn dialect(writing: Writing) -> Dialect {
    if writing == Writing::SkippedV2 { Dialect::V2 } else { Dialect::V3 }
}

pub(super) fn of_scalar(scalar: &Scalar, writing: Writing) -> Result<Value> {
    let text = &*scalar.value;
    let is_text = match (scalar.style, scalar.tag) {
        (Style::Plain, Tag::Str) => true,
        // Nothing, or a time with its colons, cannot stand plain in brackets: it is written in quotes.
        (Style::Plain, _) if writing == Writing::Flow && (text.is_empty() || text.contains(':')) => true,
        (Style::Plain, Tag::None) => text.contains('\n'),
        (Style::Plain, _) => false,
        _ => true,
    };
    let resolved = if is_text && scalar.tag == Tag::Str { Resolved::Str } else { resolve(text, dialect(writing)) };
    check_tag(scalar, resolved.tag())?;
    Ok(match if is_text { Resolved::Str } else { resolved } {
        Resolved::Null => Value::Null,
        Resolved::Bool(value) => Value::Bool(value),
        Resolved::Int(value) => serde_json::Number::from_i128(value).into(),
        Resolved::Float(value) => {
            let number = number::of_float(value);
            number.ok_or_else(|| invalid(format!("the number `{text}` has no JSON")))?.into()
        }
        Resolved::Time(time) if writing != Writing::SkippedV2 => Value::String(time),
        Resolved::Time(_) | Resolved::Str => {
            check_letters(text)?;
            Value::String(if writing == Writing::Block { written_block(scalar)? } else { text.to_owned() })
        }
    })
}

/// Refuses a scalar that was taken for something and whose text, written over since, says something else.
fn check_tag(scalar: &Scalar, tag: Tag) -> Result<()> {
    match (scalar.tag, tag) {
        (Tag::None | Tag::Str | Tag::Merge, _) => Ok(()),
        (was, is) if was == is => Ok(()),
        (Tag::Float, Tag::Int) if scalar.style == Style::Plain => Ok(()),
        (Tag::Float, Tag::Int) => Err(unsupported("a whole number in quotes where a float was")),
        _ => Err(invalid("a field that was a number, a boolean, a time or null holds something else")),
    }
}

/// Returns what a text is after it was written outside brackets and read back.
fn written_block(scalar: &Scalar) -> Result<String> {
    let text = &*scalar.value;
    let is_block = scalar.style != Style::Quoted && (scalar.style != Style::Plain || text.contains('\n'));
    if is_block && text.starts_with('\t') && allows_block(text) {
        // It is written without saying how deep it stands, and is not read back.
        return Err(invalid("a text of several lines begins with a tab"));
    }
    Ok(if scalar.style == Style::Folded { folded::round_trip(text) } else { text.to_owned() })
}

/// Refuses the characters that the last YAML reader of the build rejects or takes for line breaks.
fn check_letters(text: &str) -> Result<()> {
    if text.bytes().all(|byte| byte < 0x7F) {
        return Ok(());
    }
    if text.contains(['\u{85}', '\u{2028}', '\u{2029}']) {
        return Err(unsupported("a Unicode line break in a string"));
    }
    if text.contains(|letter| matches!(letter, '\u{7F}'..='\u{9F}' | '\u{FFFE}' | '\u{FFFF}')) {
        return Err(invalid("a string holds a control character that YAML cannot carry"));
    }
    Ok(())
}

/// Returns the node of data that was written as JSON: an element of a list object.
pub(super) fn to_node(value: &Value) -> Node {
    node(value, true)
}

/// Returns the node of data that went through Go's `map[string]interface{}`, where every number is a float, and was
/// written by go-yaml v3: an object after a JSON patch.
pub(super) fn to_patched_node(value: &Value) -> Node {
    node(value, false)
}

fn node(value: &Value, is_json: bool) -> Node {
    let plain = |text: &str| Node::Scalar(Scalar { tag: resolve(text, Dialect::V3).tag(), ..Scalar::bare(text) });
    let string = |text: &str| {
        let style = match text {
            _ if is_json => Style::Quoted,
            text if text.contains('\n') => Style::Literal,
            text if choose(text, plain_wish(text, Dialect::V3), false) == Form::Plain => Style::Plain,
            _ => Style::Quoted,
        };
        Scalar { style, ..Scalar::string(text) }
    };
    match value {
        Value::String(text) => Node::Scalar(string(text)),
        Value::Number(number) if !is_json => plain(&number::shortest_float(number.as_f64().unwrap_or_default())),
        Value::Number(number) => plain(&number::written(number, number::json_float)),
        Value::Null | Value::Bool(_) => plain(&value.to_string()),
        Value::Array(items) => Node::List(List {
            items: items.iter().map(|item| node(item, is_json)).collect(),
            is_flow: is_json || items.is_empty(),
        }),
        Value::Object(entries) => Node::Map(Map {
            entries: entries.iter().map(|(key, value)| (string(key), node(value, is_json))).collect(),
            is_flow: is_json || entries.is_empty(),
        }),
    }
}

/// Returns JSON as Go writes it, which escapes some letters.
pub(super) fn escaped(json: &str) -> String {
    let escape = |text: String, letter: char| text.replace(letter, &format!("\\u{:04x}", u32::from(letter)));
    ['<', '>', '&', '\u{2028}', '\u{2029}'].into_iter().fold(json.to_owned(), escape)
}

pub(super) fn kind_word(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "a map",
    }
}
