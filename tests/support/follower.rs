//! A user who types one command, and afterwards only follows leeward.
//!
//! It runs each `Next:` line or hint in a shell, and merges what opens. It reads only the text and the
//! exit codes. The [`Surroundings`] decide whether the cluster is protected, not leeward's verdict.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Write as _;

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::repo::Run;

/// No recovery needs nearly as many commands, even if each of them waits only once.
const MAX_COMMANDS: usize = 40;

/// The shell, the forge and the cluster of a user.
pub(crate) trait Surroundings {
    /// Runs a line in the user's clone.
    fn run_in_shell(&mut self, line: &str) -> Run;

    /// Merges the open pull requests, and lets the controllers and the pods work.
    fn merge_and_wait(&mut self);

    /// Brings about the distant event that `output` waits for. Returns `false` if the user stops here.
    fn bring_about(&mut self, _output: &str) -> bool {
        false
    }

    /// Returns a text that differs whenever a branch, a pull request or a Backup does.
    fn describe_state(&self) -> String;

    /// Returns whether the user has reached the goal.
    fn is_done(&self) -> bool;

    /// Returns the value that the user knows for a placeholder after `flag`.
    fn answer(&self, flag: &str) -> Option<String>;
}

/// How a user has stopped without a fault of leeward.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Done,
    /// leeward has named something in words that only a person can do.
    Task,
    /// A command has worked, and nothing is left to run or to do.
    NothingNext,
}

/// The commands of a user with their output.
#[derive(Default)]
pub(crate) struct Journey {
    pub(crate) commands: Vec<String>,
    /// The values that the user had to fill in.
    pub(crate) answer_count: usize,
    pub(crate) transcript: String,
}

impl Journey {
    /// Runs `first`, and then whatever leeward prints. Returns the first fault of that advice.
    pub(crate) fn follow(
        &mut self,
        surroundings: &mut impl Surroundings,
        first: &str,
    ) -> Result<Ending, String> {
        let mut pending = VecDeque::from([first.to_owned()]);
        let mut attempts = BTreeSet::new();
        let mut repeated = BTreeSet::new();
        let mut previous: Option<String> = None;
        let mut has_task = false;

        while let Some(printed) = pending.pop_front() {
            if printed.contains("--context NAME")
                && previous
                    .as_ref()
                    .is_some_and(|line| line.contains("--context "))
            {
                return Err(format!(
                    "`{printed}` lacks the context of the command before"
                ));
            }
            let Some(line) = self.fill_placeholders(&printed, surroundings) else {
                return Ok(Ending::Task);
            };

            let attempt = (line.clone(), surroundings.describe_state());
            if !attempts.insert(attempt.clone()) && !repeated.insert(attempt) {
                return Err(format!("`{line}` has changed nothing twice"));
            }
            if self.commands.len() == MAX_COMMANDS {
                return Err(format!("{MAX_COMMANDS} commands were not enough"));
            }

            let run = surroundings.run_in_shell(&line);
            self.record(&line, &run);
            if run.code > EXTERNAL {
                return Err(format!("`{line}` has crashed"));
            }
            if previous.is_some() && is_refusal(&line, &run) {
                return Err(format!(
                    "`{line}` was printed, and then exits with {}",
                    run.code
                ));
            }

            surroundings.merge_and_wait();
            if surroundings.is_done() {
                return Ok(Ending::Done);
            }

            let advice = Advice::read(&run);
            has_task = advice.has_task || advice.later.is_some();
            if let Some(later) = advice
                .later
                .filter(|_| surroundings.bring_about(&run.stdout))
            {
                pending = VecDeque::from([later]);
            } else if !advice.commands.is_empty() {
                pending = advice.commands;
            } else if is_refusal(&line, &run) && !has_task {
                return Err(format!("`{line}` is refused without a next step"));
            }
            previous = Some(line);
        }

        Ok(if has_task {
            Ending::Task
        } else {
            Ending::NothingNext
        })
    }

    fn record(&mut self, line: &str, run: &Run) {
        self.commands.push(line.to_owned());
        writeln!(
            self.transcript,
            "$ {line}\n{}{}[{}]",
            run.stdout, run.stderr, run.code
        )
        .unwrap();
    }

    /// Returns `None` if the user does not know a value.
    fn fill_placeholders(
        &mut self,
        line: &str,
        surroundings: &impl Surroundings,
    ) -> Option<String> {
        let mut words: Vec<String> = Vec::new();
        for word in line.split(' ') {
            if is_placeholder(word) {
                self.answer_count += 1;
                words.push(surroundings.answer(words.last()?)?);
            } else {
                words.push(word.to_owned());
            }
        }
        Some(words.join(" "))
    }
}

fn is_placeholder(word: &str) -> bool {
    let mut parts = word.split(|c: char| !c.is_ascii_alphanumeric());
    parts.any(|part| part.len() > 2 && part.chars().all(|c| c.is_ascii_uppercase()))
}

/// `verify` and `advance` also exit with 4 while they cannot tell yet, but print no error then.
fn is_refusal(line: &str, run: &Run) -> bool {
    let has_error = run.stderr.lines().any(|line| line.starts_with("error: "));
    [USAGE, REFUSED].contains(&run.code)
        || (run.code == EXTERNAL && has_error)
        || (run.code != 0 && !line.starts_with("leeward "))
}

/// The commands and tasks in the output of a run.
#[derive(Default)]
struct Advice {
    commands: VecDeque<String>,
    /// The command to run after an event that leeward has named.
    later: Option<String>,
    has_task: bool,
}

impl Advice {
    fn read(run: &Run) -> Self {
        let mut advice = Self::from_labels(&run.stderr);
        let hint = run
            .stderr
            .lines()
            .find_map(|line| line.strip_prefix("hint: "));
        match hint {
            _ if !advice.commands.is_empty() => {}
            Some(hint) if is_command(hint) => advice.commands.push_back(hint.to_owned()),
            // Flags alone are no command, and no sentence either.
            Some(hint) => {
                advice.has_task = !hint.starts_with("--") && !hint.starts_with("leave out --");
            }
            None => advice = Self::from_labels(&run.stdout),
        }
        advice
    }

    /// Reads the commands after and below `Next:` and `Then:`.
    fn from_labels(text: &str) -> Self {
        let mut advice = Self::default();
        let mut is_in_list = false;
        for line in text.lines() {
            let after_label = line.strip_prefix("Next:").or(line.strip_prefix("Then:"));
            is_in_list = after_label.is_some() || (is_in_list && line.starts_with("  "));

            let text = after_label.unwrap_or(line).trim();
            if is_in_list && is_command(text) {
                advice.commands.push_back(text.to_owned());
            } else if is_in_list && !text.is_empty() {
                advice.has_task = true;
            }
            if let Some(command) = line.strip_prefix("Later: ") {
                advice.later = Some(command.to_owned());
            }
            advice.has_task |= line.starts_with("To do: ") || line.starts_with("  to do ");
        }
        advice
    }
}

fn is_command(text: &str) -> bool {
    ["leeward ", "git ", "kubectl "]
        .iter()
        .any(|program| text.starts_with(program))
}
