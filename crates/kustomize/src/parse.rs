//! Parses one YAML document into nodes. It uses saphyr, and corrects or refuses the cases in which
//! go-yaml differs.
//!
//! Aliases and merge keys are expanded during parsing. The parser is not recursive, and it limits
//! both the nesting depth and the growth through aliases.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::{HashMap, HashSet};

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, Tag as YamlTag};

use super::budget::{NodeBudget, string_cost};
use super::error::{Result, invalid, over_limit, unsupported};
use super::merge_key;
use super::node::{List, Map, Node, Scalar, Style, Tag};
use super::resolve::{Dialect, resolve};

/// The maximum number of quoted strings that [`indent_quoted`] fixes in a document. Each costs
/// another parse.
const MAX_REINDENTED: usize = 16;

/// The anchor id that saphyr reports for a node without an anchor.
const NO_ANCHOR: usize = 0;

/// Whether a mapping may contain the same key twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DuplicateKeys {
    Allow,
    Reject,
}

/// A collection whose end has not been parsed yet.
struct OpenCollection {
    node: Node,
    /// The key of a mapping that waits for its value.
    key: Option<Scalar>,
    anchor: usize,
}

/// Builds the tree of one document from parser events.
struct TreeBuilder<'a> {
    /// The version of go-yaml to imitate.
    dialect: Dialect,
    duplicate_keys: DuplicateKeys,
    budget: &'a NodeBudget<'a>,
    /// Open collections, outermost first.
    open: Vec<OpenCollection>,
    /// Finished nodes by anchor id.
    anchors: HashMap<usize, Node>,
    /// Nodes copied for aliases so far.
    alias_nodes: usize,
    /// The finished document.
    root: Option<Node>,
}

/// Returns the first document of `text`, if any.
///
/// saphyr rejects a quoted string whose continuation lines are not indented, but go-yaml accepts
/// it. So after a syntax error at such a string, this indents the string and parses again.
pub(super) fn document(
    text: &str,
    dialect: Dialect,
    duplicate_keys: DuplicateKeys,
    budget: &NodeBudget<'_>,
) -> Result<Option<Node>> {
    let mut text = Cow::Borrowed(text);
    let mut last_fixed: Option<usize> = None;
    for _ in 0..=MAX_REINDENTED {
        let error = match try_parse(&text, dialect, duplicate_keys, budget)? {
            Ok(document) => return Ok(document),
            Err(error) => error,
        };
        let index = error.marker().index();
        // Give up if the previous fix did not move the error forward.
        let has_progressed = last_fixed.is_none_or(|fixed_index| fixed_index < index);
        let reindented = if has_progressed {
            indent_quoted(&text, index)
        } else {
            None
        };
        let reindented = reindented.ok_or_else(|| super::error::syntax(error))?;
        text = Cow::Owned(reindented);
        last_fixed = Some(index);
    }

    Err(unsupported(format!(
        "more than {MAX_REINDENTED} texts in quotes that go on further left than they begin"
    )))
}

/// Indents the continuation lines of the quoted string at character `index`. Returns `None` if
/// there are none.
///
/// saphyr requires this indentation and go-yaml does not. It does not change the string's value.
fn indent_quoted(text: &str, index: usize) -> Option<String> {
    let (start, _) = text.char_indices().nth(index)?;
    let quote = text[start..]
        .chars()
        .next()
        .filter(|character| matches!(character, '"' | '\''))?;
    let column = text[..start]
        .chars()
        .rev()
        .take_while(|character| *character != '\n')
        .count();
    let mut out = text[..=start].to_owned();
    let mut is_escaped = false;
    let mut rest = text[start + 1..].chars();

    for character in rest.by_ref() {
        out.push(character);
        if character == '\n' {
            out.extend(std::iter::repeat_n(' ', column + 1));
        }
        if character == quote && !is_escaped {
            break;
        }
        is_escaped = quote == '"' && character == '\\' && !is_escaped;
    }

    out.push_str(rest.as_str());
    (out.len() > text.len()).then_some(out)
}

