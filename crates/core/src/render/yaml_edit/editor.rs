//! Collects replacements in a YAML text and applies them in one pass.
//!
//! All offsets refer to the original text, so its outline stays valid however many edits are made.

use std::ops::Range;

use super::lines;
use super::outline::{Collection, EntrySpan};
use crate::model::yaml::indent;

/// A text that ends with a line ending, so that its last line needs no special handling.
pub(super) struct SourceText {
    pub(crate) text: String,
    /// Whether the last line ending was added here. It is then removed from the result again.
    has_added_ending: bool,
}

impl SourceText {
    pub(super) fn new(text: &str) -> Self {
        let has_added_ending = !text.ends_with('\n');
        let ending = if has_added_ending {
            lines::last_ending(text)
        } else {
            ""
        };
        Self {
            text: [text, ending].concat(),
            has_added_ending,
        }
    }

    pub(super) fn edit(&self) -> TextEditor<'_> {
        TextEditor {
            text: &self.text,
            has_added_ending: self.has_added_ending,
            replacements: Vec::new(),
        }
    }
}

/// The pending edits of a [`SourceText`].
pub(super) struct TextEditor<'a> {
    /// The text before any edit.
    pub(crate) text: &'a str,
    has_added_ending: bool,
    replacements: Vec<(Range<usize>, String)>,
}

