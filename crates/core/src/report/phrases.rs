//! Formats counts and lists for messages.

use std::collections::BTreeMap;
use std::fmt::Display;

pub use crate::model::name::abbreviate_list;

/// Returns, for example, `1 backup failed` or `2 backups failed`.
pub(super) fn pluralize(
    count: impl Copy + Display + From<u8> + PartialEq,
    singular: &str,
    plural: &str,
) -> String {
    format!(
        "{count} {}",
        if count == 1.into() { singular } else { plural }
    )
}

/// Returns the names in backticks, separated by commas.
pub(super) fn quote_names(names: &[String]) -> String {
    format!("`{}`", names.join("`, `"))
}

/// Groups values by their keys, in the order in which the keys first appear.
pub(super) fn group_by_key<K: PartialEq, V>(
    pairs: impl IntoIterator<Item = (K, V)>,
) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(existing, _)| *existing == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }

    groups
}

/// Like [`group_by_key`], but fast even if there are many keys.
pub(super) fn group_by_ordered_key<K: Ord + Clone, V>(
    pairs: impl IntoIterator<Item = (K, V)>,
) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    let mut positions = BTreeMap::new();
    for (key, value) in pairs {
        let position = *positions.entry(key).or_insert_with_key(|key| {
            groups.push((key.clone(), Vec::new()));
            groups.len() - 1
        });
        groups[position].1.push(value);
    }

    groups
}
