//! Chooses the line and the column of a new list item, so that nearby comments stay with the lines
//! they describe.

use crate::model::yaml::indent;
use crate::render::yaml_edit::lines;
use crate::render::yaml_edit::outline::{Collection, EntrySpan};

/// Limits the offsets that are tried, because the file is parsed once for each.
const MAX_CANDIDATES: usize = 20;

/// Returns the offsets at which lines could be inserted after the top-level `field`, the best
/// first.
///
/// There are several because the blank lines and comments after the field may really be part of a
/// block scalar.
pub(super) fn find_offsets(text: &str, field: &EntrySpan, is_new_list: bool) -> Vec<usize> {
    let key_column = field.start - lines::line_start(text, field.start);
    let start = lines::next_line_start(text, field.end);
    let trailing: Vec<&str> = text[start..]
        .split_inclusive('\n')
        .take_while(|line| !lines::is_content(line))
        .collect();

    // Each candidate assumes that the first `skipped` lines still belong to the field's value, and
    // then goes past the comments that must stay above the insertion.
    let mut offsets = Vec::new();
    for skipped in (0..=trailing.len()).take(MAX_CANDIDATES) {
        let rest = &trailing[skipped..];
        let attached = if is_new_list {
            count_lines_above_new_field(rest)
        } else {
            count_list_comments(rest, key_column)
        };
        offsets.push(start + trailing[..skipped + attached].concat().len());
    }

    offsets.dedup();
    offsets
}

/// Returns the dash column of the last top-level list up to the field at `index`, or else of the
/// first one after it.
pub(super) fn find_dash_column(text: &str, root: &Collection, index: usize) -> Option<usize> {
    let (above, below) = root.entries.split_at(index + 1);
    let values = above
        .iter()
        .rev()
        .chain(below)
        .filter_map(|field| field.children(text));
    values
        .filter(|value| value.is_list)
        .find_map(|list| list.column())
}

/// Counts the comments directly after a list that belong to it: indented comments and commented-out
/// items.
fn count_list_comments(trailing: &[&str], key_column: usize) -> usize {
    let belongs_to_list = |index: usize, line: &str| {
        (lines::is_comment(line) && indent(line) > key_column)
            || lines::is_commented_out_item(line)
            || (index > 0 && lines::is_commented_out_continuation(line))
    };
    trailing
        .iter()
        .enumerate()
        .take_while(|(index, line)| belongs_to_list(*index, line))
        .count()
}

/// Counts the lines at the end of a document that stay above a new field: the comments directly
/// after the last field, and all commented-out items, which must return to their own list when they
/// are uncommented.
fn count_lines_above_new_field(trailing: &[&str]) -> usize {
    let after_items = trailing
        .iter()
        .rposition(|line| lines::is_commented_out_item(line))
        .map_or(0, |last| last + 1);
    after_items
        + trailing[after_items..]
            .iter()
            .take_while(|line| lines::is_comment(line))
            .count()
}
