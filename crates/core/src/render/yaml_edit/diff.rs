//! Turns the difference between the old and the new value of a document into edits of its text.
//!
//! Both values are walked together with the outline of the text, so only the entries that differ
//! are touched. The functions return `None` if an entry cannot be located, or if replacing it would
//! lose a comment.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::editor::{SourceText, TextEditor};
use super::lines;
use super::outline::{Collection, CollectionStyle, EntrySpan, has_inner_comment};
use super::write::{
    Indentation, format_block_entry, format_flow_entry, format_scalar, has_entries,
};

/// If a mapping loses the key `from` and gains `to`, the new field takes the position and comments
/// of the old one.
#[derive(Debug, Clone, Copy)]
pub struct KeyRename {
    pub(crate) from: &'static str,
    pub(crate) to: &'static str,
}

/// Edits `text`, a document with the value `old`, to have the value `new`. The caller must check
/// the result.
pub(super) fn edit_document(
    text: &str,
    old: &Value,
    new: &Value,
    renames: &[KeyRename],
) -> Option<String> {
    let source = SourceText::new(text);
    let root = Collection::parse_root(&source.text)?;
    let mut writer = DiffWriter {
        editor: source.edit(),
        renames,
        is_json: root.is_json(&source.text),
    };

    writer.update_collection(
        &root,
        old,
        new,
        Indentation::detect(text, Indentation::DEFAULT),
    )?;
    Some(writer.editor.finish())
}

/// The entries that a collection loses and gains.
#[derive(Default)]
struct EntryChanges<'a> {
    /// Indices in ascending order.
    removed: Vec<usize>,
    /// Keys and values. List items have no key.
    added: Vec<(Option<&'a str>, &'a Value)>,
}

/// How the entries of one collection are formatted.
#[derive(Clone, Copy)]
struct EntryFormat {
    style: CollectionStyle,
    indentation: Indentation,
}

struct DiffWriter<'a> {
    editor: TextEditor<'a>,
    renames: &'a [KeyRename],
    is_json: bool,
}

