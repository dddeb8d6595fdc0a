//! Repeats each command of four incidents that release a4733b46 handled.
//!
//! Every command starts from the commit that the release had written, so this also tests an upgrade
//! at each stage of an incident. `tests/fixtures/released/record.sh` made the recordings.

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;

use super::fixture;
use crate::support::repo::{TestRepo, copy_dir, kustomize_build};

const RELEASE: &str = "a4733b46";

/// The JSON fields whose text is for people. They have to exist, but their wording may change.
const TEXT_FIELDS: [&str; 4] = ["advice", "error", "fact", "hint"];

/// One run of the released program.
#[derive(Deserialize)]
struct RecordedStep {
    /// The arguments, separated by spaces.
    args: String,
    /// The commit of `main` before the run.
    base: String,
    /// The branch that the run created. Empty if it created none.
    branch: String,
    /// The commit of that branch.
    commit: String,
    exit_code: i32,
    output: Value,
}

/// Returns the JSON pointer of the first value of `released` that `current` lacks. New fields and
/// new findings are allowed.
fn find_lost_value(released: &Value, current: &Value, pointer: &str) -> Option<String> {
    let field = pointer.rsplit('/').next().unwrap();
    // A commit id depends on the wording of the message. `assert_same_commit` checks the rest.
    let may_differ = TEXT_FIELDS.contains(&field) || pointer == "/proposal/commit";

    match (released, current) {
        (Value::String(_), Value::String(_)) if may_differ => None,
        (Value::Object(released), Value::Object(current)) => {
            released.iter().find_map(|(name, released)| {
                let pointer = format!("{pointer}/{name}");
                match current.get(name) {
                    Some(current) => find_lost_value(released, current, &pointer),
                    None => Some(pointer),
                }
            })
        }
        (Value::Array(released), Value::Array(current)) if field == "findings" => {
            let is_reported = |finding: &Value| {
                current
                    .iter()
                    .any(|candidate| find_lost_value(finding, candidate, "").is_none())
            };
            let index = released.iter().position(|finding| !is_reported(finding))?;
            Some(format!("{pointer}/{index}"))
        }
        (Value::Array(released), Value::Array(current)) if released.len() == current.len() => {
            (0..released.len()).find_map(|index| {
                let pointer = format!("{pointer}/{index}");
                find_lost_value(&released[index], &current[index], &pointer)
            })
        }
        _ => (released != current).then(|| pointer.to_owned()),
    }
}

/// Asserts that the new branch has the trailers and the files of the recorded commit.
fn assert_same_commit(repo: &TestRepo, step: &RecordedStep) {
    let read_trailers = |revision: &str| -> Vec<String> {
        repo.git(&["log", "-1", "--format=%(trailers)", revision])
            .lines()
            .filter(|line| !line.starts_with("Leeward-Version:"))
            .map(str::to_owned)
            .collect()
    };
    assert_eq!(read_trailers(&step.branch), read_trailers(&step.commit));

    if !step.branch.ends_with("/cleanup") {
        assert_eq!(repo.git(&["diff", &step.commit, &step.branch]), "");
        return;
    }

    // The release wrote a patch that broke when the base was edited. Today's patch has another
    // form, but the same effect.
    let build = |revision: &str| {
        repo.git(&["reset", "-q", "--hard", revision]);
        kustomize_build(&repo.path().join("clusters/prod-a/pxc"))
    };
    assert_eq!(build(&step.branch), build(&step.commit));
}

fn replay(scenario: &str) {
    let repo = TestRepo::empty();
    let bundle = fixture(RELEASE, "repository.bundle");
    repo.git(&["fetch", "-q", bundle.to_str().unwrap(), scenario]);
    let live_files = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/live");
    copy_dir(&live_files, &repo.temp_dir().join("live"));

    let recording =
        std::fs::read_to_string(fixture(RELEASE, &format!("{scenario}.jsonl"))).unwrap();
    assert!(!recording.is_empty());

    for line in recording.lines() {
        let step: RecordedStep = serde_json::from_str(line).unwrap();
        repo.git(&["reset", "-q", "--hard", &step.base]);

        let args: Vec<&str> = step.args.split(' ').chain(["--format", "json"]).collect();
        let run = repo.leeward(&args);
        assert_eq!(run.code, step.exit_code, "{args:?}: {}", run.stderr);
        let lost = find_lost_value(&step.output, &run.json(), "");
        assert_eq!(lost, None, "{args:?}: {}", run.stdout);

        let branches = repo.git(&["branch", "--list", "leeward/*", "--format=%(refname:short)"]);
        assert_eq!(branches, step.branch, "{args:?}");
        if !step.branch.is_empty() {
            assert_same_commit(&repo, &step);
            repo.git(&["branch", "-q", "-D", &step.branch]);
        }
    }
}

#[test]
fn failover_and_failback() {
    replay("failover");
}

#[test]
fn buffer_and_failback() {
    replay("buffer");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn planned_move_and_cleanup() {
    replay("move");
}

#[test]
fn key_rotation_and_failback() {
    replay("rotate");
}
