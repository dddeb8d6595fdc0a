//! Turns the hint of an error into advice that works as printed.

use super::session::Session;
use super::{adapt_hint_to, to_options};
use crate::cli::CommandLine;
use crate::model::incident::Stage;
use crate::next::by_hand;
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

/// The advice below an error.
#[derive(Default)]
pub struct ErrorAdvice {
    pub hint: Option<Hint>,
    /// The command to run if the hint consists of flags.
    pub next: Option<SuggestedCommand>,
}

impl ErrorAdvice {
    /// Like [`super::adapt_hint`], but a command also gets the site, the forge and the rights of `line`.
    pub fn new(line: &CommandLine, hint: &Hint) -> Self {
        match adapt_hint_to(line.name(), line.repo_and_base(), hint) {
            Some(Hint::Flags(flags)) => Self {
                next: apply_flags(line, &flags),
                hint: Some(flags.into()),
            },
            Some(Hint::Command(command)) => Self {
                hint: Some(line.typed().carry_into(*command).into()),
                next: None,
            },
            hint => Self { hint, next: None },
        }
    }
}

fn apply_flags(line: &CommandLine, flags: &Arguments) -> Option<SuggestedCommand> {
    let command = line.typed().corrected(flags)?;

    // Stage resume is refused without a backup, which `advance` takes first.
    if let CommandLine::Other(cli, _) = line
        && command.is_leeward(Subcommand::Propose)
        && flags.value_of(Flag::STAGE) == Some(Stage::Resume.as_str())
    {
        let session = Session::new(line.typed(), to_options(&cli.command), cli.command.forge());
        if session.can_advance() {
            return Some(session.complete(by_hand::advance()));
        }
    }
    Some(command)
}
