//! Adds an item to `components` or `patches` of a user's kustomization, and removes it again.
//!
//! This is the edit that makes the files of a recovery take effect. Adding only inserts bytes, and
//! removing restores the original file.

mod item;
mod placement;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

use leeward_kustomize::encoding;
use serde_json::Value;

use super::editor::SourceText;
use super::outline::{Collection, CollectionStyle};
use super::write::format_flow_entry;
use super::{lines, parses_to};
use crate::failure::{Failure, refused};
use crate::model::yaml;
pub use item::{KustomizationItem, PatchTarget};

/// The comment on a key that leeward created. Such a key is removed together with its last item.
const CREATED_MARKER: &str = "# added by leeward";

/// Appends an item to its list, which is created at the end of the document if it is missing.
/// Returns the file unchanged if it already lists the item.
///
/// # Errors
/// Refuses invalid YAML, several documents, a list that is shared through an anchor, and
/// `components` in flow style.
pub fn insert_item(file: &[u8], item: &KustomizationItem) -> Result<Vec<u8>, Failure> {
    insert_items(file, std::slice::from_ref(item))
}

/// Like [`insert_item`] for each of `items`, in one edit. They must be distinct entries of one list.
pub fn insert_items(file: &[u8], items: &[KustomizationItem]) -> Result<Vec<u8>, Failure> {
    let Some(first) = items.first() else {
        return Ok(file.to_vec());
    };
    items.iter().try_for_each(check_characters)?;

    let text = encoding::text(file).map_err(refused)?;
    // Make the change on the parsed value first. The edited text must parse to that value.
    let mut expected = parse_mapping(&text)?;
    let key = find_key_spelling(&expected, first.key());
    let list = &mut expected[&key];
    if list.is_null() {
        *list = Value::Array(Vec::new());
    }

    let entries = list
        .as_array_mut()
        .ok_or_else(|| cannot_insert_error(&text, first))?;
    let mut missing = Vec::new();
    for item in items {
        if !is_listed(entries, item)? {
            missing.push(item);
        }
    }
    if missing.is_empty() {
        return Ok(file.to_vec());
    }
    entries.extend(missing.iter().map(|item| item.value()));

    let edited = append_to_list(&SourceText::new(&text), &key, &missing, &expected);
    edited
        .map(|edited| encoding::encode_like(file, &edited))
        .ok_or_else(|| cannot_insert_error(&text, first))
}

fn check_characters(item: &KustomizationItem) -> Result<(), Failure> {
    let is_hidden = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}');
    if item.lines().concat().contains(is_hidden) {
        return Err(refused(format!(
            "`{}` or its target has a hidden character",
            item.path.escape_debug()
        )));
    }
    Ok(())
}

/// Refuses an entry that has the path of `item` and another target.
fn is_listed(entries: &[Value], item: &KustomizationItem) -> Result<bool, Failure> {
    match entries.iter().find(|entry| has_path(entry, &item.path)) {
        None => Ok(false),
        Some(entry) if item.target.is_none() || *entry == item.value() => Ok(true),
        Some(_) => {
            let message = format!(
                "`{}` is listed in `{}` with another target",
                item.path,
                item.key()
            );
            Err(refused(message).hint(format!("restore the `target` of `{}` from Git", item.path)))
        }
    }
}

/// Returns `file` without the entry for `path`, or `None` if there is no such entry.
///
/// The entry is found by its value, so a tool may have reformatted the file since [`insert_item`]
/// wrote it.
///
/// # Errors
/// Refuses a file that is not one mapping, or in which other values would change too, for example
/// through an alias.
pub fn remove_item(file: &[u8], path: &str) -> Result<Option<Vec<u8>>, Failure> {
    let text = encoding::text(file).map_err(refused)?;
    let mut document = parse_mapping(&text)?;

    for key in [item::COMPONENTS, item::PATCHES] {
        let spelling = find_key_spelling(&document, key);
        let Some(entries) = document[&spelling].as_array() else {
            continue;
        };
        let Some(index) = entries.iter().position(|entry| has_path(entry, path)) else {
            continue;
        };

        let edited = remove_from_list(&SourceText::new(&text), &mut document, &spelling, &[index]).ok_or_else(|| {
            refused(format!("cannot edit the entry `{path}` of `{key}` without changing the rest of the file"))
                .hint(format!("keep the entry, and write `{key}:` as a block list without anchors or aliases"))
        })?;
        return Ok(Some(encoding::encode_like(file, &edited)));
    }

    Ok(None)
}

