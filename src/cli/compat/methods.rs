//! The released methods of [`Cli`] and [`CliCommand`].

use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;

use super::{Cli, CliCommand};
use crate::cli::{CommandLine, RecoveryArgs};
use crate::state::settings::Settings;

/// The flags that a released command has gained. [`Cli`] has no field for their values.
const NEWER_FLAGS: [(&str, &str); 3] = [
    ("backups", "--delete-script"),
    ("backups", "--timeout"),
    ("preview", "--fail-on-risk"),
];

impl Cli {
    /// Parses `args`, which start with the program's name, and the `LEEWARD_*` variables.
    ///
    /// # Errors
    /// Returns a usage error. clap also returns the help and the version as errors.
    pub fn parse_args(
        args: impl IntoIterator<Item = impl Into<OsString>>,
    ) -> Result<Self, clap::Error> {
        let line = CommandLine::parse_args(args)?;
        let name = line.command.name();

        for (command, flag) in NEWER_FLAGS {
            if command == name && line.typed.flags.has_flag(flag) {
                let message = format!("unexpected argument '{flag}' found\n");
                return Err(clap::Error::raw(ErrorKind::UnknownArgument, message));
            }
        }
        Self::from_current(line).ok_or_else(|| {
            let message = format!("unrecognized subcommand '{name}'\n");
            clap::Error::raw(ErrorKind::InvalidSubcommand, message)
        })
    }

    /// Parses `args` as [`CliCommand::Overview`] (`leeward` without a command), if `error` from
    /// [`Self::parse_args`] is about the missing command.
    pub fn parse_overview(
        args: impl IntoIterator<Item = impl Into<OsString>>,
        error: &clap::Error,
    ) -> Option<Self> {
        Self::from_current(CommandLine::parse_overview(args, error)?)
    }

    /// Returns the flags of `plan` or `propose`, so that the answer to a prompt can be added.
    pub fn recovery_args_mut(&mut self) -> Option<&mut RecoveryArgs> {
        match &mut self.command {
            CliCommand::Plan(args) => Some(&mut args.recovery),
            CliCommand::Propose(args) => Some(&mut args.recovery),
            _ => None,
        }
    }

    /// Applies `settings` to the flags that are not set.
    pub fn apply_settings(&mut self, settings: Settings) {
        self.edit_as_current(|line| line.apply_settings(settings));
    }
}

impl CliCommand {
    /// Returns the name of the command as the user types it. The overview counts as `status`,
    /// whose arguments it has.
    pub fn name(&self) -> &'static str {
        self.to_current().name()
    }

    /// Returns whether `leeward.yaml` has a default for any flag of the command.
    pub fn uses_settings(&self) -> bool {
        self.to_current().uses_settings()
    }

    /// Returns the values of `--repo` and `--base`, or their defaults if the command has no such
    /// flags.
    pub fn repo_and_base(&self) -> (&Path, Option<&str>) {
        let (repo, base) = match self {
            Self::Advance(args) => (&args.repo, &args.base),
            Self::Check(args) => (&args.repository.repo, &args.repository.base),
            Self::Init(args) => (&args.setup.repo, &args.setup.base),
            Self::Rbac(args) => (&args.setup.repo, &args.setup.base),
            Self::Build(args) => (&args.repo, &args.base),
            Self::Diagnose(args) => (&args.probe.repo, &args.probe.base),
            Self::Plan(args) => (
                &args.recovery.repository.repo,
                &args.recovery.repository.base,
            ),
            Self::Propose(args) => (
                &args.recovery.repository.repo,
                &args.recovery.repository.base,
            ),
            Self::Preview(args) => (&args.change.repo, &args.change.base),
            Self::Verify(args) => (&args.proposal.repo, &args.proposal.base),
            Self::Backups(args) => (&args.repo, &args.base),
            Self::Key(args) => (&args.repo, &args.base),
            Self::Status(args) | Self::Overview(args) => (&args.filter.repo, &args.filter.base),
            Self::Withdraw(args) => (&args.repo, &args.base),
            Self::Demo(_) | Self::Schema { .. } | Self::Completions { .. } | Self::Man => {
                return (Path::new("."), None);
            }
        };

        (repo, base.as_deref())
    }

    /// Returns the value of `--remote`.
    pub fn remote(&self) -> Option<&str> {
        match self {
            Self::Propose(args) => args.push.remote.as_deref(),
            Self::Preview(args) => args.comment.remote.as_deref(),
            Self::Verify(args) => args.comment.remote.as_deref(),
            Self::Status(args) | Self::Overview(args) => args.forge.remote.as_deref(),
            Self::Withdraw(args) => args.remote.as_deref(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        Cli::parse_args(line.split(' '))
    }

    #[test]
    fn a_released_command_keeps_its_values_through_the_settings() {
        let mut cli = parse("leeward backups --verify --base main --format json").unwrap();
        cli.apply_settings(Settings {
            reads_secrets: true,
            ..Settings::default()
        });

        assert_eq!(cli.format, crate::cli::Format::Json);
        assert_eq!(cli.command.name(), "backups");
        assert_eq!(cli.command.repo_and_base().1, Some("main"));
        assert!(matches!(
            cli.command,
            CliCommand::Backups(args) if args.verification.verify && args.read_secrets
        ));
    }

    #[test]
    fn refuses_a_newer_command_or_flag_instead_of_dropping_it() {
        for (line, kind) in [
            ("leeward drill", ErrorKind::InvalidSubcommand),
            ("leeward backups --timeout 5", ErrorKind::UnknownArgument),
            (
                "leeward backups --delete-script",
                ErrorKind::UnknownArgument,
            ),
            ("leeward preview --fail-on-risk", ErrorKind::UnknownArgument),
        ] {
            assert_eq!(parse(line).unwrap_err().kind(), kind, "{line}");
        }
    }
}
