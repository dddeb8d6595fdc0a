//! Tests the reference material that leeward prints: help pages, JSON schemas, the man page and
//! shell completions.
//!
//! `LEEWARD_UPDATE=1 cargo test --test fast project::pages` regenerates the snapshots in
//! `tests/fixtures`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::repo::env_var;

fn project_root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Runs leeward and returns stdout.
fn leeward(args: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_leeward"))
        .args(args)
        .env("COLUMNS", "80")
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
fn the_top_level_help_lists_each_command_once() {
    let text = leeward(&["-h"]);
    assert_snapshot(
        &project_root().join("tests/fixtures/help/leeward.txt"),
        &text,
    );
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");

    for command in leeward::command_definition().get_subcommands() {
        let entry = format!("\n  {} ", command.get_name());
        assert_eq!(text.matches(&entry).count(), 1, "{entry}");
    }
}

#[test]
fn the_short_help_of_each_command_fits_a_screen_and_has_examples() {
    for command in leeward::command_definition().get_subcommands() {
        let text = leeward(&[command.get_name(), "-h"]);
        assert!(text.lines().count() <= 24, "{text}");
        assert!(text.lines().all(|line| line.len() <= 80), "{text}");

        // Each example is a comment and a command. A command that wraps without a backslash could
        // not be pasted.
        let (_, examples) = text.split_once("\nExamples:\n").unwrap();
        let examples = examples.replace("\\\n", "");
        let comments = examples.lines().filter(|line| line.starts_with("  # "));
        let count = comments.count();
        assert!(count >= 2, "{text}");
        assert_eq!(examples.lines().count(), 2 * count, "{text}");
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
