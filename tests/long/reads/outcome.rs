//! Compares a run in which a read fails with the undisturbed run.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::estate::Estate;
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::support::repo::Run;

/// The fields of a cluster's entry that hold an answer, in the reports of all commands.
const ANSWERS: [&str; 8] = [
    "/cluster",
    "/state",
    "/restore",
    "/failover",
    "/reason",
    "/verdict",
    "/restorable_until",
    "/history/restorable_until",
];

#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) exit_code: i32,
    /// The answers for each cluster, sorted.
    pub(super) clusters: Vec<String>,
    pub(super) pull_count: usize,
    /// The sentences of the report, and the lines of stderr.
    messages: BTreeSet<String>,
}

impl Outcome {
    pub(super) fn new(run: &Run, estate: &Estate) -> Self {
        assert!((SUCCESS..=EXTERNAL).contains(&run.code), "{run:?}");
        let report = run.json();
        let entries = report["clusters"].as_array().into_iter().flatten();
        let answers =
            entries.map(|entry| json!(ANSWERS.map(|field| entry.pointer(field))).to_string());
        let mut clusters: Vec<String> = answers.collect();
        clusters.sort();

        let mut messages = run.stderr.lines().map(str::to_owned).collect();
        collect_messages(&report, &mut messages);
        Self {
            exit_code: run.code,
            clusters,
            pull_count: estate.hosted.forge.state().pulls.len(),
            messages,
        }
    }

    pub(super) fn has_result_of(&self, other: &Self) -> bool {
        self.exit_code == other.exit_code
            && self.clusters == other.clusters
            && self.pull_count == other.pull_count
    }

    /// Returns whether the only difference is that clusters are in a grace period, which is how
    /// `advance` follows up a failed probe.
    fn is_in_grace_period(&self, expected: &Self) -> bool {
        let is_changed = |answers: &&String| !expected.clusters.contains(answers);
        let changed: Vec<&String> = self.clusters.iter().filter(is_changed).collect();

        self.clusters.len() == expected.clusters.len()
            && self.pull_count == expected.pull_count
            && !changed.is_empty()
            && (changed.iter()).all(|answers| answers.contains(r#""temporary-fault""#))
    }

    /// A run with another result than `expected` has to fail or begin a grace period, with a new message
    /// that has one of `names`. Returns a description of a run that does not.
    pub(super) fn find_violation(&self, expected: &Self, names: &[String]) -> Option<String> {
        let new_messages: Vec<&String> = self.messages.difference(&expected.messages).collect();
        let has_name = |message: &&String| names.iter().any(|name| message.contains(name));
        let problem = if self.exit_code == SUCCESS && !self.is_in_grace_period(expected) {
            "has another result, but exits with 0"
        } else if new_messages.iter().any(has_name) {
            return None;
        } else {
            "does not name the failed read"
        };
        Some(format!("{problem}: {new_messages:?} {:?}", self.clusters))
    }
}

/// Skips hints, which name a site or a file whatever the cause is.
fn collect_messages(value: &Value, messages: &mut BTreeSet<String>) {
    match value {
        Value::String(text) if text.contains(' ') => {
            messages.insert(text.clone());
        }
        Value::Array(items) => {
            for item in items {
                collect_messages(item, messages);
            }
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                if !key.starts_with("hint") && !key.starts_with("next") {
                    collect_messages(field, messages);
                }
            }
        }
        _ => {}
    }
}
