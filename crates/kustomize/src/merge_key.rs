//! The merge key `<<`, as each go-yaml dialect expands it.

use super::error::{Result, invalid, unsupported};
use super::node::{Map, Node, Scalar, Tag};
use super::resolve::Dialect;

/// Returns `map` with its merge keys expanded.
pub(super) fn expand(mut map: Map, dialect: Dialect) -> Result<Map> {
    let is_merge = |key: &Scalar| key.tag == Tag::Merge;
    let marks = map.entries.iter().filter(|(key, _)| &*key.value == "<<");
    match marks.clone().count() {
        0 => return Ok(map),
        _ if !marks.clone().all(|(key, _)| is_merge(key)) => return Err(unsupported("a quoted `<<` key")),
        2.. if dialect == Dialect::V3 => return Err(invalid("duplicate merge key")),
        _ => {}
    }
    // In version 2 keys and merges take effect in the order they stand; in version 3 the mapping's own keys win.
    if dialect == Dialect::V3 {
        map.entries.sort_by_key(|(key, _)| !is_merge(key));
    }
    let mut merged = Map { entries: Vec::new(), is_flow: map.is_flow };
    for (key, value) in map.entries {
        if !is_merge(&key) {
            put(&mut merged, (key, value));
            continue;
        }
        let sources = if let Node::List(list) = value { list.items } else { vec![value] };
        // Of several merged mappings the first wins.
        for source in sources.into_iter().rev() {
            let Node::Map(source) = source else {
                return Err(invalid("map merge requires a map or a sequence of maps as the value"));
            };
            source.entries.into_iter().for_each(|entry| put(&mut merged, entry));
        }
    }
    Ok(merged)
}

/// Sets a key, replacing one of the same text.
fn put(map: &mut Map, (key, value): (Scalar, Node)) {
    match map.entries.iter_mut().find(|(name, _)| name.value == key.value) {
        Some(entry) => *entry = (key, value),
        None => map.entries.push((key, value)),
    }
}
