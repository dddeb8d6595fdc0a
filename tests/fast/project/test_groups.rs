//! Checks that `.ci/run all` reaches every test.

use std::path::Path;
use std::process::Command;

use regex::Regex;

use crate::support::repo::{Run, files_below};

const CHECKOUT: &str = env!("CARGO_MANIFEST_DIR");

/// The groups for which `.ci/run` runs ignored tests.
const IGNORED_TEST_GROUPS: [&str; 4] = ["ci", "generated", "variants", "versions"];

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(CHECKOUT).join(path)).unwrap()
}

#[test]
fn every_ignored_test_names_a_group() {
    let groups = IGNORED_TEST_GROUPS.join("|");
    let valid = Regex::new(&format!(r#"^#\[ignore = "group ({groups})[,"]"#)).unwrap();

    for folder in ["src", "crates", "tests/fast", "tests/long", "tests/support"] {
        for (path, bytes) in files_below(&Path::new(CHECKOUT).join(folder)) {
            for line in String::from_utf8_lossy(&bytes).lines().map(str::trim_start) {
                assert!(
                    !line.starts_with("#[ignore") || valid.is_match(line),
                    "{folder}/{}: the reason in {line} must start with `group {groups}`",
                    path.display()
                );
            }
        }
    }
}

#[test]
fn every_group_is_run_and_documented() {
    let script = Path::new(CHECKOUT).join(".ci/run");
    let run = Run::from_command(Command::new(script).arg("groups")).success();
    let listed: Vec<&str> = run.stdout.lines().collect();

    let real_tests = read("tests/real/groups.rs");
    let real_groups: Vec<&str> = Regex::new(r#"Group::new\("(.*?)""#)
        .unwrap()
        .captures_iter(&real_tests)
        .map(|captures| captures.get(1).unwrap().as_str())
        .collect();
    assert!(!real_groups.is_empty());

    for group in real_groups.into_iter().chain(IGNORED_TEST_GROUPS) {
        assert!(listed.contains(&group), "add `{group}` to .ci/run");
    }

    let manual = read("docs/internals/testing.md");
    for group in listed {
        assert!(
            manual.contains(&format!("\n| `{group}` |")),
            "add `{group}` to docs/internals/testing.md"
        );
    }
}
