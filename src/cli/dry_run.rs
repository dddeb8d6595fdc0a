//! Applies `LEEWARD_DRY_RUN` to the commands that have no `--dry-run`.
//!
//! A pipeline sets the variable once for all its jobs, and expects that none of them changes anything.

use clap::builder::{FalseyValueParser, TypedValueParser as _};
use leeward_core::failure::{Failure, usage};
use leeward_core::suggestion::SuggestedCommand;

use super::CommandArgs;

const VARIABLE: &str = "LEEWARD_DRY_RUN";

/// Returns whether the environment asks for a dry run.
#[expect(
    clippy::disallowed_methods,
    reason = "these commands have no flag for the variable"
)]
pub(crate) fn is_dry_run_requested() -> bool {
    std::env::var_os(VARIABLE).is_some_and(|value| {
        let parsed =
            FalseyValueParser::new().parse_ref(&clap::Command::new("leeward"), None, &value);
        parsed.unwrap_or(true)
    })
}

impl CommandArgs {
    /// Refuses a command that would change Git, a site or a storage despite `LEEWARD_DRY_RUN`.
    pub(crate) fn check_dry_run(&self) -> Result<(), Failure> {
        let writes = match self {
            Self::Propose(_) | Self::Withdraw(_) | Self::Key(_) => true,
            Self::Verify(args) => args.backup.test_backup || args.wait.reconcile,
            Self::Check(args) => args.live.write_probe,
            Self::Diagnose(args) => args.probe.write_probe || args.probe.as_target,
            _ => false,
        };
        if !(writes && is_dry_run_requested()) {
            return Ok(());
        }

        let message = format!(
            "`{VARIABLE}` is set, but this run of `{}` would make changes",
            self.name()
        );
        Err(usage(message).hint(SuggestedCommand::program("unset").operand(VARIABLE)))
    }
}
