//! Finds hints, next commands and commands in backticks in leeward's text, Markdown and JSON
//! output.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::support::repo::Run;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SuggestionKind {
    /// The step that follows the run.
    NextCommand,
    /// A fix for the error that ended the run.
    ErrorHint,
    /// A fix for a finding, or a command that a sentence mentions.
    FindingHint,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Suggestion {
    pub(super) kind: SuggestionKind,
    pub(super) text: String,
}

pub(super) fn extract_suggestions(run: &Run) -> BTreeSet<Suggestion> {
    let mut collector = SuggestionCollector::default();

    for line in run.stderr.lines() {
        if let Some(hint) = line.strip_prefix("hint: ").or(line.strip_prefix("Next: ")) {
            collector.add(SuggestionKind::ErrorHint, hint);
        }
    }
    collector.scan_backticks(&run.stderr);

    match serde_json::from_str::<Value>(&run.stdout) {
        Ok(report) if report.is_object() => collector.scan_json(&report),
        _ => collector.scan_text(&run.stdout),
    }
    collector.suggestions
}

/// Returns whether a line is a leeward command. The output of `--version` starts with "leeward"
/// too, but a digit follows. Sentences that start with it quote a name in backticks.
fn is_leeward_command(line: &str) -> bool {
    line.strip_prefix("leeward ")
        .is_some_and(|rest| rest.starts_with(char::is_alphabetic) && !rest.contains('`'))
}

#[derive(Default)]
struct SuggestionCollector {
    suggestions: BTreeSet<Suggestion>,
}

impl SuggestionCollector {
    fn add(&mut self, kind: SuggestionKind, text: &str) {
        self.suggestions.insert(Suggestion {
            kind,
            text: text.to_owned(),
        });
    }

    fn scan_text(&mut self, stdout: &str) {
        for line in stdout.lines().map(str::trim) {
            if let Some(hint) = line.strip_prefix("hint: ") {
                self.add(SuggestionKind::FindingHint, hint);
            } else if let Some(command) = ["Next: ", "Then: ", "Later: ", "next  "]
                .iter()
                .find_map(|label| line.strip_prefix(label))
            {
                self.add(SuggestionKind::NextCommand, command.trim());
            } else if is_leeward_command(line) {
                self.add(SuggestionKind::NextCommand, line);
            }
        }

        // Long commands, and lists of commands, are printed below the label.
        if let Some((_, commands)) = stdout.split_once("Next:\n") {
            // The commands of a numbered step are indented further than its wrapped sentences.
            let indent = if commands.starts_with("  1. ") {
                "       "
            } else {
                ""
            };
            for command in commands
                .lines()
                .filter(|line| line.starts_with(indent) && line.starts_with(' '))
                .map(str::trim)
                .filter(|line| line.starts_with(char::is_alphabetic))
            {
                self.add(SuggestionKind::NextCommand, command);
            }
        }

        self.scan_backticks(stdout);
    }

    fn scan_json(&mut self, value: &Value) {
        match value {
            Value::Object(fields) => {
                for (name, field) in fields {
                    match (name.as_str(), field.as_str()) {
                        ("hint", Some(text)) if value["kind"] == "Failure" => {
                            self.add(SuggestionKind::ErrorHint, text);
                        }
                        ("hint", Some(text)) => {
                            self.add(SuggestionKind::FindingHint, text);
                            self.scan_backticks(text);
                        }
                        // A `next` of one word is not a command line.
                        ("next", Some(text)) if text.contains(' ') => {
                            self.add(SuggestionKind::NextCommand, text);
                        }
                        _ => self.scan_json(field),
                    }
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.scan_json(item)),
            Value::String(text) => self.scan_backticks(text),
            _ => {}
        }
    }

    fn scan_backticks(&mut self, text: &str) {
        static QUOTED_COMMAND: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(
                r"(?<label>hint: |Next: )?`(?<command>(?:leeward|git|kubectl|--)[ a-z][^`]+)`",
            )
            .unwrap()
        });

        if !text.contains('`') {
            return;
        }

        let unwrapped = text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        for captures in QUOTED_COMMAND.captures_iter(&unwrapped) {
            let label = captures.name("label").map_or("", |label| label.as_str());
            // Markdown tables escape pipes.
            let command = captures["command"].replace("\\|", "|");

            // Outside a hint, a flag is only mentioned and not suggested.
            if command.starts_with("--") && label != "hint: " {
                continue;
            }
            let kind = if label == "Next: " {
                SuggestionKind::NextCommand
            } else {
                SuggestionKind::FindingHint
            };
            self.add(kind, &command);
        }
    }
}
