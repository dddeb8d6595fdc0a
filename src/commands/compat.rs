//! The released functions that take a [`Cli`]. leeward calls none of them.

use std::path::Path;

use jiff::Timestamp;

use super::CommandOutput;
use super::dispatch::{execute, is_in_repository, load_settings};
use super::error_advice::fit_hint;
use crate::cli::{Cli, CliCommand};
use crate::suggestion::Hint;

/// Runs the command in `cli`. Commands that wait pass their current state to `show_progress`.
///
/// The demo starts the `leeward` executable in `PATH`.
pub fn run(
    cli: &Cli,
    now: Timestamp,
    show_progress: &dyn Fn(&str),
) -> anyhow::Result<CommandOutput> {
    execute(Path::new("leeward"), &cli.to_current(), now, show_progress)
}

/// Fills in the unset flags of `cli` from the `leeward.yaml` of the base revision.
pub fn apply_settings(cli: &mut Cli) {
    cli.edit_as_current(load_settings);
}

/// Returns whether `--repo`, which defaults to the current folder, is inside a Git repository.
pub fn has_repository(cli: &Cli) -> bool {
    is_in_repository(&cli.to_current())
}

/// Fits the hint of an error to the command that ran.
///
/// A hint that suggests flags is dropped if the command does not accept the first of them. A hint
/// that suggests a command gets this run's `--repo` and `--base`, if it needs the repository.
pub fn adapt_hint(command: &CliCommand, hint: &Hint) -> Option<Hint> {
    let command = command.to_current();
    fit_hint(command.name(), &command.repository(), hint)
}
