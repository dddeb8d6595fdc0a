//! Scans the source of the `plan` module to check that every finding id has a test.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use regex::Regex;

/// The findings that `discovery` creates, and that the planner only filters.
const FROM_DISCOVERY: [&str; 3] = [
    "helm-release-assumed",
    "helm-values-created",
    "helm-values-text",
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

/// Returns the ids whose constants appear in `sources`.
fn finding_ids(sources: &[String]) -> BTreeSet<String> {
    let constant = Regex::new(r"\bids::([A-Z0-9_]+)\b").unwrap();
    sources
        .iter()
        .flat_map(|source| constant.captures_iter(source))
        .map(|captures| captures[1].to_lowercase().replace('_', "-"))
        .collect()
}

#[test]
fn every_id_has_a_test() {
    let PlanSources { product, tests } = read_sources();
    let mut ids = finding_ids(&product);
    ids.retain(|id| !FROM_DISCOVERY.contains(&id.as_str()));
    assert!(ids.len() > 50, "the sources are read wrongly: {ids:?}");

    let is_tested = |id: &str| tests.iter().any(|test| test.contains(&format!("\"{id}\"")));
    let untested: Vec<_> = ids.iter().filter(|id| !is_tested(id)).collect();
    assert!(
        untested.is_empty(),
        "no test in core/src/plan/tests triggers {untested:?}"
    );
}
