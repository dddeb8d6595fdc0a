//! Checks that a pipeline can set each `LEEWARD_*` variable for all commands at once.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Arg, value_parser};

use crate::support::exit_code::USAGE;
use crate::support::gitops::FAILOVER;
use crate::support::repo::{NOW, Run, TestRepo};

/// The usage errors that are intended, by variable and command.
const INTENDED_ERRORS: [(&str, &str); 3] = [
    // Ignoring an incomplete target could send backups elsewhere.
    ("LEEWARD_ENDPOINT", "plan"),
    ("LEEWARD_ENDPOINT", "propose"),
    // Without a key, `check` must not pass as if it had written to the target.
    ("LEEWARD_WRITE_PROBE", "check"),
];

/// The commands that read a variable, and the values to try.
#[derive(Default)]
struct Variable {
    commands: Vec<String>,
    values: BTreeSet<String>,
}

fn all_variables() -> BTreeMap<String, Variable> {
    let program = leeward::command_definition();
    let mut variables: BTreeMap<String, Variable> = BTreeMap::new();

    for command in program.get_subcommands() {
        for arg in command.get_arguments().chain(program.get_arguments()) {
            let Some(name) = arg.get_env() else { continue };
            let variable = variables.entry(name.display().to_string()).or_default();
            variable.commands.push(command.get_name().to_owned());
            variable.values.extend(sample_values(arg));
        }
    }

    variables
}

/// Returns every value of an enumeration, and samples of other types.
fn sample_values(arg: &Arg) -> Vec<String> {
    let parser = arg.get_value_parser();
    if let Some(values) = parser.possible_values() {
        return values
            .filter(|value| !value.is_hide_set())
            .map(|value| value.get_name().to_owned())
            .collect();
    }

    let is_text = [value_parser!(String), value_parser!(std::path::PathBuf)]
        .iter()
        .any(|text| text.type_id() == parser.type_id());
    let samples: &[&str] = match arg.get_id().as_str() {
        "now" => &[NOW],
        "key_expires" => &["2030-01-01"],
        _ if arg.get_value_delimiter().is_some() => &["a", "a,b"],
        _ if is_text => &["a"],
        // The limits of the numeric ranges.
        _ => &["0", "1", "3600", "86400", "604800"],
    };
    samples.iter().map(ToString::to_string).collect()
}

/// Runs a command without a repository or a kubeconfig, so that it ends soon after it has checked
/// its flags.
fn run_command(repo: &TestRepo, name: &str, variables: &[(&str, &str)]) -> Run {
    let required: &[&str] = match name {
        "completions" => &["bash"],
        "demo" => &["--dir", "."],
        "diagnose" => &["missing.log"],
        "key" => &["--credentials", "new.env"],
        "withdraw" => &["incident"],
        _ => &[],
    };

    let mut command = repo.leeward_command(&[name]);
    command
        .args(required)
        .envs(variables.iter().copied())
        .current_dir(repo.temp_dir());
    Run::from_output(command.output().unwrap())
}

#[test]
#[ignore = "group variants"]
fn a_value_that_one_command_accepts_is_no_usage_error_in_another() {
    let repo = TestRepo::empty();
    let mut variables = all_variables();
    variables.retain(|_, variable| variable.commands.len() > 1);

    let mut errors = BTreeMap::new();
    for (name, variable) in &variables {
        let mut has_valid_sample = false;
        for value in &variable.values {
            let (rejected, accepted): (Vec<_>, Vec<_>) = variable
                .commands
                .iter()
                .map(|command| (command, run_command(&repo, command, &[(name, value)])))
                .partition(|(_, run)| run.code == USAGE);
            if accepted.is_empty() {
                continue;
            }

            has_valid_sample = true;
            for (command, run) in accepted {
                assert!(
                    !run.stderr.contains("panicked"),
                    "{name} {command}: {run:?}"
                );
            }
            for (command, run) in rejected {
                errors.insert((name.as_str(), command.as_str()), (value, run.stderr));
            }
        }
        assert!(
            has_valid_sample,
            "add a value for {name} to `sample_values`"
        );
    }

    assert!(errors.keys().eq(&INTENDED_ERRORS), "{errors:#?}");
}

#[test]
fn a_value_that_no_command_accepts_is_a_usage_error() {
    let repo = TestRepo::empty();
    for (command, variable) in [
        ("advance", "LEEWARD_DRY_RUN"),
        ("preview", "LEEWARD_SERVER_DRY_RUN"),
        ("verify", "LEEWARD_SECRETS"),
        ("plan", "LEEWARD_TIMEOUT"),
    ] {
        let run = run_command(&repo, command, &[(variable, "maybe")]);
        assert_eq!(run.code, USAGE, "{command} {variable}: {run:?}");
    }
}

#[test]
fn git_only_overrides_the_variable_for_the_context() {
    let repo = TestRepo::gitops();
    let variables = [("LEEWARD_GIT_ONLY", "true"), ("LEEWARD_CONTEXT", "prod-a")];

    for command in ["check", "preview"] {
        let expected = repo.leeward(&[command, "--git-only"]);
        let run = repo.leeward_with_env(&[command], &variables);
        assert_eq!(
            (run.code, &run.stdout, run.error_text()),
            (expected.code, &expected.stdout, expected.error_text())
        );
    }
}

#[test]
fn status_ignores_the_variable_that_makes_propose_open_a_pull_request() {
    // Without a remote, looking for pull requests changes the result.
    let repo = TestRepo::gitops();
    repo.leeward(&FAILOVER).success();
    let without_lookup = repo.leeward(&["status"]);
    assert_ne!(repo.leeward(&["status", "--show-pr"]), without_lookup);

    let run = repo.leeward_with_env(&["status"], &[("LEEWARD_PR", "true")]);

    assert_eq!(run, without_lookup);
}

#[test]
fn key_does_not_take_the_keys_of_a_named_storage_for_a_file_to_create() {
    let variables = [("LEEWARD_CREDENTIALS", "minio-a=old.env")];
    let run = TestRepo::empty().leeward_with_env(&["key"], &variables);

    assert_eq!(run.code, USAGE, "{run:?}");
    assert!(run.stderr.contains("--credentials"), "{run:?}");
}