impl DiffWriter<'_> {
    fn update_collection(
        &mut self,
        collection: &Collection,
        old: &Value,
        new: &Value,
        indentation: Indentation,
    ) -> Option<()> {
        let entries = &collection.entries;
        let format = EntryFormat {
            style: collection.style,
            indentation,
        };
        let EntryChanges { removed, added } = if collection.is_list {
            self.update_items(entries, old.as_array()?, new.as_array()?, format)?
        } else {
            self.update_fields(entries, old.as_object()?, new.as_object()?, format)?
        };

        match collection.style {
            CollectionStyle::Flow => {
                let added: Vec<String> = added
                    .iter()
                    .map(|(key, value)| format_flow_entry(*key, value, self.is_json))
                    .collect();
                self.editor.edit_flow(collection, &removed, &added);
            }
            CollectionStyle::Block { column } => {
                for index in removed {
                    self.editor.remove_block_entry(&entries[index], column);
                }

                let end = self.editor.end_of_block_entry(entries.last()?, column);
                for (key, value) in added {
                    self.editor.insert_lines(
                        end,
                        column,
                        &format_block_entry(key, value, indentation),
                    );
                }
            }
        }

        Some(())
    }

    /// Updates the fields that stay in a mapping, and returns those to remove and to add.
    fn update_fields<'v>(
        &mut self,
        entries: &[EntrySpan],
        old: &Map<String, Value>,
        new: &'v Map<String, Value>,
        format: EntryFormat,
    ) -> Option<EntryChanges<'v>> {
        let mut changes = EntryChanges::default();
        // `pending` starts with all new and changed fields. The loop takes out those that it writes
        // over an existing entry, and the rest are appended.
        let changed_fields = new
            .iter()
            .filter(|(key, value)| old.get(*key) != Some(value));
        let mut pending: BTreeMap<&str, &Value> = changed_fields
            .map(|(key, value)| (key.as_str(), value))
            .collect();

        for (index, entry) in entries.iter().enumerate() {
            let Some(key) = entry.key.as_deref() else {
                continue;
            };
            // The merge key `<<` is in the text, but not in the parsed value.
            let Some(old_value) = old.get(key) else {
                continue;
            };

            // Helm values can repeat a key. Only its last entry counts.
            let has_same_key = |later: &EntrySpan| later.key == entry.key;
            if pending.contains_key(key) && entries[index + 1..].iter().any(has_same_key) {
                continue;
            }

            if let Some(new_value) = pending.remove(key) {
                self.update_entry(entry, old_value, new_value, format)?;
            } else if !new.contains_key(key) {
                // The field is gone. If it was renamed, its successor takes its position.
                let rename = self
                    .renames
                    .iter()
                    .find(|rename| rename.from == key && !old.contains_key(rename.to));
                match rename.and_then(|rename| pending.remove_entry(rename.to)) {
                    Some((new_key, new_value)) => {
                        self.replace_entry(entry, Some(new_key), new_value, format)?;
                    }
                    None => changes.removed.push(index),
                }
            }
        }

        changes
            .added
            .extend(pending.into_iter().map(|(key, value)| (Some(key), value)));
        Some(changes)
    }

    /// Updates the items that stay in a list, and returns those to remove and to append.
    ///
    /// Items are matched by position. A list that shrinks loses the items just before its unchanged
    /// tail. For example, from `[a, b, c, d]` to `[x, d]`, the tail is `d`: `a` becomes `x`, and
    /// `b` and `c` are removed.
    fn update_items<'v>(
        &mut self,
        entries: &[EntrySpan],
        old: &[Value],
        new: &'v [Value],
        format: EntryFormat,
    ) -> Option<EntryChanges<'v>> {
        if entries.len() != old.len() {
            return None;
        }

        let mut changes = EntryChanges::default();
        let mut matched_count = old.len();
        if new.len() < old.len() {
            let tail_length = old
                .iter()
                .rev()
                .zip(new.iter().rev())
                .take_while(|(old, new)| old == new)
                .count();
            matched_count = new.len() - tail_length;
            changes
                .removed
                .extend(matched_count..old.len() - tail_length);
        } else {
            changes
                .added
                .extend(new[old.len()..].iter().map(|item| (None, item)));
        }

        for index in (0..matched_count).filter(|&index| old[index] != new[index]) {
            self.update_entry(&entries[index], &old[index], &new[index], format)?;
        }
        Some(changes)
    }

    /// Edits inside the value if it stays a mapping or stays a list, and replaces the value
    /// otherwise.
    fn update_entry(
        &mut self,
        entry: &EntrySpan,
        old: &Value,
        new: &Value,
        format: EntryFormat,
    ) -> Option<()> {
        let text = self.editor.text;
        let is_same_type = std::mem::discriminant(old) == std::mem::discriminant(new);
        let children = if is_same_type && has_entries(old) {
            entry.children(text)
        } else {
            None
        };
        let Some(children) = children else {
            return self.replace_value(entry, new, format);
        };

        let mut indentation = format.indentation;
        if children.style != CollectionStyle::Flow {
            indentation = Indentation::detect(
                &text[lines::line_start(text, entry.start)..entry.end],
                indentation,
            );
            if !has_entries(new) {
                // Without `{}` or `[]`, a block that lost all its entries would be null.
                self.editor.insert(entry.value_start, &format!(" {new}"));
            }
        }

        self.update_collection(&children, old, new, indentation)
    }

    /// Replaces the value of an entry. Where possible, the key and the spacing stay as they are
    /// written.
    fn replace_value(
        &mut self,
        entry: &EntrySpan,
        value: &Value,
        format: EntryFormat,
    ) -> Option<()> {
        let text = self.editor.text;
        let span = entry.value_span(text);
        let is_on_one_line = !span.is_empty() && !text[entry.start..span.end].contains('\n');
        if !is_on_one_line || has_entries(value) {
            return self.replace_entry(entry, entry.key.as_deref(), value, format);
        }

        match format.style {
            CollectionStyle::Flow => self.editor.replace(span, &value.to_string()),
            CollectionStyle::Block { .. } => self.editor.replace(span, &format_scalar(value)),
        }
        Some(())
    }

    /// Replaces the key and the value of an entry. A comment after the old value ends up on the
    /// first new line.
    fn replace_entry(
        &mut self,
        entry: &EntrySpan,
        key: Option<&str>,
        value: &Value,
        format: EntryFormat,
    ) -> Option<()> {
        let text = self.editor.text;
        let span = entry.start..entry.value_span(text).end;
        if has_inner_comment(text, span.clone()) {
            return None;
        }

        match format.style {
            CollectionStyle::Flow => self
                .editor
                .replace(span, &format_flow_entry(key, value, self.is_json)),
            CollectionStyle::Block { column } => {
                let new_lines = format_block_entry(key, value, format.indentation);
                self.editor.replace(span, &new_lines[0]);
                self.editor.insert_lines(
                    lines::next_line_start(text, entry.end),
                    column,
                    &new_lines[1..],
                );
            }
        }

        Some(())
    }
}
