//! One module per command. Each turns flags into a request, calls a workflow, and formats its
//! report.
//!
//! Commands return their output, and `main` prints it.

mod advance;
mod backups;
mod build;
mod check;
mod comment;
mod complete;
mod context;
mod demo;
mod diagnose;
mod diagnosed_recovery;
mod drill;
mod error_advice;
mod init;
mod key;
mod live_diagnosis;
mod monitoring;
mod outputs;
mod plan;
mod preview;
mod propose;
mod rbac;
mod recovery;
mod recovery_output;
mod reference;
mod repair;
mod session;
mod status;
mod verify;
mod withdraw;

pub use complete::complete;
#[doc(hidden)]
pub use drill::run_drill;
#[doc(hidden)]
pub use error_advice::ErrorAdvice;

use clap::ValueEnum as _;
use std::path::Path;

use jiff::Timestamp;

use crate::cli::{AddedFlags, Cli, CliCommand, CommandLine, Format, GlobalFlags};
use crate::console::Console;
use crate::failure::{Failure, usage};
use crate::kubernetes::forwarded_services;
use crate::model::name::abbreviate_list;
use crate::redact::{REDACTED, secret_filter};
use crate::report::{Report, StyledText, escaped};
use crate::state::settings::Settings;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::suggestion::Hint;
use monitoring::Monitoring;
use session::Session;

/// Separates the screens of a long output. An interactive terminal waits for Enter there.
pub const SCREEN_END: char = '\u{c}';

/// The output and exit code of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandOutput {
    /// For stdout.
    pub text: String,
    pub exit_code: u8,
    /// The same text with styles, if it is a report for a terminal.
    pub styled: Option<StyledText>,
    /// For stderr: an error that did not prevent the report.
    pub failure: Option<Failure>,
    /// Whether `text` already explains `failure`, so that a terminal need not show it again.
    pub is_failure_in_text: bool,
    /// For stderr: remarks that are not part of the report.
    pub notes: Vec<String>,
}

impl CommandOutput {
    pub(crate) fn success(text: String) -> Self {
        Self {
            text,
            exit_code: 0,
            styled: None,
            failure: None,
            is_failure_in_text: false,
            notes: Vec::new(),
        }
    }

    pub(crate) fn from_report(report: &impl Report, format: Format) -> Self {
        match format {
            Format::Text | Format::Details => {
                let styled = report.styled_text(format == Format::Details);
                let text = styled.to_string();
                Self {
                    styled: Some(styled),
                    ..Self::success(text)
                }
            }
            Format::Markdown => Self::success(report.markdown(usize::MAX)),
            Format::Json => Self::success(report.json()),
            Format::Html | Format::Prometheus => unreachable!("only `check` accepts these formats"),
        }
    }

    /// Formats a report that a workflow may have returned in spite of a `failure`, which then
    /// decides the exit code.
    fn from_outcome(
        report: &impl Report,
        format: Format,
        failure: Option<Failure>,
        notes: Vec<String>,
    ) -> Self {
        let exit_code = failure
            .as_ref()
            .map_or(0, |failure| failure.kind.exit_code());
        Self {
            exit_code,
            failure,
            notes,
            ..Self::from_report(report, format)
        }
    }

    /// Records that an additional step, such as posting a comment, failed.
    fn add_failure(&mut self, error: &anyhow::Error) {
        let failure = crate::errors::to_external_failure(error);
        self.exit_code = self.exit_code.max(failure.kind.exit_code());
        self.failure.get_or_insert(failure);
    }
}

/// Runs the command in `cli`. Commands that wait pass their current state to `show_progress`.
///
/// The demo starts the `leeward` executable in `PATH`.
pub fn run(
    cli: &Cli,
    now: Timestamp,
    show_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    run_as(
        Path::new("leeward"),
        cli,
        &AddedFlags::default(),
        now,
        show_progress,
    )
}

