//! Keeps the README and `docs/` accurate.

mod commands;
mod flux;
mod links;
mod scenario;
mod sessions;
mod storage;
mod transcript;

use std::path::{Path, PathBuf};

use crate::support::repo::files_below;

fn project_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Returns the paths of all documentation pages.
fn pages() -> Vec<PathBuf> {
    let in_docs = files_below(&project_path("docs"))
        .into_keys()
        .filter(|page| page.extension().is_some_and(|extension| extension == "md"))
        .map(|page| project_path("docs").join(page));
    [
        "README.md",
        "CONTRIBUTING.md",
        "CHANGELOG.md",
        "overlays/README.md",
    ]
    .into_iter()
    .map(project_path)
    .chain(in_docs)
    .collect()
}

fn read(page: &Path) -> String {
    std::fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()))
}

#[track_caller]
fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