/// Like [`remove_item`] for each of `paths`, in one edit for each list.
///
/// Returns `None` if that is not possible. [`remove_item`] then removes the entries one by one, or
/// explains why it cannot.
pub fn try_remove_items(file: &[u8], paths: &[String]) -> Option<Vec<u8>> {
    let original = encoding::text(file).ok()?;
    let mut document = parse_mapping(&original).ok()?;
    let mut edited: Option<String> = None;
    let mut remaining: Vec<&String> = paths.iter().collect();

    for key in [item::COMPONENTS, item::PATCHES] {
        let spelling = find_key_spelling(&document, key);
        let Some(entries) = document[&spelling].as_array() else {
            continue;
        };

        let mut listed: Vec<Option<&str>> = entries.iter().map(listed_path).collect();
        let mut indices = Vec::new();
        for path in std::mem::take(&mut remaining) {
            let wanted = Some(trim_path(path));
            if let Some(index) = listed.iter().position(|entry| *entry == wanted) {
                listed[index] = None;
                indices.push(index);
            } else {
                remaining.push(path);
            }
        }

        if !indices.is_empty() {
            let source = SourceText::new(edited.as_deref().unwrap_or(&original));
            edited = Some(remove_from_list(
                &source,
                &mut document,
                &spelling,
                &indices,
            )?);
        }
    }

    Some(edited.map_or_else(|| file.to_vec(), |text| encoding::encode_like(file, &text)))
}

/// Returns the text with `items` at the end of the list `key`, provided that it parses to
/// `expected`.
fn append_to_list(
    source: &SourceText,
    key: &str,
    items: &[&KustomizationItem],
    expected: &Value,
) -> Option<String> {
    let text = &source.text;
    let root = Collection::parse_root(text)?;
    let field_index = root.find_field(key);

    let list = field_index.and_then(|index| root.entries[index].children(text));
    if let Some(list) = list.filter(|list| list.style == CollectionStyle::Flow) {
        // Adding to `[...]` changes a line that the user wrote, so it is the last resort. Refuse it
        // for a component, because the caller can then try an entry in `patches` instead.
        if items.first()?.key() == item::COMPONENTS {
            return None;
        }
        let entries: Vec<String> = items
            .iter()
            .map(|item| format_flow_entry(None, &item.value(), root.is_json(text)))
            .collect();
        let mut editor = source.edit();
        editor.edit_flow(&list, &[], &entries);
        return Some(editor.finish()).filter(|edited| parses_to(edited, expected));
    }

    let key_column = root.column()?;
    let is_new_list = field_index.is_none();
    let preceding_index = field_index.unwrap_or(root.entries.len() - 1);
    let dash_column =
        placement::find_dash_column(text, &root, preceding_index).unwrap_or(key_column);

    let lines: Vec<String> = items.iter().flat_map(|item| item.lines()).collect();
    for offset in placement::find_offsets(text, &root.entries[preceding_index], is_new_list) {
        let mut editor = source.edit();
        if is_new_list {
            editor.insert_lines(offset, key_column, &[format!("{key}: {CREATED_MARKER}")]);
        }
        editor.insert_lines(offset, dash_column, &lines);

        let edited = editor.finish();
        if parses_to(&edited, expected) {
            return Some(edited);
        }
    }

    None
}

