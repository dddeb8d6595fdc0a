//! `docs/findings.md` has a row for each finding that the program can show, and no other row.

use std::collections::BTreeSet;

use leeward::diagnose::Cause;

use crate::project::layers::rooms;

/// What comes before the id of a finding in the sources.
const BEFORE: [&str; 9] = [
    "Finding::of(",
    "Finding::refuse(",
    "Finding::warn(",
    "Finding::note(",
    "finding(",
    "remark(",
    "add(",
    "let id = ",
    "_ID: &str = ",
];

/// Returns the word in quotes at the start of a text.
fn quoted(text: &str) -> Option<&str> {
    text.trim_start().strip_prefix('"')?.split('"').next()
}

/// Returns the ids that a source names.
fn ids(source: &str) -> Vec<String> {
    let places = BEFORE.iter().flat_map(|before| source.match_indices(before));
    let is_id = |word: &&str| word.starts_with(|c: char| c.is_ascii_lowercase()) && !word.contains(['.', ' ', '`']);
    places.filter_map(|(at, before)| quoted(&source[at + before.len()..])).filter(is_id).map(str::to_owned).collect()
}

/// Returns the first words in backticks of the rows of a page's tables.
fn rows(page: &str) -> Vec<String> {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page);
    let text = std::fs::read_to_string(path).unwrap();
    let row = |line: &str| line.strip_prefix("| `")?.split('`').next().map(str::to_owned);
    text.lines().filter_map(row).collect()
}

#[test]
fn the_page_of_findings_lists_each_one_once_and_in_order() {
    let rooms = rooms();
    let sources: Vec<&String> = rooms.values().flatten().map(|(_, text)| text).collect();
    let known: BTreeSet<String> = sources.iter().flat_map(|text| ids(text)).collect();
    let listed = rows("findings.md");
    let unique: BTreeSet<String> = listed.iter().cloned().collect();
    let missing: Vec<_> = known.difference(&unique).collect();
    let gone: Vec<_> = unique.difference(&known).collect();
    assert!(missing.is_empty() && gone.is_empty(), "not in docs/findings.md: {missing:?}; no longer shown: {gone:?}");
    assert_eq!(listed.len(), unique.len(), "a finding is listed twice");
    let n_tables = listed.windows(2).filter(|pair| pair[0] > pair[1]).count() + 1;
    assert_eq!(n_tables, 3, "the rows of a table are not in order");
}

#[test]
fn the_id_of_each_finding_can_be_read_in_the_sources() {
    for (path, text) in rooms().values().flatten() {
        for (at, before) in BEFORE[..4].iter().flat_map(|before| text.match_indices(before)) {
            let id = text[at + before.len()..].split(',').next().unwrap().trim();
            assert!(id.starts_with('"') || id == "id" || id.ends_with("_ID"), "{}: {before}{id}", path.display());
        }
    }
}

#[test]
fn the_page_of_diagnose_lists_each_cause() {
    let listed = rows("diagnose.md");
    let missing: Vec<_> = Cause::ALL.iter().filter(|cause| !listed.iter().any(|row| row == cause.name())).collect();
    assert!(missing.is_empty(), "not in docs/diagnose.md: {missing:?}");
}
