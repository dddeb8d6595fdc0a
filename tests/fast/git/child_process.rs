//! Runs the Git adapter in a child process, so that a test can set its environment, limit it, trace
//! it or kill it.
//!
//! The child is this test binary, started with the name of one of the two tests below. With
//! [`REPO_VARIABLE`] set, that test calls the adapter and prints the result. Without it, the test
//! starts a child and checks the result.

use std::path::Path;
use std::process::Command;

use leeward_adapters::git::Repository;
use leeward_core::failure::{hint_of, kind_of};
use serde::{Deserialize, Serialize};

use crate::support::git;
use crate::support::git_adapter::fixture::{BRANCH, now, propose, sample_changes, sample_repo};
use crate::support::git_adapter::push_setup::{GIT_TIMEOUT, PushSetup, publish_at};
use crate::support::repo::{env_var, isolated_command};

/// Passes the repository's path to the child.
const REPO_VARIABLE: &str = "LEEWARD_TEST_CHILD_REPO";
/// Marks the line of the child's output that holds the result as JSON.
const RESULT_PREFIX: &str = "child result: ";

const PROPOSE_TEST: &str = "git::child_process::a_child_process_commits_the_proposal";
const PUSH_TEST: &str = "git::child_process::a_child_process_pushes_the_proposal";

/// An error that the adapter returned in the child.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ChildError {
    pub(crate) kind: String,
    pub(crate) hint: String,
    pub(crate) message: String,
}

/// A finished child process.
pub(crate) struct ChildRun {
    /// Its stdout followed by its stderr.
    pub(crate) output: String,
    result: Result<String, ChildError>,
}

impl ChildRun {
    /// Returns the commit id of a proposal, or the outcome of a push in `Debug` format.
    #[track_caller]
    pub(crate) fn value(&self) -> String {
        self.result.clone().unwrap()
    }

    #[track_caller]
    pub(crate) fn error(self) -> ChildError {
        self.result.unwrap_err()
    }
}

/// Prepares a child that commits the sample proposal. `wrapper` is a command such as `strace`, or
/// empty.
pub(crate) fn propose_command(wrapper: &[&str], repo: &Path) -> Command {
    child_command(wrapper, PROPOSE_TEST, repo)
}

/// Prepares a child that commits and pushes the sample proposal.
pub(crate) fn push_command(wrapper: &[&str], repo: &Path) -> Command {
    let mut command = child_command(wrapper, PUSH_TEST, repo);
    command.current_dir(repo);
    command
}

/// Prepares a child whose Git settings, including the identity, come only from the repository.
fn child_command(wrapper: &[&str], test: &str, repo: &Path) -> Command {
    let test_binary = std::env::current_exe().unwrap();
    let argv = [
        wrapper,
        &[
            test_binary.to_str().unwrap(),
            "--exact",
            test,
            "--nocapture",
            "--test-threads=1",
        ],
    ]
    .concat();

    let mut command = isolated_command(argv[0], Path::new("/nonexistent"));
    command
        .args(&argv[1..])
        .env(REPO_VARIABLE, repo)
        .current_dir("/");
    git::remove_identity(&mut command);
    command
}

/// Runs a prepared child. Panics if it prints no result, for example because the wrapper failed.
#[track_caller]
pub(crate) fn run_child(command: &mut Command) -> ChildRun {
    let output = command.output().unwrap_or_else(|error| {
        panic!(
            "this test needs {}: {error}",
            command.get_program().display()
        )
    });
    let output = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    let Some(json) = output
        .lines()
        .find_map(|line| line.strip_prefix(RESULT_PREFIX))
    else {
        panic!("the child printed no result:\n{output}");
    };
    ChildRun {
        result: serde_json::from_str(json).unwrap(),
        output,
    }
}

/// Runs `job` in the child and returns the line to print for the parent.
fn result_line(repo: &Path, job: fn(&Repository) -> anyhow::Result<String>) -> String {
    let result = Repository::open(repo).and_then(|repository| job(&repository));
    let result = result.map_err(|error| ChildError {
        kind: kind_of(&error).as_str().to_owned(),
        hint: hint_of(&error).map_or_default(ToString::to_string),
        message: format!("{error:#}"),
    });
    // The newline ends the line on which the test harness has printed the test's name.
    format!(
        "\n{RESULT_PREFIX}{}",
        serde_json::to_string(&result).unwrap()
    )
}

fn propose_job(repository: &Repository) -> anyhow::Result<String> {
    let (_, commit) = propose(repository, "main", &sample_changes())?;
    Ok(commit.id)
}

fn push_job(repository: &Repository) -> anyhow::Result<String> {
    let publication = publish_at(repository, "one\n", now(), GIT_TIMEOUT)?;
    Ok(match publication.failure {
        Some(failure) => format!("{:?} {failure:?}", publication.push),
        None => format!("{:?}", publication.push),
    })
}

#[test]
fn a_child_process_commits_the_proposal() {
    if let Some(repo) = env_var(REPO_VARIABLE) {
        println!("{}", result_line(repo.as_ref(), propose_job));
    } else {
        let repo = sample_repo();

        let child = run_child(&mut propose_command(&[], &repo.path()));
        assert_eq!(child.value(), repo.rev_parse(BRANCH));
    }
}

#[test]
fn a_child_process_pushes_the_proposal() {
    if let Some(repo) = env_var(REPO_VARIABLE) {
        println!("{}", result_line(repo.as_ref(), push_job));
    } else {
        let setup = PushSetup::with_file_remote();

        let child = run_child(&mut push_command(&[], &setup.local.path()));
        assert_eq!(child.value(), "Pushed");
        assert_eq!(setup.remote_tip(), setup.local.rev_parse(BRANCH));
    }
}
