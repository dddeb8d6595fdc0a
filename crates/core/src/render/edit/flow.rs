//! Finds and removes entries of YAML flow collections (`[a, b]`, `{a: b}`), which formatters may write.
//!
//! This is not a full parser. The caller must parse the result and compare its value.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

/// Returns the offset of the opening brace if the whole document is a flow mapping.
pub(super) fn find_document_start(text: &str) -> Option<usize> {
    let first = scan_tokens(text, 0).find(|token| &text[token.clone()] != "-")?;
    text[first.start..].starts_with('{').then_some(first.start)
}

/// Returns the key and value of a field of the mapping that opens at `start`.
pub(super) fn find_field(text: &str, start: usize, key: &str) -> Option<Range<usize>> {
    split_entries(text, start).into_iter().find(|entry| {
        let name = text[entry.clone()].split(':').next().unwrap_or_default();
        name.trim().trim_matches(['"', '\'']).eq_ignore_ascii_case(key)
    })
}

/// Returns an entry of the first list after `offset`.
pub(super) fn find_list_entry(text: &str, offset: usize, index: usize) -> Option<Range<usize>> {
    let bracket = scan_tokens(text, offset).find(|token| &text[token.clone()] == "[")?;
    split_entries(text, bracket.start).into_iter().nth(index)
}

/// Returns the text without an entry and its comma.
pub(super) fn remove_entry(text: &str, entry: Range<usize>) -> String {
    let before = &text[..entry.start];
    let after = &text[entry.end..];

    if let Some(after) = after.trim_start().strip_prefix(',') {
        let after = after.trim_start_matches(' ');
        let before = if after.starts_with(['\r', '\n']) { before.trim_end() } else { before };
        return [before, after].concat();
    }

    // JSON allows no comma after the last entry.
    let previous = scan_tokens(before, 0).last().filter(|token| &before[token.clone()] == ",");
    match previous {
        Some(comma) if before[comma.end..].trim().is_empty() => [&before[..comma.start], after].concat(),
        _ => [before, after].concat(),
    }
}

/// Returns the entries of the collection that opens at `start`.
fn split_entries(text: &str, start: usize) -> Vec<Range<usize>> {
    let mut entries = Vec::new();
    let mut entry: Option<Range<usize>> = None;
    let mut depth = 0_usize;

    for token in scan_tokens(text, start + 1) {
        match &text[token.clone()] {
            "]" | "}" if depth == 0 => break,
            "," if depth == 0 => {
                entries.extend(entry.take());
                continue;
            }
            "[" | "{" => depth += 1,
            "]" | "}" => depth -= 1,
            _ => {}
        }
        entry = Some(entry.map_or(token.start, |entry| entry.start)..token.end);
    }

    entries.extend(entry);
    entries
}

/// Returns each quoted string and each other character after `offset`, without white space and comments.
fn scan_tokens(text: &str, offset: usize) -> impl Iterator<Item = Range<usize>> {
    static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"(?-u:\B)#.*|(?-u:\B)"(?s:[^"\\]|\\.)*"|(?-u:\B)'[^']*'|\S"#).expect("the pattern is constant")
    });

    let tokens = TOKEN.find_iter(&text[offset..]).filter(|token| !token.as_str().starts_with('#'));
    tokens.map(move |token| offset + token.start()..offset + token.end())
}
