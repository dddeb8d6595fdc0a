//! One module per command. Each turns flags into a request, calls a workflow, and formats its report.
//!
//! Commands return their output, and `main` prints it.

mod backups;
mod build;
mod comment;
mod complete;
mod demo;
mod diagnose;
mod key;
mod outputs;
mod plan;
mod preview;
mod propose;
mod recovery;
mod reference;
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

/// Separates the screens of a long output. An interactive terminal waits for Enter there.
pub const SCREEN_END: char = '\u{c}';

/// The output and exit code of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
// RENAME: CommandOutput
pub struct Answer {
    /// For stdout.
    pub text: String,
    // RENAME: exit_code
    pub code: u8,
    /// The same text with styles, if it is a report for a terminal.
    pub styled: Option<StyledText>,
    /// For stderr: an error that did not prevent the report.
    pub failure: Option<crate::failure::Failure>,
    /// For stderr: remarks that are not part of the report.
    pub notes: Vec<String>,
}

impl Answer {
    // RENAME: success
    pub(crate) fn done(text: String) -> Self {
        Self { text, code: 0, styled: None, failure: None, notes: Vec::new() }
    }

    // RENAME: from_report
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

    /// Records that an additional step, such as posting a comment, failed.
    // RENAME: add_failure
    fn missed(&mut self, error: &anyhow::Error) {
        let failure = crate::workflow::errors::outside(error);
        self.code = self.code.max(failure.kind.exit_code());
        self.failure.get_or_insert(failure);
    }
}

/// Runs the command in `cli`. Commands that wait pass their current state to `show_progress`.
pub fn run(cli: &Cli, now: Timestamp, show_progress: &dyn Fn(&str)) -> anyhow::Result<Answer> {
    let is_text_only =
        matches!(cli.verb, Verb::Demo(_) | Verb::Build(_) | Verb::Schema { .. } | Verb::Completions { .. } | Verb::Man);
    if is_text_only && cli.format != Format::Text {
        let name = cli.verb.name();
        let format = cli.format.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default();
        return Err(usage(format!("`{name}` has only one format, so `--format {format}` does not work"))
            .hint(Hint::flag("--format", "text"))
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
        Verb::Verify(args) => verify::run(args, format, now, show_progress),
        Verb::Withdraw(args) => withdraw::run(args, format),
        Verb::Schema { of } => reference::schema(*of),
        Verb::Completions { shell } => Ok(Answer::done(complete::script(*shell)?)),
        Verb::Man => reference::man(),
        Verb::Overview(args) => status::overview(args, format, now),
    }
}

/// Returns whether `--repo`, which defaults to the current folder, is inside a Git repository.
pub fn has_repository(cli: &Cli) -> bool {
    crate::git::Repository::is_around(cli.verb.place().0)
}

/// Points a hint at the command's repository. Returns `None` if it suggests a flag that the command does not accept.
// RENAME: adapt_hint
pub fn typed_hint(command: &Verb, hint: &Hint) -> Option<Hint> {
    if let Hint::Flags(flags) = hint {
        let flag = flags.flag_names().next()?.strip_prefix("--");
        let program = Cli::command();
        let command_args = program.find_subcommand(command.name()).into_iter().flat_map(clap::Command::get_arguments);
        let is_accepted = command_args.chain(program.get_arguments()).any(|arg| arg.get_long() == flag);
        return is_accepted.then(|| hint.clone());
    }
    let (repo, base) = command.place();
    Some(hint.clone().in_repository(repo, base))
}