/// Parses the first document. The inner error is a syntax error, which the caller may be able to
/// fix.
fn try_parse(
    text: &str,
    dialect: Dialect,
    duplicate_keys: DuplicateKeys,
    budget: &NodeBudget<'_>,
) -> Result<Result<Option<Node>, ScanError>> {
    let mut builder = TreeBuilder {
        dialect,
        duplicate_keys,
        budget,
        open: Vec::new(),
        anchors: HashMap::new(),
        alias_nodes: 0,
        root: None,
    };

    let mut parser = Parser::new_from_str(text);
    let chars: Vec<char> = text.chars().collect();
    while let Some(event) = parser.next_event() {
        let (event, span) = match event {
            Ok(event) => event,
            Err(error) => return Ok(Err(error)),
        };
        let start = span.start.index();
        let end = span.end.index();

        match event {
            Event::DocumentEnd | Event::StreamEnd => break,
            Event::Scalar(mut value, style, anchor, tag) => {
                if builder.expects_key() && span.start.line() != span.end.line() {
                    return Err(unsupported("a mapping key of several lines"));
                }

                if builder.expects_key() && builder.is_flow() && ends_line(&chars[end..]) {
                    return Err(unsupported(
                        "a key in brackets whose colon is not on its line",
                    ));
                }

                let is_block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
                if is_block && end >= chars.len() && !text.ends_with('\n') {
                    let source: String = chars[start..].iter().collect();
                    value = without_added_line_break(&value, &source)?.to_owned().into();
                }

                budget.take(1 + string_cost(&value))?;
                let scalar = builder.build_scalar(&value, style, tag)?;
                builder.attach(Node::Scalar(scalar), anchor)?;
            }
            Event::Alias(anchor) => builder.expand_alias(anchor)?,
            Event::MappingStart(anchor, tag) => {
                check_tag(tag, "map")?;
                let is_flow = starts_with_bracket(&chars[start..end]);
                builder.enter(
                    Node::Map(Map {
                        entries: Vec::new(),
                        is_flow,
                    }),
                    anchor,
                )?;
            }
            Event::SequenceStart(anchor, tag) => {
                check_tag(tag, "seq")?;
                let is_flow = starts_with_bracket(&chars[start..end]);
                builder.enter(
                    Node::List(List {
                        items: Vec::new(),
                        is_flow,
                    }),
                    anchor,
                )?;
            }
            Event::MappingEnd | Event::SequenceEnd => builder.leave()?,
            _ => {}
        }
    }

    Ok(Ok(builder.root))
}

/// Returns the value of a block scalar at the end of a file that lacks its final line break.
///
/// saphyr reads the end of the file as a line break, and go-yaml does not. `source` is the text of
/// the scalar from its `|` or `>`.
fn without_added_line_break<'a>(value: &'a str, source: &str) -> Result<&'a str> {
    let indentation = |line: &str| line.len() - line.trim_start_matches(' ').len();
    let has_text = |line: &&str| indentation(line) < line.len();

    let (header, body) = source.split_once('\n').unwrap_or((source, ""));
    let first_lines = body
        .lines()
        .find(has_text)
        .zip(value.lines().find(has_text));
    let Some((written, parsed)) = first_lines else {
        return match value {
            "" => Ok(value),
            _ => Err(unsupported(
                "a blank block scalar without a final line break",
            )),
        };
    };

    let block_indentation = indentation(written).saturating_sub(indentation(parsed));
    let last_line = body.rsplit('\n').next().unwrap_or_default();
    // Decide whether saphyr has added a line break. It has if the last line has content beyond the
    // indentation of the block.
    let is_added = match last_line.len().cmp(&block_indentation) {
        Ordering::Greater => true,
        // The last line is empty, and only the indicator `+` keeps empty lines.
        Ordering::Equal => header
            .split_whitespace()
            .next()
            .is_some_and(|indicators| indicators.contains('+')),
        Ordering::Less => false,
    };

    Ok(value
        .strip_suffix('\n')
        .filter(|_| is_added)
        .unwrap_or(value))
}

/// Whether a collection starts with a bracket, after any anchor and tag.
fn starts_with_bracket(chars: &[char]) -> bool {
    let text: String = chars.iter().collect();
    let first = text
        .split_whitespace()
        .find(|word| !word.starts_with(['&', '!']));
    first.is_some_and(|word| word.starts_with(['[', '{']))
}

/// Whether the rest of the current line is blank or a comment.
fn ends_line(chars: &[char]) -> bool {
    chars
        .iter()
        .find(|character| !matches!(character, ' ' | '\t'))
        .is_none_or(|character| matches!(character, '\n' | '#'))
}

