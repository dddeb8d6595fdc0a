//! One file a verb: arguments → request → stages → report. The glue between rooms.
//! Must never print: a verb returns its answer, `main` writes it.

mod backups;
mod build;
mod comment;
mod complete;
mod demo;
mod diagnose;
mod key;
mod next;
mod outputs;
mod page;
mod plan;
mod preview;
mod propose;
mod recovery;
mod status;
mod verify;
mod withdraw;

pub use complete::complete;

use clap::{CommandFactory as _, ValueEnum as _};
use jiff::Timestamp;

use crate::cli::{Cli, Format, Verb};
use crate::failure::usage;
use crate::report::{Report, StyledText};
use crate::suggestion::Hint;

/// Ends a screen in an answer: a terminal waits there.
pub const SCREEN_END: char = '\u{c}';

/// What a verb came to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// For stdout.
    pub text: String,
    /// The exit code.
    pub code: u8,
    /// The same text with styles, if it is a report for a terminal.
    pub styled: Option<StyledText>,
    /// For stderr: what went wrong although there is an answer.
    pub failure: Option<crate::failure::Failure>,
    /// For stderr: what a person has to know of an answer whose text has no room for it.
    pub notes: Vec<String>,
}

impl Answer {
    /// Returns an answer of a run that did what it should.
    pub(crate) fn done(text: String) -> Self {
        Self { text, code: 0, styled: None, failure: None, notes: Vec::new() }
    }

    /// Returns a report in the form that was asked for.
    pub(crate) fn of(report: &impl Report, format: Format) -> Self {
        match format {
            Format::Text | Format::Details => {
                let styled = report.styled_text(format == Format::Details);
                let text = styled.to_string();
                Self { styled: Some(styled), ..Self::done(text) }
            }
            Format::Markdown => Self::done(report.markdown(usize::MAX)),
            Format::Json => Self::done(report.json()),
        }
    }

    /// Says that something that was asked for beside the answer did not come about.
    fn missed(&mut self, error: &anyhow::Error) {
        let missed = crate::workflow::errors::outside(error);
        self.code = self.code.max(missed.kind.exit_code());
        self.failure.get_or_insert(missed);
    }
}

/// Runs a verb; `tell` shows what one that takes its time is at.
///
/// # Errors
/// Fails as the verb does; the kind of the failure decides the exit code.
pub fn run(cli: &Cli, now: Timestamp, tell: &dyn Fn(&str)) -> anyhow::Result<Answer> {
    let has_one_form =
        matches!(cli.verb, Verb::Demo(_) | Verb::Build(_) | Verb::Schema { .. } | Verb::Completions { .. } | Verb::Man);
    if has_one_form && cli.format != Format::Text {
        let verb = cli.verb.name();
        let format = cli.format.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default();
        return Err(usage(format!("`{verb}` has only one format, so `--format {format}` does not work"))
            .hint("--format text")
            .into());
    }
    let format = if cli.details && cli.format == Format::Text { Format::Details } else { cli.format };
    match &cli.verb {
        Verb::Demo(args) => demo::run(args, now),
        Verb::Build(args) => build::run(args),
        Verb::Diagnose(args) => diagnose::run(args, format, now),
        Verb::Plan(args) => plan::run(args, format, now),
        Verb::Propose(args) => propose::run(args, format, now),
        Verb::Preview(args) => preview::run(args, format),
        Verb::Status(args) => status::run(args, format, now),
        Verb::Backups(args) => backups::run(args, format, now),
        Verb::Key(args) => key::run(args, format, now),
        Verb::Verify(args) => verify::run(args, format, now, tell),
        Verb::Withdraw(args) => withdraw::run(args, format),
        Verb::Schema { of } => page::schema(*of),
        Verb::Completions { shell } => Ok(Answer::done(complete::script(*shell)?)),
        Verb::Man => page::man(),
        Verb::Overview(args) => status::overview(args, format, now),
    }
}

/// Returns whether a command line without a verb has a repository to tell of.
pub fn has_repository(cli: &Cli) -> bool {
    crate::git::Repository::is_around(cli.verb.place().0)
}

/// Returns a hint as it is typed after a verb: git runs in the repository that was given; a flag that the verb lacks is no
/// help.
pub fn typed_hint(verb: &Verb, hint: &Hint) -> Option<Hint> {
    if let Hint::Flags(flags) = hint {
        let flag = flags.flag_names().next()?.strip_prefix("--");
        let command = Cli::command();
        let own = command.find_subcommand(verb.name()).into_iter().flat_map(clap::Command::get_arguments);
        return own.chain(command.get_arguments()).any(|arg| arg.get_long() == flag).then(|| hint.clone());
    }
    let (repo, base) = verb.place();
    Some(hint.clone().in_repository(repo, base))
}
