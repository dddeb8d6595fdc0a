//! `leeward demo`: runs `advance` through one outage, against [stand-ins](crate::stand_ins).

mod scenario;
mod shell;
mod transcript;
mod world;

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_core::suggestion::{Subcommand, SuggestedCommand};

use super::CommandOutput;
use crate::cli::{DemoArgs, Format};
use crate::state::files::check_empty_folder;

/// Plays the demo. `program` is the leeward executable that it starts for each command.
pub(super) fn run(
    args: &DemoArgs,
    program: &Path,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let shell = shell::Shell::new(program)?;
    let dir = create_folder(args)?;
    let transcript = scenario::play(world::World::start(shell, &dir, now)?, &dir)?;

    Ok(CommandOutput::success(if format == Format::Details {
        transcript.details
    } else {
        transcript.summary
    }))
}

/// Creates the requested folder, or else a temporary one that is kept after the run.
fn create_folder(args: &DemoArgs) -> anyhow::Result<PathBuf> {
    let Some(dir) = &args.dir else {
        return Ok(tempfile::Builder::new()
            .prefix("leeward-demo-")
            .tempdir()
            .context("failed to make a folder")?
            .keep());
    };

    let context = || format!("failed to use `{}` for the demo", dir.display());
    check_empty_folder(dir, SuggestedCommand::leeward(Subcommand::Demo)).with_context(context)?;
    std::fs::create_dir_all(dir).with_context(context)?;
    Ok(dir.clone())
}
