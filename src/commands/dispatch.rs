//! Completes a parsed command line with the settings of the repository, and runs its command.

use std::path::Path;

use clap::ValueEnum as _;
use jiff::Timestamp;
use leeward_adapters::git::Repository;
use leeward_core::failure::{Failure, usage};
use leeward_core::report::escaped;
use leeward_core::suggestion::Hint;

use super::monitoring::Monitoring;
use super::session::Session;
use super::{
    CommandOutput, advance, backups, build, check, complete, demo, diagnose, drill, init, key,
    plan, preview, propose, rbac, reference, status, verify, withdraw,
};
use crate::cli::{CommandArgs, CommandLine, Format};
use crate::console::Console;
use crate::state::settings::Settings;
use crate::state::{BuildOptions, Workspace};

/// Returns whether `--repo`, which defaults to the current folder, is inside a Git repository.
pub(crate) fn is_in_repository(line: &CommandLine) -> bool {
    Repository::is_inside_repository(&line.command.repository().path)
}

/// Fills in the unset flags of `line` from the `leeward.yaml` of the base revision.
pub(crate) fn load_settings(line: &mut CommandLine) {
    let options = line.command.repository();
    let workspace = Workspace::new(&options, BuildOptions::default());
    if line.command.uses_settings()
        && let Ok(repository) = workspace.repository()
    {
        let settings = Settings::read(repository, options.base.as_deref(), line.command.remote());
        line.apply_settings(settings);
    }
}

/// Runs the command of `line`. Commands that wait pass their current state to `show_progress`.
///
/// `program` is the path of the executable, which the demo starts and `init` offers to upload.
pub(crate) fn execute(
    program: &Path,
    line: &CommandLine,
    now: Timestamp,
    show_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    check_format(&line.command, line.format)?;
    line.command.check_dry_run()?;

    let format = line.report_format();
    let show_note = |note: &str| Console::new(line.color).note(&escaped(note));
    let monitoring = Monitoring::from_environment(&show_note);
    let session = &Session::new(line);
    match &line.command {
        CommandArgs::Advance(args) => {
            advance::run(args, session, format, now, monitoring, show_progress)
        }
        CommandArgs::Check(args) => check::run(args, format, now, monitoring),
        CommandArgs::Drill(args) => drill::run(args, format, now, show_progress),
        CommandArgs::Init(args) => init::run(args, program, format, &Console::new(line.color)),
        CommandArgs::Rbac(args) => rbac::run(args),
        CommandArgs::Demo(args) => demo::run(args, program, format, now),
        CommandArgs::Build(args) => build::run(args),
        CommandArgs::Diagnose(args) => diagnose::run(args, session, format, now),
        CommandArgs::Plan(args) => plan::run(args, session, format, now),
        CommandArgs::Propose(args) => propose::run(args, session, format, now),
        CommandArgs::Preview(args) => preview::run(args, session, format, now),
        CommandArgs::Status(args) => status::run(args, session, format, now),
        CommandArgs::Backups(args) => backups::run(args, format, now),
        CommandArgs::Key(args) => key::run(args, format, now),
        CommandArgs::Verify(args) => verify::run(args, format, now, show_progress),
        CommandArgs::Withdraw(args) => withdraw::run(args, session, format),
        CommandArgs::Schema { of } => reference::schema(*of),
        CommandArgs::Completions { shell } => Ok(CommandOutput::success(complete::script(*shell)?)),
        CommandArgs::Man => reference::man(),
        CommandArgs::Overview(args) => status::run_overview(args, session, format, now),
    }
}

/// Refuses a `--format` that the command does not have.
fn check_format(command: &CommandArgs, format: Format) -> Result<(), Failure> {
    if command.supports(format) {
        return Ok(());
    }

    let formats = if command.supports(Format::Json) {
        "text, markdown and json"
    } else {
        "one format"
    };
    let format = format
        .to_possible_value()
        .map_or_default(|value| value.get_name().to_owned());
    let name = command.name();
    let message = format!("`{name}` has only {formats}, so `--format {format}` does not work");
    Err(usage(message).hint(Hint::flag("--format", "text")))
}
