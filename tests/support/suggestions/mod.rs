//! Checks the hints and next commands that leeward prints, after every run in every test.
//!
//! Clap must accept each suggested `leeward` command. A hint that consists of flags is first
//! applied to the original command. If the result has no placeholder such as `NAME` and needs no
//! server, it also runs in a copy of the test's directory: a next command must work there, and a
//! hint must not lead to the same hint again.

mod command_line;
mod extract;
mod sandbox;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

use leeward_core::model::yaml;

use self::command_line::{OTHER_PROGRAMS, has_placeholder, leeward_line, quote};
pub(crate) use self::command_line::{apply_flag_hint, parse_leeward_args};
use self::extract::{Suggestion, SuggestionKind, extract_suggestions};
use self::sandbox::Sandbox;
use crate::support::exit_code::FOUND;
use crate::support::json::merge_json;
use crate::support::repo::{LEEWARD, Run};

/// Flags that make leeward contact a cluster, a storage, a forge or a remote.
const NETWORK_FLAGS: [&str; 16] = [
    "--context",
    "--kubeconfig",
    "--push",
    "--push-to",
    "--pr",
    "--probe",
    "--test-backup",
    "--comment",
    "--reconcile",
    "--fetch",
    "--dry-run",
    "--server-dry-run",
    "--read-secrets",
    "--release-url",
    "--url",
    "--wait",
];

/// Errors that mean that the test has no cluster or no commit, not that the suggestion is wrong.
const MISSING_SETUP_ERRORS: [&str; 2] = ["there is no kubeconfig", "has no commit yet"];

/// Text that identifies the hints that nearly every detailed plan has, some once for each cluster.
/// Following such a hint repeats the whole command, so each test follows a kind of hint only the
/// first time. Later occurrences are only parsed.
const ROUTINE_HINTS: [&str; 2] = ["binlogsEmpty: true", "--operator-version "];

/// Panics if a suggestion in the output does not work. Ignores commands other than leeward.
pub(crate) fn check(command: &Command, run: &Run) {
    let mut args: Vec<String> = command
        .get_args()
        .map(|arg| arg.to_string_lossy().into_owned())
        .collect();
    // The demo prints commands that it has already run in another directory.
    if command.get_program() != LEEWARD || args.first().is_some_and(|arg| arg == "demo") {
        return;
    }

    // The format does not change the suggestions, and an output directory cannot be written twice.
    for flag in ["--format", "--out", "--save"] {
        if let Some(index) = args.windows(2).position(|pair| pair[0] == flag) {
            args.drain(index..index + 2);
        }
    }

    let original = OriginalRun { command, args, run };
    for suggestion in extract_suggestions(run) {
        if let Err(problem) = original.check_suggestion(&suggestion) {
            panic!(
                "`leeward {}` printed\n  {}\nand {problem}\n{run:#?}",
                original.args.join(" "),
                suggestion.text
            );
        }
    }
}

/// The run of leeward that printed the suggestions.
struct OriginalRun<'a> {
    command: &'a Command,
    args: Vec<String>,
    run: &'a Run,
}

