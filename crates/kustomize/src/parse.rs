//! One YAML document from text to nodes, by way of saphyr-parser events.
//!
//! Aliases are copied out and merge keys expanded while the tree grows, so nothing later knows of them. Nesting costs no
//! Rust stack, and depth and alias growth are bounded.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, Tag as YamlTag};

use super::budget::{Budget, weight};
use super::error::{Result, invalid, over_limit, unsupported};
use super::merge_key;
use super::node::{List, Map, Node, Scalar, Style, Tag};
use super::resolve::{Dialect, resolve};

/// How many texts in quotes are indented before a document is read, which costs one more reading each.
const INDENTED: usize = 16;

/// A collection that is still open.
struct Open {
    node: Node,
    /// The key of a mapping that waits for its value.
    key: Option<Scalar>,
    anchor: usize,
}

/// The state of one document.
struct Builder<'a> {
    /// Which go-yaml reads this text.
    dialect: Dialect,
    is_strict: bool,
    budget: &'a Budget<'a>,
    /// Open collections, outermost first.
    open: Vec<Open>,
    /// Finished nodes by anchor id.
    anchors: HashMap<usize, Node>,
    /// Nodes copied for aliases so far.
    copied: usize,
    /// The finished document.
    root: Option<Node>,
}

/// Returns the first document of `text`, `None` when there is none. No key may be there twice if `is_strict`.
pub(super) fn document(text: &str, dialect: Dialect, is_strict: bool, budget: &Budget<'_>) -> Result<Option<Node>> {
    let mut text = Cow::Borrowed(text);
    let mut indented = None;
    for _ in 0..=INDENTED {
        let error = match read(&text, dialect, is_strict, budget)? {
            Ok(document) => return Ok(document),
            Err(error) => error,
        };
        let at = error.marker().index();
        let better = if indented < Some(at) { indent_quoted(&text, at) } else { None };
        let better = better.ok_or_else(|| unsupported(format!("YAML that does not parse: {error}")))?;
        (text, indented) = (Cow::Owned(better), Some(at));
    }
    Err(unsupported(format!("more than {INDENTED} texts in quotes that go on further left than they begin")))
}

/// Indents the lines of the text in quotes that begins at a letter; `None` if none does, or if it has one line. The parser wants
/// them indented, go-yaml does not, and the text is the same.
fn indent_quoted(text: &str, at: usize) -> Option<String> {
    let (start, _) = text.char_indices().nth(at)?;
    let quote = text[start..].chars().next().filter(|letter| matches!(letter, '"' | '\''))?;
    let column = text[..start].chars().rev().take_while(|letter| *letter != '\n').count();
    let mut out = text[..=start].to_owned();
    let mut is_escaped = false;
    let mut rest = text[start + 1..].chars();
    for letter in rest.by_ref() {
        out.push(letter);
        if letter == '\n' {
            out.extend(std::iter::repeat_n(' ', column + 1));
        }
        if letter == quote && !is_escaped {
            break;
        }
        is_escaped = quote == '"' && letter == '\\' && !is_escaped;
    }
    out.push_str(rest.as_str());
    (out.len() > text.len()).then_some(out)
}

