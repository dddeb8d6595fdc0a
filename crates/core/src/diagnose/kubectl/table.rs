//! Splits the tables of `kubectl get` and k9s into rows.
//!
//! Chats and forums collapse the spaces between columns, and a cell can be empty. So a cell is
//! recognized by its form, not by its position.

use std::sync::LazyLock;

use regex::Regex;

use super::inspection::is_object_name;
use crate::diagnose::text::line_text::regex;

/// k9s marks the sorted column with an arrow.
static HEADER: LazyLock<Regex> = LazyLock::new(|| {
    regex(r"^\s*(?:NAMESPACE|NAME|LAST SEEN)[↑↓]?(?:\s+[A-Z%][A-Z%/()↑↓-]*)+\s*$")
});
/// Matches the title of a table in k9s, such as `Pods(shop)[3]`.
static TITLE: LazyLock<Regex> = LazyLock::new(|| regex(r"\w\((?<namespace>[a-z0-9-]+)\)\[\d+\]"));
/// Matches the namespace option of a command, such as `-n shop`, before any pipe.
static NAMESPACE_OPTION: LazyLock<Regex> = LazyLock::new(|| {
    regex(r"^(?:[^|]*\s)?(?<option>(?:-n|--namespace)[\s=]*(?<namespace>[a-z0-9-]+))")
});
/// Matches `1/2`, the ready containers of a pod or the completions of a Job.
static FRACTION: LazyLock<Regex> = LazyLock::new(|| regex(r"^\d+/\d+$"));
static AGE: LazyLock<Regex> = LazyLock::new(|| regex(r"^(?:\d{1,4}[ydhms]){1,2}$"));

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TableKind {
    Backups,
    Restores,
    Pods,
    Jobs,
}

pub(super) struct Table<'a> {
    pub(super) kind: TableKind,
    pub(super) rows: Vec<Row<'a>>,
}

pub(super) struct Row<'a> {
    /// The index of its line.
    pub(super) index: usize,
    pub(super) namespace: Option<&'a str>,
    pub(super) name: &'a str,
    /// The words after the name.
    pub(super) cells: Vec<&'a str>,
}

impl<'a> Row<'a> {
    fn parse(index: usize, line: &'a str, has_namespace: bool) -> Option<Self> {
        let mut words = line.split_whitespace();
        let namespace = if has_namespace {
            Some(words.next()?)
        } else {
            None
        };
        // `kubectl get` writes the kind before each name if it lists several kinds.
        let name = words.next()?.rsplit('/').next()?;
        let row = Self {
            index,
            namespace,
            name,
            cells: words.collect(),
        };
        let is_name = is_object_name(name) && name.contains(char::is_alphabetic);
        (is_name && row.age().is_some()).then_some(row)
    }

    /// Returns the first word with a capital letter, or an empty text if there is no status.
    pub(super) fn status(&self) -> &'a str {
        let mut cells = self.cells.iter().copied();
        cells
            .find(|cell| cell.starts_with(char::is_uppercase))
            .unwrap_or_default()
    }

    pub(super) fn fraction(&self) -> Option<(&'a str, &'a str)> {
        self.cells
            .iter()
            .take(2)
            .find(|cell| FRACTION.is_match(cell))?
            .split_once('/')
    }

    pub(super) fn age(&self) -> Option<&'a str> {
        self.cells.iter().copied().rfind(|cell| is_age(cell))
    }

    pub(super) fn age_in_seconds(&self) -> u64 {
        let parts = self
            .age()
            .unwrap_or_default()
            .split_inclusive(char::is_alphabetic);
        parts
            .map(|part| {
                let (number, unit) = part.split_at(part.len() - 1);
                let seconds = match unit {
                    "y" => 365 * 24 * 3600,
                    "d" => 24 * 3600,
                    "h" => 3600,
                    "m" => 60,
                    _ => 1,
                };
                number.parse::<u64>().unwrap_or_default() * seconds
            })
            .sum()
    }

    /// Returns the row without the padding of its columns.
    pub(super) fn text(&self) -> String {
        let words: Vec<&str> = self
            .namespace
            .into_iter()
            .chain([self.name])
            .chain(self.cells.iter().copied())
            .collect();
        words.join(" ")
    }
}

pub(in crate::diagnose) fn is_header(line: &str) -> bool {
    (line.contains("NAME") || line.contains("LAST SEEN")) && HEADER.is_match(line)
}

pub(super) fn is_age(cell: &str) -> bool {
    cell.ends_with(['y', 'd', 'h', 'm', 's'])
        && cell.starts_with(char::is_numeric)
        && AGE.is_match(cell)
}

/// Returns the tables of the kinds that are understood. The last one has the pods that appear
/// without a header, as after `grep`.
pub(super) fn find_all<'a>(lines: &[&'a str]) -> Vec<Table<'a>> {
    let mut tables = Vec::new();
    let mut loose_pods = Vec::new();
    let mut index = 0;
    while let Some(line) = lines.get(index) {
        if let Some(kind) = parse_header(line) {
            let has_namespace = line.trim_start().starts_with("NAMESPACE");
            let namespace = lines[..index].last().copied().and_then(find_namespace);
            let rows: Vec<Row<'_>> = (index + 1..lines.len())
                .map_while(|index| Row::parse(index, lines[index], has_namespace))
                .map(|row| Row {
                    namespace: row.namespace.or(namespace),
                    ..row
                })
                .collect();
            index += rows.len();
            tables.push(Table { kind, rows });
        } else {
            let mut rows = [true, false]
                .into_iter()
                .filter_map(|has_namespace| Row::parse(index, line, has_namespace));
            loose_pods.extend(
                rows.find(|row| {
                    row.fraction().is_some() && row.cells.get(1) == Some(&row.status())
                }),
            );
        }
        index += 1;
    }

    tables.push(Table {
        kind: TableKind::Pods,
        rows: loose_pods,
    });
    tables
}

/// Returns the namespace in the title or the command above a table.
fn find_namespace(line: &str) -> Option<&str> {
    let captures = TITLE
        .captures(line)
        .or_else(|| NAMESPACE_OPTION.captures(line))?;
    Some(captures.name("namespace")?.as_str())
}

/// Returns the part of a command that selects the namespace.
pub(in crate::diagnose) fn find_namespace_option(command: &str) -> Option<&str> {
    Some(NAMESPACE_OPTION.captures(command)?.name("option")?.as_str())
}

fn parse_header(line: &str) -> Option<TableKind> {
    if !is_header(line) {
        return None;
    }
    let kinds = [
        (["CLUSTER", "DESTINATION"], TableKind::Backups),
        (["CLUSTER", "COMPLETED"], TableKind::Restores),
        (["READY", "RESTARTS"], TableKind::Pods),
        (["COMPLETIONS", "DURATION"], TableKind::Jobs),
    ];
    let (_, kind) = kinds
        .into_iter()
        .find(|(columns, _)| columns.iter().all(|column| line.contains(column)))?;
    Some(kind)
}
