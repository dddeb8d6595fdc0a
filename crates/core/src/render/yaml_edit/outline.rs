//! Locates the entries of YAML mappings and lists, one nesting level at a time.
//!
//! The outline follows indentation and brackets only, and expects valid YAML. All offsets are in
//! bytes.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::lines;
use crate::model::yaml::indent;

/// A mapping or a list.
pub(super) struct Collection {
    pub(crate) style: CollectionStyle,
    pub(crate) is_list: bool,
    /// The offset of the opening bracket, or of the first entry in block style.
    pub(crate) start: usize,
    pub(crate) entries: Vec<EntrySpan>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CollectionStyle {
    /// One entry below the other, with the keys or dashes in `column`.
    Block { column: usize },
    /// `[a, b]` or `{a: b}`, which includes JSON.
    Flow,
}

/// The position of a field of a mapping, or of an item of a list.
pub(super) struct EntrySpan {
    /// The key without quotes. `None` for a list item.
    pub(crate) key: Option<String>,
    pub(crate) start: usize,
    /// The offset after the colon or the dash.
    pub(crate) value_start: usize,
    /// The end of the value. In block style, this includes a comment on its last line, but not the
    /// line ending.
    pub(crate) end: usize,
    /// The offset of the comma that follows the entry in flow style.
    pub(crate) comma: Option<usize>,
}

impl Collection {
    /// Locates the top-level collection of the first document that is not empty.
    pub(super) fn parse_root(text: &str) -> Option<Self> {
        let mut start = None;
        for (offset, line) in lines::with_offsets(text, 0..text.len()) {
            match start {
                Some(start) if lines::is_document_marker(line) => {
                    return Self::parse(text, start..offset);
                }
                // The content can begin on the line of the marker, as in `--- {a: b}`.
                None if lines::is_document_start(line)
                    && lines::is_content(&line["---".len()..]) =>
                {
                    start = Some(offset + "---".len());
                }
                None if lines::is_content(line) && !lines::is_document_marker(line) => {
                    start = Some(offset);
                }
                _ => {}
            }
        }

        Self::parse(text, start?..text.len())
    }

    /// Locates the collection in `text[range]`. Returns `None` for a scalar, an alias or an empty
    /// value.
    pub(super) fn parse(text: &str, range: Range<usize>) -> Option<Self> {
        let is_anchor_or_tag = |token: &Range<usize>| text[token.start..].starts_with(['&', '!']);
        let start = scan_tokens(text, range.clone())
            .find(|token| !is_anchor_or_tag(token))?
            .start;

        if text[start..].starts_with(['[', '{']) {
            return Some(Self::parse_flow(text, start..range.end));
        }
        let block = Self::parse_block(text, start..range.end);
        // Text with neither a dash nor a key is a scalar.
        let is_collection = block.is_list || block.entries.first()?.key.is_some();
        is_collection.then_some(block)
    }

    fn parse_block(text: &str, range: Range<usize>) -> Self {
        let start = range.start;
        let column = start - lines::line_start(text, start);
        let is_list = lines::is_list_item(&text[range.clone()]);

        let mut entries: Vec<EntrySpan> = Vec::new();
        for (offset, line) in
            lines::with_offsets(text, range).filter(|(_, line)| lines::is_content(line))
        {
            let span = offset + indent(line)..offset + lines::strip_ending(line).len();

            // A line in the same column can still belong to the previous entry: a mapping's value
            // may have its dashes or its closing bracket directly below the key.
            let has_dash = lines::is_list_item(line);
            let looks_like_entry = if is_list { has_dash } else { !has_dash };
            let closes_bracket = line.trim_start().starts_with([']', '}']);
            let continues_entry = indent(line) > column || !looks_like_entry || closes_bracket;
            match entries.last_mut() {
                Some(entry) if continues_entry => entry.end = span.end,
                _ if is_list => entries.push(EntrySpan {
                    value_start: span.start + 1,
                    ..EntrySpan::new(span)
                }),
                _ => entries.push(EntrySpan::from_field(text, span)),
            }
        }

        Self {
            style: CollectionStyle::Block { column },
            is_list,
            start,
            entries,
        }
    }