/// Like [`run`], with the path of the executable, which the demo starts and `init` offers to upload.
#[doc(hidden)]
pub fn run_as(
    program: &Path,
    cli: &Cli,
    added: &AddedFlags,
    now: Timestamp,
    show_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    check_format(cli.command.name(), cli.format, |format| {
        cli.command.supports(format)
    })?;

    let format = GlobalFlags::from_cli(cli).report_format();
    let show_note = |note: &str| Console::new(cli.color).note(&escaped(note));
    let monitoring = Monitoring::from_environment(&show_note);
    let session = &Session::new(&added.typed, to_options(&cli.command), cli.command.forge());
    match &cli.command {
        CliCommand::Advance(args) => {
            advance::run(args, session, format, now, monitoring, show_progress)
        }
        CliCommand::Check(args) => check::run(args, format, now, monitoring),
        CliCommand::Init(args) => init::run(args, program, format, &Console::new(cli.color)),
        CliCommand::Rbac(args) => rbac::run(args),
        CliCommand::Demo(args) => demo::run(args, program, format, now),
        CliCommand::Build(args) => build::run(args),
        CliCommand::Diagnose(args) => diagnose::run(args, session, format, now),
        CliCommand::Plan(args) => plan::run(args, session, format, now),
        CliCommand::Propose(args) => propose::run(args, session, format, now),
        CliCommand::Preview(args) => preview::run(args, added, session, format, now),
        CliCommand::Status(args) => status::run(args, session, format, now),
        CliCommand::Backups(args) => backups::run(args, added, format, now),
        CliCommand::Key(args) => key::run(args, format, now),
        CliCommand::Verify(args) => verify::run(args, format, now, show_progress),
        CliCommand::Withdraw(args) => withdraw::run(args, session, format),
        CliCommand::Schema { of } => reference::schema(*of),
        CliCommand::Completions { shell } => Ok(CommandOutput::success(complete::script(*shell)?)),
        CliCommand::Man => reference::man(),
        CliCommand::Overview(args) => status::run_overview(args, session, format, now),
    }
}

/// Returns a note if `output` hides settings, and Git does not show why.
#[doc(hidden)]
pub fn unknown_source_note(output: &str) -> Option<String> {
    if !output.contains(REDACTED) && !output.contains("HIDDEN_") {
        return None;
    }

    let clusters = secret_filter().list_unknown_sources();
    let names: Vec<String> = clusters.iter().map(|name| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| {
        format!(
            "storage settings of {} are hidden, because they may come from a Secret. The live object has them in `spec.backup.storages`. To show them, run leeward in a repository that has them, for example as a target in `leeward.yaml`, or let it read a Flux or Argo CD owner that uses no Secret",
            abbreviate_list(&names)
        )
    })
}

/// Returns a note for each Service that this process has reached through the API server.
#[doc(hidden)]
pub fn forward_notes() -> impl Iterator<Item = String> {
    forwarded_services().into_iter().map(|service| {
        format!("forwarded a port to {service}, because this machine cannot resolve its name")
    })
}

/// Refuses a `--format` that the command does not have.
fn check_format(
    name: &str,
    format: Format,
    is_supported: impl Fn(Format) -> bool,
) -> Result<(), Failure> {
    if is_supported(format) {
        return Ok(());
    }

    let formats = if is_supported(Format::Json) {
        "text, markdown and json"
    } else {
        "one format"
    };
    let format = format
        .to_possible_value()
        .map_or_default(|value| value.get_name().to_owned());
    let message = format!("`{name}` has only {formats}, so `--format {format}` does not work");
    Err(usage(message).hint(Hint::flag("--format", "text")))
}

/// Fills in the unset flags of `cli` from the `leeward.yaml` of the base revision.
pub fn apply_settings(cli: &mut Cli) {
    let options = to_options(&cli.command);
    let workspace = Workspace::new(&options, BuildOptions::default());
    if cli.command.uses_settings()
        && let Ok(repository) = workspace.repository()
    {
        let settings = Settings::read(repository, options.base.as_deref(), cli.command.remote());
        cli.apply_settings(settings);
    }
}

fn to_options(command: &CliCommand) -> RepositoryOptions {
    let (repo, base) = command.repo_and_base();
    RepositoryOptions {
        path: repo.to_owned(),
        base: base.map(str::to_owned),
    }
}

/// Returns whether `--repo`, which defaults to the current folder, is inside a Git repository.
pub fn has_repository(cli: &Cli) -> bool {
    let (repo, _base) = cli.command.repo_and_base();
    crate::git::Repository::is_inside_repository(repo)
}

/// Fits the hint of an error to the command that ran.
///
/// A hint that suggests flags is dropped if the command does not accept the first of them. A hint
/// that suggests a command gets this run's `--repo` and `--base`, if it needs the repository.
pub fn adapt_hint(command: &CliCommand, hint: &Hint) -> Option<Hint> {
    adapt_hint_to(command.name(), command.repo_and_base(), hint)
}

/// Like [`adapt_hint`], for the command `name` with its `--repo` and `--base`.
fn adapt_hint_to(name: &str, (repo, base): (&Path, Option<&str>), hint: &Hint) -> Option<Hint> {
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

    Some(hint.clone().in_repository(repo, base))
}