impl OriginalRun<'_> {
    fn check_suggestion(&self, suggestion: &Suggestion) -> Result<(), String> {
        let text = suggestion.text.as_str();
        // A sentence such as "see `leeward status`" names a command without its arguments.
        let only_names_a_command = text.starts_with("leeward ") && text.split(' ').count() == 2;
        if suggestion.kind == SuggestionKind::FindingHint && only_names_a_command {
            return Ok(());
        }

        // Such a hint is a piece of configuration.
        if let Some(snippet) = text.strip_prefix("leeward.yaml: ") {
            let line = self.line_with_config(snippet)?;
            return if self.uses_network(&self.args) {
                Ok(())
            } else {
                self.execute(suggestion, &line)
            };
        }

        let starts_with_program = text
            .split_once(' ')
            .is_some_and(|(first, _)| OTHER_PROGRAMS.contains(&first));
        let line = if text.starts_with("--") || text.starts_with("leave out --") {
            leeward_line(&apply_flag_hint(&self.args, text)?)
        } else if (text.contains("leeward ") && !text.contains("`leeward ")) || starts_with_program
        {
            text.to_owned()
        } else {
            // Of advice in prose, only the quoted commands can be checked. They are extracted too.
            return Ok(());
        };

        if self.can_execute(&line)? {
            self.execute(suggestion, &line)
        } else {
            Ok(())
        }
    }

    /// Returns whether a line can run inside the test's directory. Fails if the shell or clap
    /// rejects it.
    fn can_execute(&self, line: &str) -> Result<bool, String> {
        let args = parse_leeward_args(line)?;
        if args.is_empty() {
            // The line does not call leeward. Of the other programs, only local `git` commands run.
            let is_local_git = line.contains("git ")
                && !line.contains("push")
                && !line.contains("config --global");
            return Ok(is_local_git && !has_placeholder(line));
        }
        if only_prints_help(&args)? {
            return Ok(false);
        }

        let reads_cluster = args[0] == "diagnose" && args.iter().any(|arg| arg == "--cluster");
        let needs_input = line.contains('|') || args.iter().any(|arg| has_placeholder(arg));
        // The last step of `init` follows a merge on the forge.
        let needs_merge =
            self.args.first().is_some_and(|arg| arg == "init") && line.contains(" fetch && ");
        Ok(!needs_merge && !reads_cluster && !needs_input && !self.uses_network(&args))
    }

    /// Returns a line that repeats the original command with `snippet` merged into `leeward.yaml`.
    fn line_with_config(&self, snippet: &str) -> Result<String, String> {
        let parse = |text: &str| {
            yaml::parse_documents(text).map_err(|error| format!("it is not YAML: {error}"))
        };
        let repo = self.command.get_current_dir().unwrap_or(Path::new("."));
        let existing = std::fs::read_to_string(repo.join("leeward.yaml")).unwrap_or_default();

        let mut config = parse(&existing)?.pop().unwrap_or_default();
        merge_json(&mut config, &parse(snippet)?.pop().unwrap_or_default());

        let rerun = leeward_line(&apply_flag_hint(&self.args, "--config suggested.yaml")?);
        Ok(format!(
            "printf %s {} > suggested.yaml; {rerun}",
            quote(&config.to_string())
        ))
    }

    /// Returns whether one of [`NETWORK_FLAGS`] is in `args` or is set by the environment of the
    /// original run.
    fn uses_network(&self, args: &[String]) -> bool {
        NETWORK_FLAGS.iter().any(|flag| {
            let variable = format!("LEEWARD_{}", flag[2..].replace('-', "_").to_uppercase());
            let is_in_env = self
                .command
                .get_envs()
                .any(|(name, value)| name == variable.as_str() && value.is_some());
            is_in_env || args.iter().any(|arg| arg.split('=').next() == Some(flag))
        })
    }

    /// Runs a line in a copy of the test's directory and checks the result.
    fn execute(&self, suggestion: &Suggestion, line: &str) -> Result<(), String> {
        if is_repeated_routine_hint(suggestion) {
            return Ok(());
        }
        let Some(sandbox) = Sandbox::create_once(self.command, line) else {
            return Ok(());
        };
        let result = sandbox.run(line);
        let is_git_command = line.starts_with("git ") || line.starts_with("cd ");
        if !is_git_command {
            return self.check_result(suggestion, line, &result);
        }

        // Git says "not allowed" for the network protocols, which the sandbox disables.
        if result.code != 0 && !result.stderr.contains("not allowed") {
            return Err(format!("it fails: {result:#?}"));
        }
        let is_read_only = ["git log", "git show", " log -"]
            .iter()
            .any(|command| line.contains(command));
        if is_read_only || suggestion.kind != SuggestionKind::ErrorHint {
            return Ok(());
        }

        // The git command is meant to fix the error, so the original command must get further now.
        self.check_result(suggestion, line, &sandbox.run(&leeward_line(&self.args)))
    }

    fn check_result(
        &self,
        suggestion: &Suggestion,
        line: &str,
        result: &Run,
    ) -> Result<(), String> {
        use SuggestionKind::{ErrorHint, FindingHint, NextCommand};

        if MISSING_SETUP_ERRORS
            .iter()
            .any(|error| result.stderr.contains(error))
        {
            return Ok(());
        }

        // Exit codes up to `FOUND` mean that the command worked.
        let has_failed = |run: &Run| run.code > FOUND;
        let problem = match suggestion.kind {
            // A failing build and a refused plan are suggested because they explain the problem.
            NextCommand if line.starts_with("leeward build ") => return Ok(()),
            NextCommand if line.starts_with("leeward plan ") && !result.stdout.is_empty() => {
                return Ok(());
            }
            NextCommand if has_failed(result) => "it is refused",
            ErrorHint if result.code != 0 && root_cause(result) == root_cause(self.run) => {
                "it fails with the same error"
            }
            FindingHint if has_failed(result) && !has_failed(self.run) => "it is refused",
            ErrorHint | FindingHint if extract_suggestions(result).contains(suggestion) => {
                "it leads to itself"
            }
            _ => return Ok(()),
        };

        Err(format!("{problem}: {result:#?}"))
    }
}

/// Records a suggestion that is one of [`ROUTINE_HINTS`], and returns whether this test has seen
/// its kind before.
fn is_repeated_routine_hint(suggestion: &Suggestion) -> bool {
    // Each test runs in its own thread.
    thread_local!(static SEEN: RefCell<BTreeSet<&'static str>> = const { RefCell::new(BTreeSet::new()) });

    match ROUTINE_HINTS
        .into_iter()
        .find(|hint| suggestion.text.contains(hint))
    {
        Some(hint) if suggestion.kind == SuggestionKind::FindingHint => {
            let is_first = SEEN.with_borrow_mut(|seen| seen.insert(hint));
            !is_first
        }
        _ => false,
    }
}

/// Parses arguments with clap and returns whether they ask for help or the version. Fails if they
/// are invalid.
fn only_prints_help(args: &[String]) -> Result<bool, String> {
    static CACHE: Mutex<BTreeMap<Vec<String>, bool>> = Mutex::new(BTreeMap::new());

    if let Some(&is_help) = CACHE.lock().unwrap().get(args) {
        return Ok(is_help);
    }

    let is_help = match leeward::validate_arguments(
        std::iter::once("leeward")
            .chain(args.iter().map(String::as_str))
            .map(Into::into),
    ) {
        Ok(()) => false,
        Err(error) if error.use_stderr() => return Err(format!("clap rejects it: {error}")),
        // Clap returns `--help` and `--version` as errors that go to stdout.
        Err(_) => true,
    };
    CACHE.lock().unwrap().insert(args.to_vec(), is_help);
    Ok(is_help)
}

/// Returns the last line of the error chain.
fn root_cause(run: &Run) -> Option<&str> {
    run.stderr
        .lines()
        .rfind(|line| line.starts_with("error: ") || line.starts_with("caused by: "))
}
