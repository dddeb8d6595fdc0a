//! Expands the YAML merge key `<<`, which copies the fields of other mappings. go-yaml v2 and v3
//! differ in precedence.

use super::error::{Result, invalid, unsupported};
use super::node::{Map, Node, Scalar, Tag};
use super::resolve::Dialect;

/// Returns `map` with its merge keys expanded.
pub(super) fn expand(mut map: Map, dialect: Dialect) -> Result<Map> {
    let is_merge = |key: &Scalar| key.tag == Tag::Merge;
    let merge_entries = map.entries.iter().filter(|(key, _)| &*key.value == "<<");
    match merge_entries.clone().count() {
        0 => return Ok(map),
        _ if !merge_entries.clone().all(|(key, _)| is_merge(key)) => {
            return Err(unsupported("a quoted `<<` key"));
        }
        2.. if dialect == Dialect::V3 => return Err(invalid("duplicate merge key")),
        _ => {}
    }

    // In v2, later entries override earlier ones. In v3, the mapping's own keys always override
    // merged ones.
    if dialect == Dialect::V3 {
        // Move the merge key to the front (`false` sorts first), so that all own keys come later.
        map.entries.sort_by_key(|(key, _)| !is_merge(key));
    }

    let mut merged = Map {
        entries: Vec::new(),
        is_flow: map.is_flow,
    };
    for (key, value) in map.entries {
        if !is_merge(&key) {
            set_entry(&mut merged, key, value);
            continue;
        }

        let sources = if let Node::List(list) = value {
            list.items
        } else {
            vec![value]
        };

        // If several mappings are merged, the first one wins, so it is written last.
        for source in sources.into_iter().rev() {
            let Node::Map(source) = source else {
                return Err(invalid(
                    "map merge requires a map or a sequence of maps as the value",
                ));
            };
            for (key, value) in source.entries {
                set_entry(&mut merged, key, value);
            }
        }
    }

    Ok(merged)
}

fn set_entry(map: &mut Map, key: Scalar, value: Node) {
    match map
        .entries
        .iter_mut()
        .find(|(name, _)| name.value == key.value)
    {
        Some(entry) => *entry = (key, value),
        None => map.entries.push((key, value)),
    }
}
