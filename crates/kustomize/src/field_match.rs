//! Follows a field path to all the places it leads to: elements by pattern, missing fields created where that is wanted.
//!
//! Used for the targets of replacements. It returns places and writes nothing but what it creates.

use regex::Regex;

use super::error::{Result, invalid, unsupported};
use super::field_path::{Address, at_mut, element, items};
use super::field_write::wrong_kind;
use super::node::{List, Map, Node, Scalar, Style};
use super::pattern;
use super::resolve::Dialect;
use super::scalar_form::{Form, plain_wish};

/// Texts longer than this may be folded where kustomize matches them.
const LINE: usize = 60;

/// Finds the nodes a path leads to, in order; a field that is missing becomes `new`, if there is one.
pub(super) fn matches(node: &mut Node, path: &[String], new: Option<Node>) -> Result<Vec<Address>> {
    let mut walk = Walk { new, address: Address::new(), found: Vec::new() };
    walk.node(node, path)?;
    Ok(walk.found)
}

/// A walk along one path.
struct Walk {
    /// What a missing field at the end of the path becomes.
    new: Option<Node>,
    /// Where it stands.
    address: Address,
    found: Vec<Address>,
}

impl Walk {
    /// Follows the rest of a path.
    fn node(&mut self, node: &mut Node, path: &[String]) -> Result<()> {
        let Some((part, rest)) = path.split_first() else {
            self.found.push(self.address.clone());
            return Ok(());
        };
        if let Some(at) = part.parse::<i64>().ok().and_then(|at| usize::try_from(at).ok()) {
            let Node::List(list) = &mut *node else { return Err(wrong_kind("a sequence", node)) };
            if at == list.items.len() {
                list.items.extend(self.new_node(rest));
            }
            if at >= list.items.len() {
                return Err(invalid(format!("a field path names the element {at} of {}", list.items.len())));
            }
            return self.child(node, at, rest);
        }
        if let Some(element) = element(part) {
            return self.elements(node, element?, rest);
        }
        if part == "*" {
            let count = items(node)?.len();
            return (0..count).try_for_each(|at| self.child(node, at, rest));
        }
        self.field(node, part, rest)
    }

    /// Returns what a missing place becomes, by the path that follows it.
    fn new_node(&self, rest: &[String]) -> Option<Node> {
        let new = self.new.clone()?;
        Some(match rest.first().filter(|part| !part.is_empty()) {
            None => new,
            Some(part) if part.parse::<u32>().is_ok() || element(part).is_some() => Node::List(List::default()),
            Some(_) => Node::empty_map(),
        })
    }

    /// Follows the path into a child.
    fn child(&mut self, node: &mut Node, at: usize, rest: &[String]) -> Result<()> {
        self.address.push(at);
        let child = at_mut(node, &[at]).ok_or_else(|| invalid("a field path leads to nothing"))?;
        self.node(child, rest)?;
        self.address.pop();
        Ok(())
    }

    /// Follows the path into a field.
    fn field(&mut self, node: &mut Node, name: &str, rest: &[String]) -> Result<()> {
        if node.is_null() {
            // kustomize then writes to a node that is nowhere.
            return self.new.as_ref().map_or(Ok(()), |_| Err(unsupported("a field created in null")));
        }
        let Node::Map(map) = &mut *node else { return Err(wrong_kind("a mapping", node)) };
        if name.is_empty() {
            return Err(invalid("a field path with an empty part"));
        }
        let known = map.entries.iter().position(|(key, _)| &*key.value == name);
        let Some(at) = known.or_else(|| {
            map.push(name, self.new_node(rest)?);
            Some(map.entries.len() - 1)
        }) else {
            return Ok(());
        };
        self.child(node, at, rest)
    }

    /// Follows the path into the elements that match a pattern.
    fn elements(&mut self, node: &mut Node, (name, value): (&str, &str), rest: &[String]) -> Result<()> {
        let wanted = pattern::compile("", value, "")?;
        // The elements of a list of plain values end a path: what follows is not looked at.
        let rest = if name.is_empty() { &[] } else { rest };
        let before = self.found.len();
        let count = items(node)?.len();
        for at in 0..count {
            if is_matched(&items(node)?[at], name, &wanted)? {
                self.child(node, at, rest)?;
            }
        }
        if self.found.len() > before || self.new.is_none() {
            return Ok(());
        }
        let mut new = Node::Scalar(Scalar::bare(value));
        if !name.is_empty() {
            new = Node::Map(Map { entries: vec![(Scalar::bare(name), new)], is_flow: false });
        }
        if !is_matched(&new, name, &wanted)? {
            return Err(unsupported(format!("an element created for the pattern `{value}`")));
        }
        let Node::List(list) = &mut *node else { return Err(wrong_kind("a sequence", node)) };
        list.items.push(new);
        self.child(node, count, rest)
    }
}

/// Whether an element's field, or the element itself, matches a pattern, written as YAML.
fn is_matched(item: &Node, name: &str, wanted: &Regex) -> Result<bool> {
    let Some(field) = (if name.is_empty() { Some(item) } else { item.get(name) }) else { return Ok(false) };
    if let Node::Scalar(scalar) = field {
        let text = &*scalar.value;
        if scalar.style == Style::Plain && is_bare(text) {
            return Ok(wanted.is_match(text));
        }
        // It may be written in quotes of either kind, or in none: the pattern must not care.
        let forms = [text.trim().to_owned(), format!("\"{text}\""), format!("'{text}'")];
        let answers = forms.map(|form| wanted.is_match(&form));
        let is_simple = text.chars().all(|letter| matches!(letter, ' '..='~') && !"\"'\\".contains(letter));
        if is_simple && (text.len() < LINE || !text.contains(' ')) && answers == [answers[0]; 3] {
            return Ok(answers[0]);
        }
    }
    Err(unsupported("a field path that matches elements by more than one plain text"))
}

/// Whether a text is written as it is wherever it stands plain.
fn is_bare(text: &str) -> bool {
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || "._/-".contains(letter);
    text.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && text.chars().all(is_word)
        && plain_wish(text, Dialect::V3) == Form::Plain
}
