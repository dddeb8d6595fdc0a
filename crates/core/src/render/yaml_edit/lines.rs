//! Finds and classifies the lines of a YAML text. All offsets are in bytes.
//!
//! Each line is judged alone, so a line inside a multi-line string can be mistaken for a comment or
//! a list item.

use std::ops::Range;

/// Returns each line of `text[range]`, including its line ending, with its offset in `text`.
pub(super) fn with_offsets(text: &str, range: Range<usize>) -> impl Iterator<Item = (usize, &str)> {
    let mut next_offset = range.start;
    text[range].split_inclusive('\n').map(move |line| {
        let offset = next_offset;
        next_offset += line.len();
        (offset, line)
    })
}

/// Returns the start of the line that contains `offset`.
pub(super) fn line_start(text: &str, offset: usize) -> usize {
    text[..offset].rfind('\n').map_or(0, |newline| newline + 1)
}

/// Returns the start of the line after the one that contains `offset`.
pub(super) fn next_line_start(text: &str, offset: usize) -> usize {
    text[offset..]
        .find('\n')
        .map_or(text.len(), |newline| offset + newline + 1)
}

/// Returns the start of the spaces that directly precede `offset`.
pub(super) fn start_of_spaces(text: &str, offset: usize) -> usize {
    text[..offset].trim_end_matches([' ', '\t']).len()
}

/// Returns the first offset from `offset` on that is not a space.
pub(super) fn skip_spaces(text: &str, offset: usize) -> usize {
    text.len() - text[offset..].trim_start_matches([' ', '\t']).len()
}

/// Returns whether only indentation precedes `offset` on its line.
pub(super) fn is_first_on_line(text: &str, offset: usize) -> bool {
    let before = &text[..start_of_spaces(text, offset)];
    before.is_empty() || before.ends_with('\n')
}

/// Returns the last line ending in `text`, or `\n` if there is none.
/// A final `\r` counts as the start of `\r\n`.
pub(super) fn last_ending(text: &str) -> &'static str {
    let complete_lines = &text[..line_start(text, text.len())];
    if complete_lines.ends_with("\r\n") || text.ends_with('\r') {
        "\r\n"
    } else {
        "\n"
    }
}

pub(super) fn strip_ending(line: &str) -> &str {
    line.strip_suffix("\r\n")
        .or_else(|| line.strip_suffix('\n'))
        .unwrap_or(line)
}

pub(super) fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#')
}

/// Returns whether a line is neither blank nor a comment.
pub(super) fn is_content(line: &str) -> bool {
    !line.trim().is_empty() && !is_comment(line)
}

pub(super) fn is_list_item(line: &str) -> bool {
    starts_with_word(line.trim_start(), "-")
}

pub(super) fn is_commented_out_item(line: &str) -> bool {
    is_comment(line) && line.trim_start_matches([' ', '#']).starts_with("- ")
}

/// Returns whether a line is a comment with indented text, like the second line of a commented-out
/// block.
pub(super) fn is_commented_out_continuation(line: &str) -> bool {
    is_comment(line) && line.trim_start().trim_start_matches('#').starts_with("  ")
}

/// Returns whether a line is a comment that does not look like commented-out YAML.
pub(super) fn is_prose_comment(line: &str) -> bool {
    let first_word = line
        .trim_start_matches([' ', '#'])
        .split_whitespace()
        .next()
        .unwrap_or_default();
    let is_field = first_word.starts_with(char::is_lowercase) && first_word.ends_with(':');
    is_comment(line)
        && !is_field
        && !is_commented_out_item(line)
        && !is_commented_out_continuation(line)
}

pub(super) fn is_document_start(line: &str) -> bool {
    starts_with_word(line, "---")
}

/// Returns whether a line is `---`, `...` or a directive such as `%YAML 1.1`.
pub(super) fn is_document_marker(line: &str) -> bool {
    is_document_start(line) || starts_with_word(line, "...") || line.starts_with('%')
}

fn starts_with_word(text: &str, word: &str) -> bool {
    text.strip_prefix(word)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(char::is_whitespace))
}