/// Returns the first document, or why the parser does not take the text.
fn read(text: &str, dialect: Dialect, is_strict: bool, budget: &Budget<'_>) -> Result<Result<Option<Node>, ScanError>> {
    let open = Vec::new();
    let anchors = HashMap::new();
    let mut builder = Builder { dialect, is_strict, budget, open, anchors, copied: 0, root: None };
    let mut parser = Parser::new_from_str(text);
    let letters: Vec<char> = text.chars().collect();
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
                if builder.wants_key() && span.start.line() != span.end.line() {
                    return Err(unsupported("a mapping key of several lines"));
                }
                if builder.wants_key() && builder.is_flow() && ends_line(&letters[end..]) {
                    return Err(unsupported("a key in brackets whose colon is not on its line"));
                }
                // A block scalar that ends with the text and without a line break has none in go-yaml; the parser adds one.
                let is_block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
                if is_block && end >= letters.len() && !text.ends_with('\n') {
                    value = value.strip_suffix('\n').unwrap_or(&value).to_owned().into();
                }
                budget.take(1 + weight(&value))?;
                let scalar = builder.scalar(&value, style, tag)?;
                builder.place(Node::Scalar(scalar), anchor)?;
            }
            Event::Alias(anchor) => builder.alias(anchor)?,
            Event::MappingStart(anchor, tag) => {
                check_tag(tag, "map")?;
                let is_flow = is_bracket(&letters[start..end]);
                builder.enter(Node::Map(Map { entries: Vec::new(), is_flow }), anchor)?;
            }
            Event::SequenceStart(anchor, tag) => {
                check_tag(tag, "seq")?;
                let is_flow = is_bracket(&letters[start..end]);
                builder.enter(Node::List(List { items: Vec::new(), is_flow }), anchor)?;
            }
            Event::MappingEnd | Event::SequenceEnd => builder.leave()?,
            _ => {}
        }
    }
    Ok(Ok(builder.root))
}

/// Whether the text a collection starts with, anchor and tag left aside, is a bracket.
fn is_bracket(letters: &[char]) -> bool {
    let text: String = letters.iter().collect();
    let first = text.split_whitespace().find(|word| !word.starts_with(['&', '!']));
    first.is_some_and(|word| word.starts_with(['[', '{']))
}

/// Whether nothing stands between a place and the end of its line.
fn ends_line(letters: &[char]) -> bool {
    letters.iter().find(|letter| !matches!(letter, ' ' | '\t')).is_none_or(|letter| matches!(letter, '\n' | '#'))
}

impl Builder<'_> {
    /// Whether the next node is a key.
    fn wants_key(&self) -> bool {
        matches!(self.open.last(), Some(Open { node: Node::Map(_), key: None, .. }))
    }

    /// Whether the next node stands in brackets.
    fn is_flow(&self) -> bool {
        self.open.last().is_some_and(|open| open.node.is_flow())
    }

    fn enter(&mut self, node: Node, anchor: usize) -> Result<()> {
        self.check_depth(1)?;
        if self.wants_key() {
            return Err(unsupported("a mapping key that is not a scalar"));
        }
        self.open.push(Open { node, key: None, anchor });
        self.budget.take(1)
    }

    fn leave(&mut self) -> Result<()> {
        let Some(Open { mut node, anchor, .. }) = self.open.pop() else { return Ok(()) };
        if let Node::Map(map) = node {
            let map = merge_key::expand(map, self.dialect)?;
            if self.is_strict {
                check_duplicates(&map)?;
            }
            node = Node::Map(map);
        }
        self.place(node, anchor)
    }

    /// Puts a finished node where it belongs.
    fn place(&mut self, node: Node, anchor: usize) -> Result<()> {
        if anchor != 0 {
            self.count_copy(node.size())?;
            self.anchors.insert(anchor, node.clone());
        }
        let Some(open) = self.open.last_mut() else {
            self.root = Some(node);
            return Ok(());
        };
        match (&mut open.node, node) {
            (Node::List(list), node) => list.items.push(node),
            (Node::Map(map), node) if open.key.is_some() => map.entries.extend(open.key.take().map(|key| (key, node))),
            (_, Node::Scalar(key)) if key.value.is_empty() && key.style == Style::Plain => {
                return Err(unsupported("an empty mapping key"));
            }
            (_, Node::Scalar(key)) => open.key = Some(key),
            _ => return Err(unsupported("a mapping key that is not a scalar")),
        }
        Ok(())
    }

    /// Copies an anchored node.
    fn alias(&mut self, anchor: usize) -> Result<()> {
        let node = self.anchors.get(&anchor).ok_or_else(|| invalid("an anchor contains itself"))?.clone();
        self.count_copy(node.size())?;
        self.check_depth(node.depth())?;
        self.place(node, 0)
    }

    /// Refuses so many more levels if that is too deep.
    fn check_depth(&self, more: usize) -> Result<()> {
        let limit = self.budget.limits.depth;
        if self.open.len() + more > limit { Err(over_limit(format!("{limit} nested levels"))) } else { Ok(()) }
    }

    /// Counts nodes made by anchors and aliases.
    fn count_copy(&mut self, nodes: usize) -> Result<()> {
        self.copied = self.copied.saturating_add(nodes);
        if self.copied > self.budget.limits.alias_nodes {
            return Err(over_limit(format!("{} nodes from aliases", self.budget.limits.alias_nodes)));
        }
        self.budget.take(nodes)
    }

    fn scalar(&self, value: &str, style: ScalarStyle, tag: Option<Cow<'_, YamlTag>>) -> Result<Scalar> {
        // The parser and go-yaml disagree about what a lone colon in brackets ends.
        if self.is_flow() && style == ScalarStyle::Plain && (value.is_empty() || value.starts_with(':')) {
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
        Ok(Scalar { value: value.into(), tag, style, share: 0 })
    }
}

