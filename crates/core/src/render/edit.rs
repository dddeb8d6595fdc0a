//! The activation edit: inserts one item into `components` or `patches` of a user's kustomization, and takes it out again.
//! Whole lines go in and come out where a person would put them, and every result is parsed: it has to say what the file
//! said before, the one item apart. Must never change or drop a byte that the user wrote: what cannot be proven is refused.

mod flow;
mod item;
#[cfg(test)]
mod laws;
mod source;
#[cfg(test)]
mod tests;

pub use item::{Item, PatchTarget};

use serde_json::{Map, Value};

use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::model::yaml;
use source::{ListEntry, Removal, Source};

/// Returns `file` with the item as the last element of its list; the list is created at the end of the document when it
/// is absent. Only inserts bytes. A file that lists the item already is returned as it is.
///
/// # Errors
/// Refuses files that cannot be edited for sure: flow style, shared anchors, several documents, broken YAML.
pub fn insert(file: &[u8], item: &Item) -> Result<Vec<u8>, Failure> {
    let is_hidden = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}');
    if item.lines().concat().contains(is_hidden) {
        return Err(refused(format!("`{}` or its target has a hidden character", item.path.escape_debug())));
    }
    let text = encoding::text(file).map_err(refused)?;
    let source = Source::read(&text)?;
    let key = item.key();
    let mut wanted = source.fields.clone();
    let list = wanted.entry(spelling(&source.fields, key)).or_insert(Value::Null);
    if list.is_null() {
        *list = Value::Array(Vec::new());
    }
    let elements = list.as_array_mut().ok_or_else(|| unproven(&text, item))?;
    match elements.iter().find(|listed| names(listed, &item.path)) {
        Some(listed) if item.target.is_none() || *listed == item.value() => return Ok(file.to_vec()),
        Some(_) => {
            let fact = format!("`{}` is listed in `{key}` with another target", item.path);
            return Err(refused(fact).hint(format!("restore the `target` of `{}` from Git", item.path)));
        }
        None => elements.push(item.value()),
    }
    let proven = source.insertions(item).find(|after| says(after, &wanted));
    proven.map(|after| encoded(file, &after)).ok_or_else(|| unproven(&text, item))
}

/// Returns `file` without the entry for `path`, or `None` if there is no such entry.
///
/// The entry is found by its value, so a tool may have reformatted the file since [`insert`] wrote it.
///
/// # Errors
/// Refuses a file that is not one mapping, or in which other values would change too, for example through an alias.
pub fn take_back(file: &[u8], path: &str) -> Result<Option<Vec<u8>>, Failure> {
    let text = encoding::text(file).map_err(refused)?;
    let source = Source::read(&text)?;

    for key in item::KEYS {
        let spelled = spelling(&source.fields, key);
        let elements = source.fields.get(&spelled).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
        let Some(index) = elements.iter().position(|listed| names(listed, path)) else { continue };

        let mut remaining = elements.to_vec();
        let entry = ListEntry { key, index, item: Item::of(&remaining.remove(index)), is_only: remaining.is_empty() };
        let is_exact = |removal: &Removal| {
            let mut wanted = source.fields.clone();
            if removal.with_key {
                wanted.remove(&spelled);
            } else {
                wanted[&spelled] = if entry.is_only { Value::Null } else { remaining.clone().into() };
            }
            says(&removal.text, &wanted)
        };

        let removal = source.remove_entry(&entry).filter(is_exact).ok_or_else(|| {
            refused(format!("cannot edit the entry `{path}` of `{key}` without changing the rest of the file"))
                .hint(format!("keep the entry, and write `{key}:` as a block list without anchors or aliases"))
        })?;
        return Ok(Some(encoded(file, &removal.text)));
    }

    Ok(None)
}

/// Returns a text as a file in the encoding, and with the byte order mark, of another.
fn encoded(file: &[u8], text: &str) -> Vec<u8> {
    let mark = "\u{feff}".as_bytes();
    let mark = if file.starts_with(mark) { mark } else { &[] };
    [mark, &encoding::encoded_like(file, text)].concat()
}

/// Returns whether a text says some fields and nothing else.
fn says(text: &str, fields: &Map<String, Value>) -> bool {
    yaml::documents(text).is_ok_and(|said| matches!(said.as_slice(), [Value::Object(said)] if said == fields))
}

/// Returns a key as the file spells it, else as leeward does: kustomize takes it in any case.
fn spelling(fields: &Map<String, Value>, key: &str) -> String {
    fields.keys().find(|known| known.eq_ignore_ascii_case(key)).map_or(key, String::as_str).to_owned()
}

/// Returns whether a list element is known by a path, however that is spelled.
fn names(listed: &Value, path: &str) -> bool {
    let bare = |path: &str| path.trim_start_matches("./").trim_end_matches('/').to_owned();
    listed.as_str().or_else(|| listed["path"].as_str()).is_some_and(|listed| bare(listed) == bare(path))
}

/// The refusal of an item that fits nowhere, as in a list of flow style or behind a block scalar that ends the file.
fn unproven(text: &str, item: &Item) -> Failure {
    let key = item.key();
    if text.trim_start().starts_with('{') {
        return refused("the file is written in JSON or flow style").hint("write one `key:` per line, without braces");
    }
    let failure = refused(format!("cannot add a line to `{key}` without changing the rest of the file"));
    if text.ends_with('\n') {
        failure.hint(format!("write `{key}:` as a block list, one `- …` per line"))
    } else {
        failure.hint("end the last line of the file with a line break")
    }
}
