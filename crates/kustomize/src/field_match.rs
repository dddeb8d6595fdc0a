//! Finds all nodes that the target path of a replacement matches, like kustomize's `PathMatcher`.
//!
//! `*` matches every list element, and `[name=value]` matches by regular expression. Missing fields
//! can be created.

use regex::Regex;

use super::error::{Result, invalid, unsupported};
use super::field_path::{NodeAddress, items, node_at_mut, parse_element_selector};
use super::field_write::wrong_kind;
use super::node::{List, Map, Node, Scalar, Style};
use super::pattern;
use super::resolve::Dialect;
use super::scalar_form::{ScalarForm, preferred_form};

/// kustomize matches against the YAML text of a value, which may be folded from this length on.
const MIN_FOLDED_LENGTH: usize = 60;

/// Returns the addresses (child indices from `node` down) of the nodes that match `path`.
/// If `default_value` is given, a missing field is created with that value.
pub(super) fn find_matches(
    node: &mut Node,
    path: &[String],
    default_value: Option<Node>,
) -> Result<Vec<NodeAddress>> {
    let mut matcher = PathMatcher {
        default_value,
        address: NodeAddress::new(),
        matches: Vec::new(),
    };
    matcher.visit(node, path)?;
    Ok(matcher.matches)
}

struct PathMatcher {
    /// The value for a missing field at the end of the path. `None` creates nothing.
    default_value: Option<Node>,
    /// The address of the current node.
    address: NodeAddress,
    matches: Vec<NodeAddress>,
}

impl PathMatcher {
    /// Follows the rest of a path.
    fn visit(&mut self, node: &mut Node, path: &[String]) -> Result<()> {
        let Some((part, rest)) = path.split_first() else {
            self.matches.push(self.address.clone());
            return Ok(());
        };

        if let Some(index) = part
            .parse::<i64>()
            .ok()
            .and_then(|index| usize::try_from(index).ok())
        {
            let Node::List(list) = &mut *node else {
                return Err(wrong_kind("a sequence", node));
            };
            // The index just past the end appends an element, if missing fields are created.
            if index == list.items.len()
                && let Some(element) = self.new_node(rest)
            {
                list.items.push(element);
            }

            if index >= list.items.len() {
                return Err(invalid(format!(
                    "a field path names the element {index} of {}",
                    list.items.len()
                )));
            }

            return self.visit_child(node, index, rest);
        }

        if let Some(element) = parse_element_selector(part) {
            let (name, value) = element?;
            return self.visit_elements(node, name, value, rest);
        }

        if part == "*" {
            let count = items(node)?.len();
            return (0..count).try_for_each(|index| self.visit_child(node, index, rest));
        }

        self.visit_field(node, part, rest)
    }

    /// Returns the node to create for a missing part. The rest of the path decides whether it is a
    /// list or a map.
    fn new_node(&self, rest: &[String]) -> Option<Node> {
        let default_value = self.default_value.clone()?;
        Some(match rest.first().filter(|part| !part.is_empty()) {
            None => default_value,
            Some(part) if part.parse::<u32>().is_ok() || parse_element_selector(part).is_some() => {
                Node::List(List::default())
            }
            Some(_) => Node::empty_map(),
        })
    }

    fn visit_child(&mut self, node: &mut Node, index: usize, rest: &[String]) -> Result<()> {
        self.address.push(index);
        let child =
            node_at_mut(node, &[index]).ok_or_else(|| invalid("a field path leads to nothing"))?;
        self.visit(child, rest)?;
        self.address.pop();
        Ok(())
    }

    fn visit_field(&mut self, node: &mut Node, name: &str, rest: &[String]) -> Result<()> {
        if node.is_null() {
            if self.default_value.is_some() {
                // kustomize would write to a node that is not part of the object.
                return Err(unsupported("a field created in null"));
            }
            return Ok(());
        }

        let Node::Map(map) = &mut *node else {
            return Err(wrong_kind("a mapping", node));
        };
        if name.is_empty() {
            return Err(invalid("a field path with an empty part"));
        }

        let index = if let Some(index) = map.entries.iter().position(|(key, _)| &*key.value == name)
        {
            index
        } else {
            let Some(new) = self.new_node(rest) else {
                return Ok(());
            };
            map.push(name, new);
            map.entries.len() - 1
        };

        self.visit_child(node, index, rest)
    }

    /// Follows the path into the list elements that `[name=value]` selects. `value` is a pattern.
    fn visit_elements(
        &mut self,
        node: &mut Node,
        name: &str,
        value: &str,
        rest: &[String],
    ) -> Result<()> {
        let value_pattern = pattern::compile(value)?;
        // `[=value]` selects scalar elements, and kustomize ignores the rest of the path.
        let rest = if name.is_empty() { &[] } else { rest };
        let matches_before = self.matches.len();
        let count = items(node)?.len();
        for index in 0..count {
            if element_matches(&items(node)?[index], name, &value_pattern)? {
                self.visit_child(node, index, rest)?;
            }
        }

        let has_match = self.matches.len() > matches_before;
        if has_match || self.default_value.is_none() {
            return Ok(());
        }

        // Nothing matched, so append the element that the selector describes: `{name: value}`.
        let mut new = Node::Scalar(Scalar::untagged(value));
        if !name.is_empty() {
            new = Node::Map(Map {
                entries: vec![(Scalar::untagged(name), new)],
                is_flow: false,
            });
        }

        if !element_matches(&new, name, &value_pattern)? {
            return Err(unsupported(format!(
                "an element created for the pattern `{value}`"
            )));
        }

        let Node::List(list) = &mut *node else {
            return Err(wrong_kind("a sequence", node));
        };

        list.items.push(new);
        self.visit_child(node, count, rest)
    }
}

/// Whether the YAML text of the field `name` matches a pattern. An empty name means the element
/// itself.
fn element_matches(item: &Node, name: &str, value_pattern: &Regex) -> Result<bool> {
    let Some(field) = (if name.is_empty() {
        Some(item)
    } else {
        item.get(name)
    }) else {
        return Ok(false);
    };

    if let Node::Scalar(scalar) = field {
        let text = &*scalar.value;
        if scalar.style == Style::Plain && is_never_quoted(text) {
            return Ok(value_pattern.is_match(text));
        }

        // We do not know how kustomize would quote the value, so all three ways must give the same
        // result.
        let forms = [
            text.trim().to_owned(),
            format!("\"{text}\""),
            format!("'{text}'"),
        ];
        let [matches_plain, matches_double, matches_single] =
            forms.map(|form| value_pattern.is_match(&form));
        let all_forms_agree = matches_plain == matches_double && matches_plain == matches_single;
        let needs_no_escapes = text
            .chars()
            .all(|character| matches!(character, ' '..='~') && !"\"'\\".contains(character));
        let stays_on_one_line = text.len() < MIN_FOLDED_LENGTH || !text.contains(' ');

        if needs_no_escapes && stays_on_one_line && all_forms_agree {
            return Ok(matches_plain);
        }
    }

    Err(unsupported(
        "a field path that matches elements by more than one plain text",
    ))
}

/// Whether go-yaml always writes this plain string without quotes.
fn is_never_quoted(text: &str) -> bool {
    let is_word = |character: char| character.is_ascii_alphanumeric() || "._/-".contains(character);
    text.starts_with(|character: char| character.is_ascii_alphabetic())
        && text.chars().all(is_word)
        && preferred_form(text, Dialect::V3) == ScalarForm::Plain
}
