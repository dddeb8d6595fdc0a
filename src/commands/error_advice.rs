//! Turns the hint of an error into advice that works as printed.

use clap::CommandFactory as _;
use leeward_core::model::incident::Stage;
use leeward_core::next_step::by_hand;
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

use super::session::Session;
use crate::cli::CommandLine;
use crate::state::RepositoryOptions;

/// The advice below an error.
#[derive(Default)]
pub(crate) struct ErrorAdvice {
    pub(crate) hint: Option<Hint>,
    /// The command to run if the hint consists of flags.
    pub(crate) next: Option<SuggestedCommand>,
}

impl ErrorAdvice {
    /// Like `fit_hint`, but a suggested command also inherits the flags of `line` that select the
    /// site and the forge, and that allow reading Secrets.
    pub(crate) fn new(line: &CommandLine, hint: &Hint) -> Self {
        match fit_hint(line.command.name(), &line.command.repository(), hint) {
            Some(Hint::Flags(flags)) => Self {
                next: apply_flags(line, &flags),
                hint: Some(flags.into()),
            },
            Some(Hint::Command(command)) => Self {
                hint: Some(line.typed.carry_into(*command).into()),
                next: None,
            },
            hint => Self { hint, next: None },
        }
    }
}

fn apply_flags(line: &CommandLine, flags: &Arguments) -> Option<SuggestedCommand> {
    let command = line.typed.corrected(flags)?;

    // Suggest `advance` instead of `propose --stage resume`. That stage is refused without a
    // successful backup, and `advance` takes one first.
    if command.is_leeward(Subcommand::Propose)
        && flags.value_of(Flag::STAGE) == Some(Stage::Resume.as_str())
    {
        let session = Session::new(line);
        if session.can_advance() {
            return Some(session.complete(by_hand::advance()));
        }
    }
    Some(command)
}

/// Fits the hint of an error to the command `name`.
///
/// A hint that suggests flags is dropped if the command does not accept the first of them. A hint
/// that suggests a command gets this run's `--repo` and `--base`, if it needs the repository.
pub(super) fn fit_hint(name: &str, repository: &RepositoryOptions, hint: &Hint) -> Option<Hint> {
    if let Hint::Flags(flags) = hint {
        let first_flag = flags.flag_names().next()?.strip_prefix("--");
        let program = CommandLine::command();
        let command_args = program
            .find_subcommand(name)
            .into_iter()
            .flat_map(clap::Command::get_arguments);
        let is_accepted = command_args
            .chain(program.get_arguments())
            .any(|arg| arg.get_long() == first_flag);
        return is_accepted.then(|| hint.clone());
    }

    Some(
        hint.clone()
            .in_repository(&repository.path, repository.base.as_deref()),
    )
}
