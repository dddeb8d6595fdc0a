//! Tests the reference material that leeward prints: help pages, JSON schemas, the man page and
//! shell completions.
//!
//! `LEEWARD_UPDATE=1 cargo test --test fast project::pages` regenerates the snapshots in
//! `tests/fixtures`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::repo::env_var;

/// The commands whose help has a snapshot. The empty one is `leeward` itself.
const COMMANDS: [&[&str]; 16] = [
    &[],
    &["advance"],
    &["check"],
    &["init"],
    &["rbac"],
    &["build"],
    &["diagnose"],
    &["plan"],
    &["propose"],
    &["preview"],
    &["verify"],
    &["status"],
    &["withdraw"],
    &["backups"],
    &["key"],
    &["demo"],
];

fn project_root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Runs leeward and returns stdout.
fn leeward(args: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_leeward"))
        .args(args)
        .env("COLUMNS", "100")
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{args:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );

    String::from_utf8(output.stdout).unwrap()
}

/// Compares `text` with a file. With `LEEWARD_UPDATE`, writes the file first.
fn assert_snapshot(path: &Path, text: &str) {
    if env_var("LEEWARD_UPDATE").is_some() {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    let snapshot = std::fs::read_to_string(path).unwrap_or_default();
    assert_eq!(
        snapshot,
        text,
        "{}: run with LEEWARD_UPDATE=1",
        path.display()
    );
}

#[test]
fn help_pages_match_their_snapshots() {
    for command in COMMANDS {
        let name = command.first().unwrap_or(&"leeward");
        let text = leeward(&[command, &["--help"]].concat());
        assert_snapshot(
            &project_root().join(format!("tests/fixtures/help/{name}.txt")),
            &text,
        );
    }
}

#[test]
fn the_short_help_of_each_command_fits_a_screen() {
    for command in COMMANDS {
        let text = leeward(&[command, &["-h"]].concat());
        assert!(text.lines().count() <= 30, "{text}");
        assert!(
            command.is_empty() || text.contains("\nExamples:\n  leeward "),
            "{text}"
        );
    }
}

#[test]
fn schemas_match_their_snapshots_and_describe_every_field() {
    for (args, file) in [
        (&["schema"][..], "leeward.schema.json"),
        (&["schema", "diagnosis"], "diagnosis.schema.json"),
        (&["schema", "diagnosis-list"], "diagnosis-list.schema.json"),
        (&["schema", "verdict"], "verdict.schema.json"),
        (&["schema", "verdict-list"], "verdict-list.schema.json"),
        (
            &["schema", "backup-verification"],
            "backup-verification.schema.json",
        ),
        (&["schema", "readiness"], "readiness.schema.json"),
        (&["schema", "status"], "status.schema.json"),
    ] {
        let schema = leeward(args);
        assert_snapshot(&project_root().join("tests/fixtures").join(file), &schema);
        assert_documented(&serde_json::from_str(&schema).unwrap());
    }
}

/// Asserts that every field of a JSON schema has a description.
fn assert_documented(schema: &serde_json::Value) {
    let definitions = schema["$defs"].as_object().unwrap().values();
    for (name, field) in definitions
        .chain([schema])
        .filter_map(|def| def["properties"].as_object())
        .flatten()
    {
        assert!(
            field["description"].is_string(),
            "field `{name}` has no description"
        );
    }
}

#[test]
fn each_shell_has_completions_and_the_man_page_lists_the_commands() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        assert!(
            leeward(&["completions", shell]).contains("LEEWARD_COMPLETE"),
            "{shell}"
        );
    }

    let page = leeward(&["man"]);
    for command in [
        "advance",
        "check",
        "demo",
        "build",
        "diagnose",
        "plan",
        "propose",
        "preview",
        "verify",
        "status",
        "withdraw",
        "backups",
        "key",
        "schema",
        "completions",
    ] {
        assert!(page.contains(command), "{command}");
    }
}
