//! Converts between YAML nodes and JSON values.
//!
//! kustomize usually converts a node by writing it as YAML and parsing that again. This round trip
//! can change values: an untagged scalar gets a type, and a folded block gains line breaks (see
//! `folded`). These effects are reproduced here.

use std::sync::Arc;

use serde_json::Value;

use super::budget::NodeBudget;
use super::error::{Result, invalid, unsupported};
use super::node::{List, Map, Node, Scalar, Style, Tag};
use super::parse::{self, DuplicateKeys};
use super::resolve::{Dialect, ResolvedScalar, resolve};
use super::scalar_form::{ScalarForm, ScalarRole, allows_block, choose_form, preferred_form};
use super::{documents, folded, number};

/// Whether and how kustomize writes a node as YAML before it decodes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoundTrip {
    /// go-yaml v3 decodes the node directly.
    Skipped,
    /// go-yaml v2 decodes the node directly. This applies to kustomization files and to JSON
    /// patches written in YAML.
    SkippedV2,
    /// The node is written in block style.
    Block,
    /// The node is written in flow style, because it or a parent has brackets.
    Flow,
}

impl RoundTrip {
    /// Returns the version of go-yaml that decodes the node.
    fn dialect(self) -> Dialect {
        match self {
            Self::SkippedV2 => Dialect::V2,
            Self::Skipped | Self::Block | Self::Flow => Dialect::V3,
        }
    }

    /// Returns how the children of a collection are written.
    pub(super) fn inside(self, is_flow: bool) -> Self {
        if is_flow && self == Self::Block {
            Self::Flow
        } else {
            self
        }
    }
}

/// Parses the first document of a file as go-yaml v2 does. Returns null if there is none.
/// If duplicate keys are allowed, the last one wins.
pub(super) fn read(
    bytes: &[u8],
    duplicate_keys: DuplicateKeys,
    budget: &NodeBudget<'_>,
) -> Result<Value> {
    let node = parse::document(
        &documents::decode_text(bytes)?,
        Dialect::V2,
        duplicate_keys,
        budget,
    )?;
    node.map_or(Ok(Value::Null), |node| {
        from_node(&node, RoundTrip::SkippedV2)
    })
}

pub(super) fn from_node(node: &Node, round_trip: RoundTrip) -> Result<Value> {
    match node {
        Node::Scalar(scalar) => from_scalar(scalar, round_trip),
        Node::List(List { items, is_flow }) => items
            .iter()
            .map(|item| from_node(item, round_trip.inside(*is_flow)))
            .collect::<Result<_, _>>()
            .map(Value::Array),
        Node::Map(Map { entries, is_flow }) => {
            let entry = |(key, value): &(Scalar, Node)| {
                Ok((
                    key_text(key, round_trip)?.to_string(),
                    from_node(value, round_trip.inside(*is_flow))?,
                ))
            };

            entries
                .iter()
                .map(entry)
                .collect::<Result<_, _>>()
                .map(Value::Object)
        }
    }
}

/// Converts a mapping key to a string. Only go-yaml v2 accepts keys of other types.
pub(super) fn key_text(key: &Scalar, round_trip: RoundTrip) -> Result<Arc<str>> {
    if key.value.contains('\n') {
        return Err(unsupported("a mapping key of several lines"));
    }

    let is_string = key.style != Style::Plain || key.tag == Tag::Str || key.value.is_empty();
    let resolved = if is_string {
        ResolvedScalar::Str
    } else {
        resolve(&key.value, round_trip.dialect())
    };

    match (resolved, round_trip.dialect()) {
        (ResolvedScalar::Str, _) | (ResolvedScalar::Time(_), Dialect::V2) => {
            check_characters(&key.value)?;
            Ok(Arc::clone(&key.value))
        }
        (ResolvedScalar::Bool(value), Dialect::V2) => Ok(Arc::from(value.to_string())),
        (ResolvedScalar::Int(value), Dialect::V2) => Ok(Arc::from(value.to_string())),
        (_, Dialect::V2) => Err(unsupported(format!("the mapping key `{}`", key.value))),
        (_, Dialect::V3) => Err(invalid(format!(
            "the mapping key `{}` is not a string",
            key.value
        ))),
    }
}

pub(super) fn from_scalar(scalar: &Scalar, round_trip: RoundTrip) -> Result<Value> {
    let text = &*scalar.value;
    // Whether the scalar is a string even if its text looks like a number, a boolean or null.
    let is_forced_string = match (scalar.style, scalar.tag) {
        (Style::Plain, Tag::Str) => true,
        // In flow style, go-yaml quotes an empty value and one with a colon, such as a timestamp.
        (Style::Plain, _)
            if round_trip == RoundTrip::Flow && (text.is_empty() || text.contains(':')) =>
        {
            true
        }
        (Style::Plain, Tag::None) => text.contains('\n'),
        (Style::Plain, _) => false,
        _ => true,
    };

    // The text must fit the scalar's tag even if the result is a string. A string tag accepts any
    // text, so that case needs no inference.
    let inferred = if is_forced_string && scalar.tag == Tag::Str {
        ResolvedScalar::Str
    } else {
        resolve(text, round_trip.dialect())
    };
    check_tag(scalar, inferred.tag())?;

    let resolved = if is_forced_string {
        ResolvedScalar::Str
    } else {
        inferred
    };
    Ok(match resolved {
        ResolvedScalar::Null => Value::Null,
        ResolvedScalar::Bool(value) => Value::Bool(value),
        ResolvedScalar::Int(value) => serde_json::Number::from_i128(value).into(),
        ResolvedScalar::Float(value) => {
            let number = number::from_float(value);
            number
                .ok_or_else(|| invalid(format!("the number `{text}` has no JSON")))?
                .into()
        }
        ResolvedScalar::Time(time) if round_trip.dialect() == Dialect::V3 => Value::String(time),
        ResolvedScalar::Time(_) | ResolvedScalar::Str => {
            check_characters(text)?;
            Value::String(if round_trip == RoundTrip::Block {
                round_trip_block(scalar)?
            } else {
                text.to_owned()
            })
        }
    })
}

