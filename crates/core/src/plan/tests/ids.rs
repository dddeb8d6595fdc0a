//! Scans the source of the `plan` module to check that every finding id has a test.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The source text that precedes a finding id.
const ID_PREFIXES: &[&str] = &[
    "Finding::new(",
    "Finding::refuse(",
    "Finding::warn(",
    "Finding::note(",
    "id: ",
    "add(",
    "let id = ",
];

/// The contents of the module's files.
struct PlanSources {
    product: Vec<String>,
    tests: Vec<String>,
}

fn read_sources() -> PlanSources {
    let mut folders = vec![PathBuf::from(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/src/plan"
    ))];
    let mut product = Vec::new();
    let mut tests = Vec::new();

    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            let is_test = path.components().any(|part| part.as_os_str() == "tests");
            if path.is_dir() {
                folders.push(path);
            } else if is_test {
                tests.push(read_without_unit_tests(&path));
            } else {
                product.push(read_without_unit_tests(&path));
            }
        }
    }

    PlanSources { product, tests }
}

fn read_without_unit_tests(path: &Path) -> String {
    let text = std::fs::read_to_string(path).unwrap();
    text.split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap()
        .to_owned()
}

/// Returns the content of the string literal at the start of `text`.
fn leading_literal(text: &str) -> Option<&str> {
    text.trim_start().strip_prefix('"')?.split('"').next()
}

fn finding_ids(source: &str) -> impl Iterator<Item = &str> {
    let matches = ID_PREFIXES
        .iter()
        .flat_map(|prefix| source.match_indices(prefix));
    matches.filter_map(|(start, prefix)| leading_literal(&source[start + prefix.len()..]))
}

#[test]
fn every_id_has_a_test() {
    let PlanSources { product, tests } = read_sources();
    let ids: BTreeSet<&str> = product
        .iter()
        .flat_map(|source| finding_ids(source))
        .collect();
    assert!(ids.len() > 50, "the sources are read wrongly: {ids:?}");

    let is_tested = |id: &&&str| tests.iter().any(|test| test.contains(&format!("\"{id}\"")));
    let untested: Vec<_> = ids.iter().filter(|id| !is_tested(id)).collect();
    assert!(
        untested.is_empty(),
        "no test in core/src/plan/tests triggers {untested:?}"
    );
}

#[test]
fn every_finding_has_an_id_that_the_scan_can_see() {
    // If the next parenthesis is further away, the match is not a call such as `Finding::warn(`.
    const CONSTRUCTOR_LENGTH_LIMIT: usize = 20;

    for source in read_sources().product {
        for (start, _) in source.match_indices("Finding::") {
            let Some((_, arguments)) = source[start..]
                .split_once('(')
                .filter(|(constructor, _)| constructor.len() < CONSTRUCTOR_LENGTH_LIMIT)
            else {
                continue;
            };

            // A variable `id` is fine too: the last three `ID_PREFIXES` find where it gets its
            // value.
            let is_scannable =
                leading_literal(arguments).is_some() || arguments.trim_start().starts_with("id,");
            assert!(is_scannable, "{}", &arguments[..60.min(arguments.len())]);
        }
    }
}