impl TreeBuilder<'_> {
    /// Whether the next node is a key.
    fn expects_key(&self) -> bool {
        matches!(
            self.open.last(),
            Some(OpenCollection {
                node: Node::Map(_),
                key: None,
                ..
            })
        )
    }

    /// Whether the next node is inside a flow collection.
    fn is_flow(&self) -> bool {
        self.open.last().is_some_and(|open| open.node.is_flow())
    }

    fn enter(&mut self, node: Node, anchor: usize) -> Result<()> {
        self.check_depth(1)?;
        if self.expects_key() {
            return Err(unsupported("a mapping key that is not a scalar"));
        }
        self.open.push(OpenCollection {
            node,
            key: None,
            anchor,
        });
        self.budget.take(1)
    }

    fn leave(&mut self) -> Result<()> {
        let Some(OpenCollection {
            mut node, anchor, ..
        }) = self.open.pop()
        else {
            return Ok(());
        };

        if let Node::Map(map) = node {
            let map = merge_key::expand(map, self.dialect)?;
            if self.duplicate_keys == DuplicateKeys::Reject {
                check_duplicates(&map)?;
            }
            node = Node::Map(map);
        }

        self.attach(node, anchor)
    }

    /// Adds a finished node to its parent, or makes it the root.
    fn attach(&mut self, node: Node, anchor: usize) -> Result<()> {
        if anchor != NO_ANCHOR {
            self.count_copy(node.size())?;
            self.anchors.insert(anchor, node.clone());
        }

        let Some(open) = self.open.last_mut() else {
            self.root = Some(node);
            return Ok(());
        };

        // In a mapping, nodes alternate: a key waits in `open.key` until its value arrives.
        match (&mut open.node, node) {
            (Node::List(list), node) => list.items.push(node),
            (Node::Map(map), node) if open.key.is_some() => {
                map.entries.extend(open.key.take().map(|key| (key, node)));
            }
            (_, Node::Scalar(key)) if key.value.is_empty() && key.style == Style::Plain => {
                return Err(unsupported("an empty mapping key"));
            }
            (_, Node::Scalar(key)) => open.key = Some(key),
            _ => return Err(unsupported("a mapping key that is not a scalar")),
        }

        Ok(())
    }

    /// Copies an anchored node.
    fn expand_alias(&mut self, anchor: usize) -> Result<()> {
        // An anchor is recorded when its node ends, so a missing one belongs to an enclosing node.
        let node = self
            .anchors
            .get(&anchor)
            .ok_or_else(|| invalid("an anchor contains itself"))?
            .clone();
        self.count_copy(node.size())?;
        self.check_depth(node.depth())?;
        self.attach(node, NO_ANCHOR)
    }

    /// Fails if `extra_levels` more levels of nesting would exceed the limit.
    fn check_depth(&self, extra_levels: usize) -> Result<()> {
        let limit = self.budget.limits.depth;
        if self.open.len() + extra_levels > limit {
            Err(over_limit(format!("{limit} nested levels")))
        } else {
            Ok(())
        }
    }

    /// Counts nodes made by anchors and aliases.
    fn count_copy(&mut self, nodes: usize) -> Result<()> {
        self.alias_nodes = self.alias_nodes.saturating_add(nodes);
        if self.alias_nodes > self.budget.limits.alias_nodes {
            return Err(over_limit(format!(
                "{} nodes from aliases",
                self.budget.limits.alias_nodes
            )));
        }
        self.budget.take(nodes)
    }

    fn build_scalar(
        &self,
        value: &str,
        style: ScalarStyle,
        tag: Option<Cow<'_, YamlTag>>,
    ) -> Result<Scalar> {
        // saphyr and go-yaml read a lone colon in a flow collection differently.
        if self.is_flow()
            && style == ScalarStyle::Plain
            && (value.is_empty() || value.starts_with(':'))
        {
            return Err(unsupported("nothing, or a leading colon, inside brackets"));
        }

        let style = match style {
            ScalarStyle::Plain => Style::Plain,
            ScalarStyle::SingleQuoted | ScalarStyle::DoubleQuoted => Style::Quoted,
            ScalarStyle::Literal => Style::Literal,
            ScalarStyle::Folded => Style::Folded,
        };
        let is_tagged = tag.is_some();
        check_tag(tag, "str")?;
        let tag = match value {
            _ if is_tagged || style != Style::Plain => Tag::Str,
            "<<" => Tag::Merge,
            value => resolve(value, self.dialect).tag(),
        };

        Ok(Scalar {
            value: value.into(),
            tag,
            style,
            shared_id: 0,
        })
    }
}

