//! Looks up which lists of built-in Kubernetes kinds a strategic merge patch merges, and by which
//! keys.
//!
//! The data is in the generated file `tables/merge_schema.txt` (see `tables/SOURCE.md`). It has
//! three types of line:
//! - `D NUMBER` starts a type definition. An optional `{SCHEMA` applies to all fields that are not
//!   listed.
//! - `K API_VERSION KIND` names a kind that has this definition.
//! - `FIELD SCHEMA` describes a field of this definition.

use std::collections::HashMap;
use std::sync::LazyLock;

/// The parsed table. Definitions are identified by their number.
#[derive(Default)]
struct SchemaTable {
    /// The definition of each `API_VERSION KIND`.
    kinds: HashMap<&'static str, &'static str>,
    /// The schema of each listed field, by definition and field name.
    fields: HashMap<(&'static str, &'static str), &'static str>,
    /// The schema of all other fields, by definition.
    unlisted_fields: HashMap<&'static str, &'static str>,
}

static TABLE: LazyLock<SchemaTable> = LazyLock::new(|| {
    let mut table = SchemaTable::default();
    let mut definition = "";
    for line in include_str!("tables/merge_schema.txt").lines() {
        match line.split_once(' ') {
            Some(("D", rest)) => match rest.split_once(" {") {
                Some((number, default_schema)) => {
                    definition = number;
                    table.unlisted_fields.insert(number, default_schema);
                }
                None => definition = rest,
            },
            Some(("K", kind)) => {
                table.kinds.insert(kind, definition);
            }
            Some((field, schema)) => {
                table.fields.insert((definition, field), schema);
            }
            None => {}
        }
    }

    table
});

/// The schema of a node, in the notation of the table:
/// - `>NUMBER` or `NUMBER` refers to a definition.
/// - `{SCHEMA` is a map with values of that schema.
/// - `[SCHEMA STRATEGIES KEYS` is a list, with its patch strategies and merge keys.
/// - `.` is anything else.
///
/// Brackets are never closed. For example, `[>7 merge name` is a list whose elements have
/// definition 7 and are merged by `name`.
#[derive(Debug, Clone, Copy)]
pub(super) struct MergeSchema(&'static str);

impl MergeSchema {
    pub(super) fn for_kind(api_version: &str, kind: &str) -> Option<Self> {
        TABLE
            .kinds
            .get(format!("{api_version} {kind}").as_str())
            .map(|number| Self(number))
    }

    /// Returns the schema of a field.
    pub(super) fn field(self, name: &str) -> Option<Self> {
        if let Some(inner) = self.0.strip_prefix('{') {
            return Some(Self(inner));
        }
        let definition = self.0.trim_start_matches('>');
        TABLE
            .fields
            .get(&(definition, name))
            .or_else(|| TABLE.unlisted_fields.get(definition))
            .map(|schema| Self(schema))
    }

    /// Returns the schema of the elements of a list.
    pub(super) fn elements(self) -> Option<Self> {
        self.0.strip_prefix('[')?.split(' ').next().map(Self)
    }

    /// Returns the merge keys, which are empty for a list of scalars. Returns `None` if a patch
    /// replaces the list.
    pub(super) fn merge_keys(self) -> Option<Vec<&'static str>> {
        let mut words = self.0.strip_prefix('[')?.split(' ');
        let _element_schema = words.next()?;
        let strategies = words.next()?;
        let keys = words.next().unwrap_or_default();

        if !strategies.split(',').any(|strategy| strategy == "merge") {
            return None;
        }
        Some(keys.split(',').filter(|key| !key.is_empty()).collect())
    }
}
