//! Sets values in a manifest that a person wrote. Changes the lines of these values and no other, and parses every result: it has
//! to say what is wanted and nothing else.

mod lines;
#[cfg(test)]
mod tests;
mod write;

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::kustomize::encoding;
use crate::model::yaml;
use lines::Lines;
pub(super) use write::write_document;

/// A value to set at a path of keys and positions; `None` takes it out.
#[derive(Debug, Clone, PartialEq)]
struct Edit {
    path: Vec<String>,
    value: Option<Value>,
}

/// Returns a manifest in which the part at `path` of one document changes as from `was` to `now`. Returns `None` if that cannot be
/// done by changing lines of this part alone.
pub fn changed(
    file: &[u8],
    is_subject: impl Fn(&Value) -> bool,
    path: &[&str],
    (was, now): (&Value, &Value),
) -> Option<Vec<u8>> {
    let mut text = encoding::text(file).ok()?.into_owned();
    let mut documents = yaml::documents(&text).ok()?;
    let subjects: Vec<usize> = (0..documents.len()).filter(|at| is_subject(&documents[*at])).collect();
    let [subject] = subjects.as_slice() else { return None };
    let mut edits = Vec::new();
    differences(was, now, &path.iter().map(ToString::to_string).collect::<Vec<_>>(), &mut edits);
    // What takes the place of a field needs to see it.
    edits.sort_by_key(|edit| edit.value.is_none());
    for edit in edits {
        set(&mut documents[*subject], &edit.path, edit.value.clone())?;
        // If the lines of the value cannot be changed, as in flow style, those around it may be.
        let depths = (path.len() + 1..=edit.path.len()).rev();
        text = depths.into_iter().find_map(|depth| {
            let path = &edit.path[..depth];
            let value = path.iter().try_fold(&documents[*subject], |value, key| child(value, key));
            let is_it = |text: &String| yaml::documents(text).is_ok_and(|said| said == documents);
            Lines::of(&text).with(path, value).find(is_it)
        })?;
    }
    Some(encoding::encoded_like(file, &text))
}

/// Collects what differs between two values, as deep as it can be told. Lists of different lengths differ as a whole.
fn differences(was: &Value, now: &Value, path: &[String], found: &mut Vec<Edit>) {
    let below = |key: &str| [path, &[key.to_owned()]].concat();
    match (was, now) {
        (Value::Object(was), Value::Object(now)) => {
            for key in was.keys().chain(now.keys()).collect::<BTreeSet<_>>() {
                match (was.get(key), now.get(key)) {
                    (Some(was), Some(now)) => differences(was, now, &below(key), found),
                    (_, now) => found.push(Edit { path: below(key), value: now.cloned() }),
                }
            }
        }
        (Value::Array(was), Value::Array(now)) if was.len() == now.len() => {
            for (index, (was, now)) in was.iter().zip(now).enumerate() {
                differences(was, now, &below(&index.to_string()), found);
            }
        }
        _ if was == now => {}
        _ => found.push(Edit { path: path.to_vec(), value: Some(now.clone()) }),
    }
}

/// Returns what a mapping or list has under a key or position.
fn child<'a>(value: &'a Value, key: &str) -> Option<&'a Value> {
    match value {
        Value::Array(items) => items.get(key.parse::<usize>().ok()?),
        _ => value.get(key),
    }
}

/// Sets a value, or takes it out; parents that are missing are created. Returns `None` if a parent is neither mapping nor list.
fn set(value: &mut Value, path: &[String], new: Option<Value>) -> Option<()> {
    let (last, parents) = path.split_last()?;
    let mut at = value;
    for key in parents {
        at = match at {
            Value::Array(items) => items.get_mut(key.parse::<usize>().ok()?)?,
            Value::Object(fields) => fields.entry(key.as_str()).or_insert_with(|| Value::Object(Map::new())),
            _ => return None,
        };
    }
    match (at, new) {
        (Value::Array(items), Some(new)) => *items.get_mut(last.parse::<usize>().ok()?)? = new,
        (Value::Object(fields), Some(new)) => drop(fields.insert(last.clone(), new)),
        (Value::Object(fields), None) => drop(fields.remove(last)),
        _ => return None,
    }
    Some(())
}