/// Removes the entries at the distinct `indices` from the list `key` of `document`. Returns the text
/// without them, provided that it parses to that document.
fn remove_from_list(
    source: &SourceText,
    document: &mut Value,
    key: &str,
    indices: &[usize],
) -> Option<String> {
    let text = &source.text;
    let root = Collection::parse_root(text)?;
    let field_index = root.find_field(key)?;
    let field = &root.entries[field_index];
    let list = field.children(text)?;
    // In `[...]`, the spaces that go with an entry depend on which of its neighbours remain.
    if list.style == CollectionStyle::Flow && indices.len() > 1 {
        return None;
    }

    let last_index = *indices.last()?;
    let entry = list.entries.get(last_index)?;
    let values = document[key].as_array_mut()?;
    let removed = values.get(last_index)?.clone();
    *values = (std::mem::take(values).into_iter().enumerate())
        .filter(|(index, _)| !indices.contains(index))
        .map(|(_, value)| value)
        .collect();
    let is_emptied = list.entries.len() == indices.len();

    // Remove the key with its last entry if leeward created it. The marker comment shows that, but
    // a formatter may have dropped it. So if the entry was reformatted, a key without any comment
    // counts as created too. A wrong guess is harmless, because an empty list means the same as
    // none.
    let is_reformatted =
        !is_as_inserted(&text[entry.start..entry.end], &removed, root.is_json(text));
    let key_line = text[field.start..].lines().next()?.trim_end();
    let is_created_key =
        key_line.ends_with(CREATED_MARKER) || (is_reformatted && !key_line.contains('#'));

    let mut editor = source.edit();
    if is_emptied && is_created_key {
        document.as_object_mut()?.remove(key);
        match root.style {
            CollectionStyle::Flow => editor.edit_flow(&root, &[field_index], &[]),
            CollectionStyle::Block { .. } => editor.delete_content_lines(field.start..field.end),
        }
    } else if list.style == CollectionStyle::Flow {
        editor.edit_flow(&list, indices, &[]);
    } else {
        for &index in indices {
            let entry = list.entries.get(index)?;
            editor.delete_content_lines(entry.start..entry.end);
        }
        if is_emptied {
            // A key with nothing below it parses as null.
            document[key] = Value::Null;
        }
    }

    Some(editor.finish()).filter(|edited| parses_to(edited, document))
}

/// Returns whether the text of a list entry is still as [`insert_item`] writes it for `value`.
fn is_as_inserted(entry_text: &str, value: &Value, is_json: bool) -> bool {
    let Some(item) = KustomizationItem::from_value(value) else {
        return false;
    };
    if item.key() == item::PATCHES && entry_text == format_flow_entry(None, value, is_json) {
        return true;
    }

    let content = entry_text.lines().filter(|line| lines::is_content(line));
    content
        .map(str::trim)
        .eq(item.lines().iter().map(|line| line.trim()))
}

fn parse_mapping(text: &str) -> Result<Value, Failure> {
    let mut documents = yaml::parse_documents(text)?;
    match documents.pop() {
        Some(document) if document.is_object() && documents.is_empty() => Ok(document),
        _ => Err(refused("the file is not one mapping").hint("write one `key:` per line")),
    }
}

/// Returns `key` as the document spells it, if it has it. kustomize ignores the case of keys.
fn find_key_spelling(document: &Value, key: &str) -> String {
    let mut keys = document
        .as_object()
        .into_iter()
        .flat_map(serde_json::Map::keys);
    keys.find(|existing| existing.eq_ignore_ascii_case(key))
        .map_or(key, String::as_str)
        .to_owned()
}

/// Returns whether a list entry refers to `path`, ignoring a leading `./` and a trailing `/`.
fn has_path(entry: &Value, path: &str) -> bool {
    listed_path(entry) == Some(trim_path(path))
}

fn listed_path(entry: &Value) -> Option<&str> {
    let path = entry.as_str().or_else(|| entry["path"].as_str());
    path.map(trim_path)
}

fn trim_path(path: &str) -> &str {
    path.trim_start_matches("./").trim_end_matches('/')
}

fn cannot_insert_error(text: &str, item: &KustomizationItem) -> Failure {
    let key = item.key();
    if text.trim_start().starts_with('{') {
        return refused("the file is written in JSON or flow style")
            .hint("write one `key:` per line, without braces");
    }

    let failure = refused(format!(
        "cannot add a line to `{key}` without changing the rest of the file"
    ));
    if text.ends_with('\n') {
        failure.hint(format!(
            "write `{key}:` as a block list, one `- …` per line"
        ))
    } else {
        // If the file ends inside a block scalar, a new line ending would become part of that
        // value.
        failure.hint("end the last line of the file with a line break")
    }
}
