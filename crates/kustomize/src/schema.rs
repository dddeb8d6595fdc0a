//! Looks up which lists of built-in Kubernetes kinds a strategic merge patch merges, and by which keys.
//!
//! The data is in the generated file `tables/merge_schema.txt` (see `tables/SOURCE.md`). It has three types of line:
//! - `D NUMBER` starts a type definition. An optional `{SCHEMA` applies to all fields that are not listed.
//! - `K API_VERSION KIND` names a kind that has this definition.
//! - `FIELD SCHEMA` describes a field of this definition.

use std::collections::HashMap;
use std::sync::LazyLock;

/// Maps `(definition number, field)` to a schema. The empty field name stands for all fields that are not listed.
/// It also maps `("K", "API_VERSION KIND")` to a definition number.
static TABLE: LazyLock<HashMap<(&str, &str), &str>> = LazyLock::new(|| {
    let mut table = HashMap::new();
    let mut definition = "";
    for line in include_str!("tables/merge_schema.txt").lines() {
        match line.split_once(' ') {
            Some(("D", rest)) => match rest.split_once(" {") {
                Some((number, default_schema)) => {
                    definition = number;
                    table.insert((number, ""), default_schema);
                }
                None => definition = rest,
            },
            Some(("K", kind)) => drop(table.insert(("K", kind), definition)),
            Some((field, schema)) => drop(table.insert((definition, field), schema)),
            None => {}
        }
    }

    table
});

/// The schema of a node, in the notation of the table:
/// - `>NUMBER` refers to a definition.
/// - `{SCHEMA` is a map with values of that schema.
/// - `[SCHEMA STRATEGIES KEYS` is a list, with its patch strategies and merge keys.
/// - `.` is anything else.
#[derive(Debug, Clone, Copy)]
pub(super) struct MergeSchema(&'static str);

impl MergeSchema {
    pub(super) fn for_kind(api_version: &str, kind: &str) -> Option<Self> {
        TABLE
            .get(&("K", format!("{api_version} {kind}").as_str()))
            .map(|number| Self(number))
    }

    /// Returns the schema of a field.
    pub(super) fn field(self, name: &str) -> Option<Self> {
        if let Some(inner) = self.0.strip_prefix('{') {
            return Some(Self(inner));
        }
        let definition = self.0.trim_start_matches('>');
        TABLE
            .get(&(definition, name))
            .or_else(|| TABLE.get(&(definition, "")))
            .map(|schema| Self(schema))
    }

    /// Returns the schema of the elements of a list.
    pub(super) fn elements(self) -> Option<Self> {
        self.0.strip_prefix('[')?.split(' ').next().map(Self)
    }

    /// Returns the merge keys, which are empty for a list of scalars. Returns `None` if a patch replaces the list.
    pub(super) fn merge_keys(self) -> Option<Vec<&'static str>> {
        let mut words = self.0.strip_prefix('[')?.split(' ').skip(1);
        let is_merged = words.next()?.split(',').any(|word| word == "merge");
        let keys = words
            .next()
            .unwrap_or_default()
            .split(',')
            .filter(|key| !key.is_empty());
        is_merged.then(|| keys.collect())
    }
}
