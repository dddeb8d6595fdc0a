//! Lists what belongs at the top of the repository.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const ENTRIES: [&str; 19] = [
    ".cargo",
    ".ci",
    ".clippy.toml",
    ".github",
    ".gitignore",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "README.md",
    "build.rs",
    "crates",
    "docs",
    "overlays",
    "packaging",
    "src",
    "templates",
    "tests",
];

/// Returns the names that Git tracks, or in a source archive all except the build folder.
fn list_entries(top: &Path) -> BTreeSet<String> {
    if !top.join(".git").exists() {
        return std::fs::read_dir(top)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .filter(|name| name != "target")
            .collect();
    }

    let output = Command::new("git")
        .current_dir(top)
        .args(["ls-files", "-z"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout)
        .split_terminator('\0')
        .map(|path| path.split('/').next().unwrap().to_owned())
        .collect()
}

#[test]
fn the_top_level_has_only_the_listed_entries() {
    let entries = list_entries(Path::new(env!("CARGO_MANIFEST_DIR")));

    assert_eq!(Vec::from_iter(entries), ENTRIES);
}
