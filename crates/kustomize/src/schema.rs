//! Which lists a strategic merge merges, and by which keys: the generated schema table.
//!
//! Read once, when the first merge happens. A place the table does not know has no schema; see `tables/SOURCE.md`.

use std::collections::HashMap;
use std::sync::LazyLock;

/// The schemas of fields, by the number of the definition that they are in and their name, which is empty for all others. A
/// kind has its `apiVersion kind` as name.
static TABLE: LazyLock<HashMap<(&str, &str), &str>> = LazyLock::new(|| {
    let mut table = HashMap::new();
    let mut definition = "";
    for line in include_str!("tables/merge_schema.txt").lines() {
        match line.split_once(' ') {
            Some(("D", rest)) => {
                let (number, others) =
                    rest.split_once(" {").map_or((rest, None), |(number, rest)| (number, Some(rest)));
                definition = number;
                table.extend(others.map(|others| ((number, ""), others)));
            }
            Some(("K", kind)) => drop(table.insert(("K", kind), definition)),
            Some((field, schema)) => drop(table.insert((definition, field), schema)),
            None => {}
        }
    }
    table
});

/// The schema of a place as the table writes it: `>` and the number of a definition, `{` or `[` and the schema of what a map
/// or a list holds, `.` for anything else. Behind that of a list stand how it is patched, and its merge keys.
#[derive(Debug, Clone, Copy)]
pub(super) struct Schema(&'static str);

impl Schema {
    /// Returns the schema of a kind.
    pub(super) fn of_kind(api_version: &str, kind: &str) -> Option<Self> {
        TABLE.get(&("K", format!("{api_version} {kind}").as_str())).map(|number| Self(number))
    }

    /// Returns the schema of a field.
    pub(super) fn field(self, name: &str) -> Option<Self> {
        if let Some(inner) = self.0.strip_prefix('{') {
            return Some(Self(inner));
        }
        let definition = self.0.trim_start_matches('>');
        TABLE.get(&(definition, name)).or_else(|| TABLE.get(&(definition, ""))).map(|schema| Self(schema))
    }

    /// Returns the schema of the elements of a list.
    pub(super) fn elements(self) -> Option<Self> {
        self.0.strip_prefix('[')?.split(' ').next().map(Self)
    }

    /// Returns the merge keys if the list is merged; no keys means the values themselves are merged.
    pub(super) fn merge_keys(self) -> Option<Vec<&'static str>> {
        let mut words = self.0.strip_prefix('[')?.split(' ').skip(1);
        let is_merged = words.next()?.split(',').any(|word| word == "merge");
        let keys = words.next().unwrap_or_default().split(',').filter(|key| !key.is_empty());
        is_merged.then(|| keys.collect())
    }
}