/// Refuses tags other than the one a node has anyway, and `!!str`.
fn check_tag(tag: Option<Cow<'_, YamlTag>>, name: &str) -> Result<()> {
    let is_known = |tag: &YamlTag| ["tag:yaml.org,2002:", "!!"].contains(&tag.handle.as_str()) && tag.suffix == name;
    match tag {
        Some(tag) if !is_known(&tag) => Err(unsupported(format!("the tag `{}{}`", tag.handle, tag.suffix))),
        _ => Ok(()),
    }
}

/// Refuses duplicate keys: kustomize fails on most of them, and drops some in silence.
fn check_duplicates(map: &Map) -> Result<()> {
    let mut seen = HashSet::with_capacity(map.entries.len());
    match map.entries.iter().find(|(key, _)| !seen.insert(&*key.value)) {
        Some((key, _)) => Err(unsupported(format!("the duplicate key `{}`", key.value))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::options::Limits;
    use super::*;

    /// The styles of the collections in a text, in order of their ends.
    fn flows(node: &Node, out: &mut Vec<bool>) {
        match node {
            Node::Scalar(_) => {}
            Node::Map(map) => {
                map.entries.iter().for_each(|(_, value)| flows(value, out));
                out.push(map.is_flow);
            }
            Node::List(list) => {
                list.items.iter().for_each(|item| flows(item, out));
                out.push(list.is_flow);
            }
        }
    }

    #[test]
    fn refuses_keys_in_brackets_without_their_colon() {
        let limits = Limits::default();
        let read = |text| document(text, Dialect::V3, true, &Budget::new(&limits)).map(|_| ());
        let refused = Err(unsupported("a key in brackets whose colon is not on its line"));
        assert_eq!(read("a: {b\n : 1}"), refused);
        assert_eq!(read("a: {\"b\" # x\n : 1}"), refused);
        assert_eq!(read("a: {b :\n 1, c: [d,\n e], 'f' : {g: h}\n}"), Ok(()));
    }

    #[test]
    fn tells_brackets_from_blocks() {
        for (text, want) in [
            ("a:\n- []\n- b: {c: 1}\n", &[true, true, false, false, false][..]),
            ("- &x [1]\n- é: !!seq [ 2 ]\n", &[true, true, false, false]),
            ("{a: [1]}\n", &[true, true]),
            ("a: &b\n  c: 1\n", &[false, false]),
        ] {
            let node = document(text, Dialect::V3, true, &Budget::new(&Limits::default())).unwrap().unwrap();
            let mut have = Vec::new();
            flows(&node, &mut have);
            assert_eq!(have, want, "{text}");
        }
    }
}