/// Refuses any explicit tag other than `!!name`.
fn check_tag(tag: Option<Cow<'_, YamlTag>>, name: &str) -> Result<()> {
    let is_known = |tag: &YamlTag| {
        ["tag:yaml.org,2002:", "!!"].contains(&tag.handle.as_str()) && tag.suffix == name
    };
    match tag {
        // Do not quote the tag. It may be a password that starts with `!` and lacks its quotes.
        Some(tag) if !is_known(&tag) => Err(unsupported(
            "a YAML tag, such as an unquoted value that starts with `!`",
        )),
        _ => Ok(()),
    }
}

/// Refuses duplicate keys. kustomize fails on most of them, but silently drops some.
fn check_duplicates(map: &Map) -> Result<()> {
    let mut seen = HashSet::with_capacity(map.entries.len());
    for (key, _) in &map.entries {
        let is_new = seen.insert(&*key.value);
        if !is_new {
            return Err(unsupported(format!("the duplicate key `{}`", key.value)));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::options::Limits;
    use super::*;

    /// Collects `is_flow` of each collection, children first.
    fn collect_flow_flags(node: &Node, out: &mut Vec<bool>) {
        match node {
            Node::Scalar(_) => {}
            Node::Map(map) => {
                map.entries
                    .iter()
                    .for_each(|(_, value)| collect_flow_flags(value, out));
                out.push(map.is_flow);
            }
            Node::List(list) => {
                list.items
                    .iter()
                    .for_each(|item| collect_flow_flags(item, out));
                out.push(list.is_flow);
            }
        }
    }

    #[test]
    fn refuses_a_flow_key_whose_colon_is_on_another_line() {
        let limits = Limits::default();
        let read = |text| {
            document(
                text,
                Dialect::V3,
                DuplicateKeys::Reject,
                &NodeBudget::new(&limits),
            )
            .map(|_| ())
        };
        let refused = Err(unsupported(
            "a key in brackets whose colon is not on its line",
        ));
        assert_eq!(read("a: {b\n : 1}"), refused);
        assert_eq!(read("a: {\"b\" # x\n : 1}"), refused);
        assert_eq!(read("a: {b :\n 1, c: [d,\n e], 'f' : {g: h}\n}"), Ok(()));
    }

    /// The expected values are those of `kustomize build`.
    #[test]
    fn the_end_of_the_file_is_no_line_break_in_a_block_scalar() {
        let limits = Limits::default();
        for (text, expected) in [
            ("|\n  a", "a"),
            ("|\n  a\n ", "a\n"),
            ("|\n  a\n  ", "a\n"),
            ("|\n  a\n   ", "a\n "),
            ("| # +\n  a\n  ", "a\n"),
            ("|+\n  a\n\n ", "a\n\n"),
            ("|+\n  a\n\n  ", "a\n\n"),
            ("|-\n  a\n  ", "a"),
            ("|1\n  a\n  ", " a\n "),
            (">\n  a\n  b\n  ", "a b\n"),
            ("|", ""),
        ] {
            let parsed = document(
                &format!("key: {text}"),
                Dialect::V3,
                DuplicateKeys::Reject,
                &NodeBudget::new(&limits),
            );

            let Ok(Some(Node::Map(map))) = parsed else {
                panic!("{text:?} is not parsed as a mapping");
            };
            let Node::Scalar(scalar) = &map.entries[0].1 else {
                panic!("{text:?} is not parsed as a scalar");
            };
            assert_eq!(&*scalar.value, expected, "{text:?}");
        }
    }

    #[test]
    fn detects_flow_and_block_style() {
        for (text, expected) in [
            (
                "a:\n- []\n- b: {c: 1}\n",
                &[true, true, false, false, false][..],
            ),
            ("- &x [1]\n- é: !!seq [ 2 ]\n", &[true, true, false, false]),
            ("{a: [1]}\n", &[true, true]),
            ("a: &b\n  c: 1\n", &[false, false]),
        ] {
            let node = document(
                text,
                Dialect::V3,
                DuplicateKeys::Reject,
                &NodeBudget::new(&Limits::default()),
            )
            .unwrap()
            .unwrap();

            let mut actual = Vec::new();
            collect_flow_flags(&node, &mut actual);
            assert_eq!(actual, expected, "{text}");
        }
    }
}
