//! The command to type next, taken apart for programs: its arguments, what running it writes, what a person has to fill in.
//! Must never call a command harmless that it does not know.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::shell::pipe;

/// What flags write.
const FLAGS: [(&str, &[Writes]); 12] = [
    ("--out", &[Writes::Files]),
    ("--save", &[Writes::Files]),
    ("--verdict-out", &[Writes::Files]),
    ("--restore-manifest", &[Writes::Files]),
    ("--fetch", &[Writes::Repository]),
    ("--push", &[Writes::Remote]),
    ("--push-to", &[Writes::Remote]),
    ("--pr", &[Writes::Remote, Writes::PullRequest]),
    ("--comment", &[Writes::PullRequest]),
    ("--reconcile", &[Writes::Cluster]),
    ("--test-backup", &[Writes::Cluster, Writes::Storage]),
    ("--write-probe", &[Writes::Storage]),
];
/// What stands in a command until a person fills it in. `***` hides what could be a secret.
const PLACEHOLDERS: [&str; 8] = ["NAME", "FILE", "STORAGE", "TARGET", "POD", "ID", "...", "***"];

/// What a command writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Writes {
    /// Files or folders that its flags name.
    Files,
    /// This Git repository: a commit on a branch of leeward, or what it fetched.
    Repository,
    /// A branch of the remote.
    Remote,
    /// A pull request or its comments.
    PullRequest,
    /// Objects of the Kubernetes cluster.
    Cluster,
    /// Objects in the backup storage.
    Storage,
}

/// A command, taken apart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
struct NextStep {
    /// The command as a list of arguments, for running it without a shell.
    args: Vec<String>,
    /// The command whose output it reads from stdin.
    input: Option<Vec<String>>,
    /// What running it writes; empty if it only reads.
    writes: Vec<Writes>,
    /// The arguments in which a person has to fill in a word in capitals, such as `NAME`.
    placeholders: Vec<String>,
}

/// The two JSON fields in which reports say what to type next.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct Next {
    /// What to type next, as one line for a shell; null if nothing has to be done.
    next: Option<String>,
    /// The same for programs; null also if the line needs a shell.
    #[serde(skip_deserializing)]
    next_step: Option<NextStep>,
}

/// Writes both fields.
#[expect(clippy::ref_option, reason = "serde passes fields so")]
pub(super) fn serialize<S: Serializer>(next: &Option<String>, serializer: S) -> Result<S::Ok, S::Error> {
    Next { next: next.clone(), next_step: next.as_deref().and_then(step) }.serialize(serializer)
}

/// Reads the line; the rest follows from it.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Next::deserialize(deserializer).map(|next| next.next)
}

/// Takes a line apart; none if it needs more than a pipe, or if it is not known what it writes.
fn step(line: &str) -> Option<NextStep> {
    let mut commands = pipe(line)?;
    let mut writes: Vec<Writes> = Vec::new();
    for command in &commands {
        writes.extend(written(command)?);
    }
    writes.sort_unstable();
    writes.dedup();
    let is_blank = |word: &&String| {
        let mut parts = word.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.*".contains(c));
        word.contains("HOST:PORT") || parts.any(|part| PLACEHOLDERS.contains(&part))
    };
    let placeholders = commands.iter().flatten().filter(is_blank).cloned().collect();
    let args = commands.pop()?;
    Some(NextStep { args, input: commands.pop(), writes, placeholders }).filter(|_| commands.is_empty())
}

/// Returns what a command writes.
fn written(command: &[String]) -> Option<Vec<Writes>> {
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["leeward", verb, flags @ ..] => {
            let own = FLAGS.iter().filter(|(flag, _)| flags.contains(flag)).flat_map(|(_, writes)| *writes).copied();
            let always: &[Writes] = match *verb {
                "propose" => &[Writes::Repository],
                "withdraw" => &[Writes::Repository, Writes::Remote, Writes::PullRequest],
                _ => &[],
            };
            Some(own.chain(always.iter().copied()).collect())
        }
        ["git", "-C", _, verb, ..] | ["git", verb, ..] => match *verb {
            "push" => Some(vec![Writes::Remote]),
            "show" | "log" => Some(Vec::new()),
            _ => None,
        },
        ["kubectl", "logs" | "get", ..] => Some(Vec::new()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn programs_get_arguments_what_they_write_and_what_is_missing() {
        let shown = |line: &str| serde_json::to_value(step(line)).unwrap();
        let words = ["leeward", "propose", "--reason", "it's | down", "--confirmed-backup", "NAME", "--pr"];
        assert_eq!(
            shown("leeward propose --reason 'it'\\''s | down' --confirmed-backup NAME --pr"),
            json!({"args": words, "input": null, "writes": ["repository", "remote", "pull-request"], "placeholders": ["NAME"]})
        );
        assert_eq!(
            shown("kubectl logs POD | leeward diagnose --log -"),
            json!({"args": ["leeward", "diagnose", "--log", "-"], "input": ["kubectl", "logs", "POD"], "writes": [],
                "placeholders": ["POD"]})
        );
        assert_eq!(shown("leeward verify --test-backup")["writes"], json!(["cluster", "storage"]));
        assert_eq!(shown("leeward withdraw a-1122")["writes"], json!(["repository", "remote", "pull-request"]));
        // What needs a shell, or writes nobody knows what, is for people.
        for line in ["cd x && git log", "git reset --hard", "rm -r x", "leeward plan > out", "git log | sh"] {
            assert_eq!(step(line), None, "{line}");
        }
    }
}