/// Fails if a scalar was overwritten with text that does not fit its tag, such as `abc` in an
/// integer field.
fn check_tag(scalar: &Scalar, tag: Tag) -> Result<()> {
    match (scalar.tag, tag) {
        (Tag::None | Tag::Str | Tag::Merge, _) => Ok(()),
        (original, resolved) if original == resolved => Ok(()),
        (Tag::Float, Tag::Int) if scalar.style == Style::Plain => Ok(()),
        (Tag::Float, Tag::Int) => Err(unsupported("a whole number in quotes where a float was")),
        _ => Err(invalid(
            "a field that was a number, a boolean, a time or null holds something else",
        )),
    }
}

/// Returns the value of a string after it is written in block style and parsed again.
fn round_trip_block(scalar: &Scalar) -> Result<String> {
    let text = &*scalar.value;
    let is_block = match scalar.style {
        Style::Literal | Style::Folded => true,
        Style::Plain => text.contains('\n'),
        Style::Quoted => false,
    };
    if is_block && text.starts_with('\t') && allows_block(text) {
        // go-yaml writes such a block without an indentation indicator and then fails to parse it.
        return Err(invalid("a text of several lines begins with a tab"));
    }

    Ok(if scalar.style == Style::Folded {
        folded::round_trip(text)
    } else {
        text.to_owned()
    })
}

/// Refuses characters that kustomize's final YAML parse rejects or treats as line breaks.
fn check_characters(text: &str) -> Result<()> {
    // Fast path: all the characters below are U+007F or higher.
    if text.bytes().all(|byte| byte < 0x7F) {
        return Ok(());
    }
    if text.contains(['\u{85}', '\u{2028}', '\u{2029}']) {
        return Err(unsupported("a Unicode line break in a string"));
    }

    if text.contains(|character| matches!(character, '\u{7F}'..='\u{9F}' | '\u{FFFE}' | '\u{FFFF}'))
    {
        return Err(invalid(
            "a string holds a control character that YAML cannot carry",
        ));
    }

    Ok(())
}

/// Converts a value as if it were parsed from JSON text. kustomize reads the items of a `List` this
/// way.
pub(super) fn to_node(value: &Value) -> Node {
    value_to_node(value, Syntax::Json)
}

/// Converts the result of a JSON patch. kustomize decodes it into a Go map, where every number is a
/// float, and then writes it with go-yaml v3.
pub(super) fn to_patched_node(value: &Value) -> Node {
    value_to_node(value, Syntax::Yaml)
}

/// The syntax that kustomize writes a value in before it parses the text into nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Json,
    Yaml,
}

fn value_to_node(value: &Value, syntax: Syntax) -> Node {
    let is_json = syntax == Syntax::Json;
    let plain = |text: &str| {
        Node::Scalar(Scalar {
            tag: resolve(text, Dialect::V3).tag(),
            ..Scalar::untagged(text)
        })
    };
    let string = |text: &str| {
        let style = match text {
            _ if is_json => Style::Quoted,
            text if text.contains('\n') => Style::Literal,
            text if choose_form(text, preferred_form(text, Dialect::V3), ScalarRole::Value)
                == ScalarForm::Plain =>
            {
                Style::Plain
            }
            _ => Style::Quoted,
        };

        Scalar {
            style,
            ..Scalar::string(text)
        }
    };

    match value {
        Value::String(text) => Node::Scalar(string(text)),
        Value::Number(number) if !is_json => {
            plain(&number::shortest_float(number.as_f64().unwrap_or_default()))
        }
        Value::Number(number) => plain(&number::format_number(number, number::json_float)),
        Value::Null | Value::Bool(_) => plain(&value.to_string()),
        Value::Array(items) => Node::List(List {
            items: items
                .iter()
                .map(|item| value_to_node(item, syntax))
                .collect(),
            is_flow: is_json || items.is_empty(),
        }),
        Value::Object(entries) => Node::Map(Map {
            entries: entries
                .iter()
                .map(|(key, value)| (string(key), value_to_node(value, syntax)))
                .collect(),
            is_flow: is_json || entries.is_empty(),
        }),
    }
}

/// Escapes the characters that Go's `encoding/json` escapes and `serde_json` does not.
pub(super) fn escape_like_go(json: &str) -> String {
    let escape = |text: String, character: char| {
        text.replace(character, &format!("\\u{:04x}", u32::from(character)))
    };
    ['<', '>', '&', '\u{2028}', '\u{2029}']
        .into_iter()
        .fold(json.to_owned(), escape)
}

pub(super) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "a map",
    }
}