impl TextEditor<'_> {
    /// Returns the edited text. Insertions at the same offset keep their order, and deletions may
    /// overlap.
    pub(super) fn finish(mut self) -> String {
        self.replacements.sort_by_key(|(range, _)| range.start);

        let mut result = String::with_capacity(self.text.len());
        let mut position = 0;
        for (range, replacement) in &self.replacements {
            // Copy the text up to this edit. There is none if the previous edit overlaps it.
            result.push_str(&self.text[position..range.start.max(position)]);
            result.push_str(replacement);
            position = position.max(range.end);
        }
        result.push_str(&self.text[position..]);

        if self.has_added_ending {
            result.truncate(lines::strip_ending(&result).len());
        }
        result
    }

    pub(super) fn replace(&mut self, range: Range<usize>, replacement: &str) {
        self.replacements.push((range, replacement.to_owned()));
    }

    pub(super) fn insert(&mut self, offset: usize, text: &str) {
        self.replace(offset..offset, text);
    }

    pub(super) fn delete(&mut self, range: Range<usize>) {
        self.replace(range, "");
    }

    /// Inserts lines, indented to `column`, before the line at `offset`. They get the line ending
    /// of the line above.
    pub(super) fn insert_lines(&mut self, offset: usize, column: usize, new_lines: &[String]) {
        let ending = lines::last_ending(&self.text[..offset]);
        let indentation = " ".repeat(column);
        for line in new_lines {
            self.insert(offset, &format!("{indentation}{line}{ending}"));
        }
    }

    /// Deletes the lines that `range` touches, except for blank lines and comment lines.
    pub(super) fn delete_content_lines(&mut self, range: Range<usize>) {
        let whole_lines =
            lines::line_start(self.text, range.start)..lines::next_line_start(self.text, range.end);
        for (offset, line) in lines::with_offsets(self.text, whole_lines) {
            if lines::is_content(line) {
                self.delete(offset..offset + line.len());
            }
        }
    }

    /// Deletes `range`, and its line too if nothing else is on it. A comment after it stays.
    pub(super) fn delete_with_spacing(&mut self, range: Range<usize>) {
        let before = lines::start_of_spaces(self.text, range.start);
        let after = lines::skip_spaces(self.text, range.end);
        let is_first = lines::is_first_on_line(self.text, range.start);
        let rest = &self.text[after..];

        if is_first && rest.starts_with(['\r', '\n']) {
            // Alone on its line: delete the line.
            self.delete(before..lines::next_line_start(self.text, after));
        } else if !is_first && rest.starts_with(['\r', '\n', '#', ']', '}']) {
            // Last on its line or in its brackets: delete the spaces before it.
            self.delete(before..range.end);
        } else {
            // Delete the spaces after it, so that what follows moves into its position.
            self.delete(range.start..after);
        }
    }

    /// Removes an entry of a block collection whose keys or dashes are in `column`.
    ///
    /// An entry that holds a collection takes along the comments inside it and its description
    /// directly above it. The comments around a scalar stay, because they often apply to the
    /// neighbouring fields too.
    pub(super) fn remove_block_entry(&mut self, entry: &EntrySpan, column: usize) {
        let text = self.text;
        let holds_scalar = entry.children(text).is_none();
        let follows_dash = !lines::is_first_on_line(text, entry.start);
        if holds_scalar || follows_dash {
            self.delete_with_spacing(entry.start..entry.value_span(text).end);
            return;
        }

        let start = lines::line_start(text, entry.start);
        let lines_above = text[..start].split_inclusive('\n').rev();
        let description =
            lines_above.take_while(|line| indent(line) == column && lines::is_prose_comment(line));
        let description_length: usize = description.map(str::len).sum();
        self.delete(start - description_length..self.end_of_block_entry(entry, column));
    }

    /// Returns the start of the line after an entry. Comments that are indented deeper than
    /// `column` are part of it.
    pub(super) fn end_of_block_entry(&self, entry: &EntrySpan, column: usize) -> usize {
        let mut end = lines::next_line_start(self.text, entry.end);
        for (offset, line) in lines::with_offsets(self.text, end..self.text.len()) {
            if lines::is_comment(line) && indent(line) > column {
                end = offset + line.len();
            } else if !line.trim().is_empty() {
                break;
            }
        }
        end
    }

    /// Removes the entries at the sorted indices `removed` from a flow collection, and appends
    /// `added`.
    ///
    /// The result has a trailing comma only if the original has one, because JSON does not allow
    /// it.
    pub(super) fn edit_flow(
        &mut self,
        collection: &Collection,
        removed: &[usize],
        added: &[String],
    ) {
        let entries = &collection.entries;
        let Some(last) = entries.last() else {
            self.insert(collection.start + 1, &added.join(", "));
            return;
        };

        for &index in removed {
            let entry = &entries[index];
            match entry.comma {
                Some(comma) if comma == entry.end => {
                    self.delete_with_spacing(entry.start..comma + 1);
                }
                Some(comma) => {
                    self.delete_with_spacing(entry.start..entry.end);
                    self.delete(comma..comma + 1);
                }
                None => self.delete_with_spacing(entry.start..entry.end),
            }
        }

        // The last remaining entry needs a comma if entries follow or the original had a trailing
        // one.
        let is_removed = |index: &usize| removed.binary_search(index).is_ok();
        let last_kept = (0..entries.len()).rfind(|index| !is_removed(index));
        if let Some(index) = last_kept {
            let needs_comma = last.comma.is_some() || !added.is_empty();
            match entries[index].comma {
                None if needs_comma => self.insert(entries[index].end, ","),
                Some(comma) if !needs_comma => self.delete(comma..comma + 1),
                _ => {}
            }
        }

        self.append_flow_entries(last, added);
    }

    /// Appends entries after `last`: each on its own line if `last` is, otherwise on the same line.
    fn append_flow_entries(&mut self, last: &EntrySpan, added: &[String]) {
        let text = self.text;
        let end = last.comma.map_or(last.end, |comma| comma + 1);
        let has_own_line = lines::is_first_on_line(text, last.start)
            && text[lines::skip_spaces(text, end)..].starts_with(['\r', '\n', '#']);

        for (index, entry) in added.iter().enumerate() {
            let comma = if index + 1 < added.len() || last.comma.is_some() {
                ","
            } else {
                ""
            };
            if has_own_line {
                let column = last.start - lines::line_start(text, last.start);
                self.insert_lines(
                    lines::next_line_start(text, end),
                    column,
                    &[format!("{entry}{comma}")],
                );
            } else {
                self.insert(end, &format!(" {entry}{comma}"));
            }
        }
    }
}
