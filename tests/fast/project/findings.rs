//! Checks that `docs/findings.md` lists exactly the findings (refusals, warnings and notes) that
//! leeward can report.
//!
//! The code has no central list of finding ids, so these tests search the source text for them.

use std::collections::BTreeSet;

use leeward::diagnose::Cause;

use super::sources::{SourceFile, source_files};

const FINDING_CONSTRUCTORS: [&str; 4] = [
    "Finding::new(",
    "Finding::refuse(",
    "Finding::warn(",
    "Finding::note(",
];
/// Other source text that precedes a finding id: helper functions, variables and constants.
const OTHER_ID_PREFIXES: [&str; 5] = ["finding(", "remark(", "add(", "let id = ", "_ID: &str = "];

/// Returns the content of the string literal at the start of `text`.
fn leading_literal(text: &str) -> Option<&str> {
    text.trim_start().strip_prefix('"')?.split('"').next()
}

fn find_finding_ids(source: &str) -> Vec<String> {
    let matches = FINDING_CONSTRUCTORS
        .iter()
        .chain(&OTHER_ID_PREFIXES)
        .flat_map(|prefix| source.match_indices(prefix));
    let is_id = |word: &&str| {
        word.starts_with(|c: char| c.is_ascii_lowercase()) && !word.contains(['.', ' ', '`'])
    };

    matches
        .filter_map(|(offset, prefix)| leading_literal(&source[offset + prefix.len()..]))
        .filter(is_id)
        .map(str::to_owned)
        .collect()
}

/// Returns the first cell of each table row in a page of `docs/`, if that cell is code.
fn table_keys(page: &str) -> Vec<String> {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("docs")
        .join(page);
    let text = std::fs::read_to_string(path).unwrap();
    let row = |line: &str| {
        line.strip_prefix("| `")?
            .split('`')
            .next()
            .map(str::to_owned)
    };

    text.lines().filter_map(row).collect()
}

#[test]
fn the_page_of_findings_lists_each_one_once_and_in_order() {
    let in_code: BTreeSet<String> = source_files()
        .iter()
        .flat_map(|file| find_finding_ids(&file.text))
        .collect();
    let listed = table_keys("findings.md");
    let unique: BTreeSet<String> = listed.iter().cloned().collect();

    let missing: Vec<_> = in_code.difference(&unique).collect();
    let obsolete: Vec<_> = unique.difference(&in_code).collect();
    assert!(
        missing.is_empty() && obsolete.is_empty(),
        "not in docs/findings.md: {missing:?}; no longer shown: {obsolete:?}"
    );
    assert_eq!(listed.len(), unique.len(), "a finding is listed twice");

    // The page has five sorted tables, so the alphabetical order starts over four times.
    let table_count = listed.windows(2).filter(|pair| pair[0] > pair[1]).count() + 1;
    assert_eq!(table_count, 5, "the rows of a table are not in order");
}

#[test]
fn no_finding_id_is_hidden_from_the_text_search() {
    for SourceFile { path, text, .. } in source_files() {
        for (offset, prefix) in FINDING_CONSTRUCTORS
            .iter()
            .flat_map(|prefix| text.match_indices(prefix))
        {
            let id = text[offset + prefix.len()..]
                .split(',')
                .next()
                .unwrap()
                .trim();
            assert!(
                id.starts_with('"') || id == "id" || id.ends_with("_ID"),
                "{}: {prefix}{id}",
                path.display()
            );
        }
    }
}

#[test]
fn the_page_of_diagnose_lists_each_cause() {
    let listed = table_keys("diagnose.md");
    let missing: Vec<_> = Cause::ALL
        .iter()
        .filter(|cause| !listed.iter().any(|row| row == cause.name()))
        .collect();
    assert!(missing.is_empty(), "not in docs/diagnose.md: {missing:?}");
}