    fn parse_flow(text: &str, range: Range<usize>) -> Self {
        let is_list = text[range.start..].starts_with('[');
        let to_entry = |span| {
            if is_list {
                EntrySpan::new(span)
            } else {
                EntrySpan::from_field(text, span)
            }
        };

        let mut entries = Vec::new();
        let mut current: Option<Range<usize>> = None;
        let mut depth = 0_usize;
        for token in scan_tokens(text, range.start + 1..range.end) {
            match &text[token.clone()] {
                "]" | "}" if depth == 0 => break,
                "," if depth == 0 => {
                    entries.extend(current.take().map(|span| EntrySpan {
                        comma: Some(token.start),
                        ..to_entry(span)
                    }));
                    continue;
                }
                "[" | "{" => depth += 1,
                "]" | "}" => depth -= 1,
                _ => {}
            }

            // Extend the current entry to this token, or start a new one.
            current = Some(current.map_or(token.start, |span| span.start)..token.end);
        }

        entries.extend(current.map(to_entry));

        Self {
            style: CollectionStyle::Flow,
            is_list,
            start: range.start,
            entries,
        }
    }

    /// Returns the index of the field `key` in `entries`.
    pub(super) fn find_field(&self, key: &str) -> Option<usize> {
        self.entries
            .iter()
            .position(|entry| entry.key.as_deref() == Some(key))
    }

    /// Returns the column of the keys or dashes, or `None` in flow style.
    pub(super) fn column(&self) -> Option<usize> {
        match self.style {
            CollectionStyle::Block { column } => Some(column),
            CollectionStyle::Flow => None,
        }
    }

    /// Returns whether this is a flow mapping whose first key has double quotes.
    pub(super) fn is_json(&self, text: &str) -> bool {
        let has_quoted_key =
            |entry: &EntrySpan| entry.key.is_some() && text[entry.start..].starts_with('"');
        self.style == CollectionStyle::Flow && self.entries.first().is_some_and(has_quoted_key)
    }
}

impl EntrySpan {
    fn new(span: Range<usize>) -> Self {
        Self {
            key: None,
            start: span.start,
            value_start: span.start,
            end: span.end,
            comma: None,
        }
    }

    fn from_field(text: &str, span: Range<usize>) -> Self {
        /// A quoted or plain key and its colon.
        static KEY: LazyLock<Regex> = LazyLock::new(|| {
            let quoted_key = r#"(?:"[^"]*"|'[^']*') *:"#;
            // A plain key ends at the first colon that is followed by white space or the end.
            let plain_key = r#"[^"'][^#\n]*?:(?:\s|$)"#;
            Regex::new(&format!("^(?:{quoted_key}|{plain_key})")).expect("the pattern is constant")
        });

        let Some(found) = KEY.find(&text[span.clone()]) else {
            return Self::new(span);
        };

        let key_and_colon = found.as_str().trim_end();
        let key = key_and_colon
            .trim_end_matches(':')
            .trim_end()
            .trim_matches(['"', '\'']);
        Self {
            key: Some(key.to_owned()),
            value_start: span.start + key_and_colon.len(),
            ..Self::new(span)
        }
    }

    /// Locates the entries of the value, if it is a collection.
    pub(super) fn children(&self, text: &str) -> Option<Collection> {
        Collection::parse(text, self.value_start..self.end)
    }

    /// Returns the range of the value without the white space and comments around it.
    pub(super) fn value_span(&self, text: &str) -> Range<usize> {
        let tokens = scan_tokens(text, self.value_start..self.end);
        tokens
            .reduce(|first, last| first.start..last.end)
            .unwrap_or(self.value_start..self.value_start)
    }
}

/// Returns whether there is a comment before the last token of `text[range]`.
pub(super) fn has_inner_comment(text: &str, range: Range<usize>) -> bool {
    let mut previous_end = range.start;
    for token in scan_tokens(text, range) {
        if text[previous_end..token.start].contains('#') {
            return true;
        }
        previous_end = token.end;
    }
    false
}

/// Splits `text[range]` into quoted strings, words and punctuation. Skips white space and comments.
fn scan_tokens(text: &str, range: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
        let comment = "#.*";
        let double_quoted = r#""(?s:[^"\\]|\\.)*""#;
        let single_quoted = "'[^']*'";
        let word = r"[^\s,:\[\]{}]+";
        Regex::new(&[comment, double_quoted, single_quoted, word, r"\S"].join("|"))
            .expect("the pattern is constant")
    });

    let offset = range.start;
    let tokens = TOKEN
        .find_iter(&text[range])
        .filter(|token| !token.as_str().starts_with('#'));
    tokens.map(move |token| offset + token.start()..offset + token.end())
}
