//! The whole command line. [`CliCommand`] is released and cannot gain a variant, so `drill` is added
//! around it, like the flags in [`AddedFlags`].

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use clap::builder::BoolishValueParser;
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use jiff::Timestamp;

use super::duration::seconds_in;
use super::flag_rules::is_on_command_line;
use super::help::{self, CommandGroups as _};
use super::parse::attach_cluster_names;
use super::shared_variables::ignore_values_of_other_commands;
use super::{Cli, CliCommand, Color, DrillArgs, Format, TypedCommand};

const BACKUPS: &str = "backups";
const PREVIEW: &str = "preview";
const DRILL: &str = "drill";
const DELETE_SCRIPT_HELP: &str =
    "Print a script that deletes the backups that are no longer needed";
const DELETE_SCRIPT_DETAILS: &str = "These are leeward's test backups, and the Backups and binlogs on \
    storages that the cluster has left. The script says what stays and why. To give up Backups before \
    their time, name them, or use `all` with --storage. Only a check with --read-secrets releases a \
    successful backup.";
const FAIL_ON_RISK_HELP: &str = "Exit with 3 if a warning is about backups or deleted data";

#[derive(Debug)]
pub enum CommandLine {
    Drill(Box<DrillArgs>, GlobalFlags, TypedCommand),
    Other(Cli, AddedFlags),
}

/// The flags that the released struct of their command cannot gain.
#[derive(Debug, Clone, Default)]
pub struct AddedFlags {
    /// `--timeout` of `backups`.
    pub backups_timeout: Option<Duration>,
    /// `--delete-script` of `backups`, with its values.
    pub delete_script: Option<Vec<String>>,
    /// `--fail-on-risk` of `preview`.
    pub fail_on_risk: bool,
    pub typed: TypedCommand,
}

impl AddedFlags {
    fn add_to(program: Command) -> Command {
        let timeout = Arg::new("timeout")
            .long("timeout")
            .env("LEEWARD_TIMEOUT")
            .value_name("DURATION")
            .value_parser(seconds_in(1..=86_400))
            .help("Time limit for each external call [default: 60]")
            .help_heading("Backups")
            .hide_short_help(true)
            .hide_env(true)
            .display_order(usize::MAX);
        // It has no variable, because giving up a backup is a choice for one command.
        let delete_script = Arg::new("delete_script")
            .long("delete-script")
            .value_name("BACKUP")
            .num_args(0..=1)
            .value_delimiter(',')
            .action(ArgAction::Append)
            .help(DELETE_SCRIPT_HELP)
            .long_help(format!("{DELETE_SCRIPT_HELP}\n\n{DELETE_SCRIPT_DETAILS}"))
            .help_heading("Delete")
            .hide_short_help(true)
            .display_order(usize::MAX);
        let fail_on_risk = Arg::new("fail_on_risk")
            .long("fail-on-risk")
            .env("LEEWARD_FAIL_ON_RISK")
            .value_name("FAIL_ON_RISK")
            .action(ArgAction::SetTrue)
            .value_parser(BoolishValueParser::new())
            .help(FAIL_ON_RISK_HELP)
            .help_heading("Change")
            .hide_env(true)
            .display_order(usize::MAX);
        program.mut_subcommands(|command| match command.get_name() {
            BACKUPS => command.arg(timeout.clone()).arg(delete_script.clone()),
            PREVIEW => command.arg(fail_on_risk.clone()),
            _ => command,
        })
    }

    fn from_matches(matches: &ArgMatches) -> Self {
        let Some(backups) = matches.subcommand_matches(BACKUPS) else {
            let preview = matches.subcommand_matches(PREVIEW);
            return Self {
                fail_on_risk: preview.is_some_and(|preview| preview.get_flag("fail_on_risk")),
                ..Self::default()
            };
        };
        let seconds = backups.get_one("timeout");
        let given_up = backups.get_many::<String>("delete_script");
        Self {
            backups_timeout: seconds.copied().map(Duration::from_secs),
            delete_script: given_up.map(|names| names.cloned().collect()),
            ..Self::default()
        }
    }
}

/// The values of the flags that [`Cli`] defines for every command.
#[derive(Debug, Clone, Copy)]
pub struct GlobalFlags {
    pub format: Format,
    pub details: bool,
    pub color: Color,
    pub verbose: bool,
    pub now: Option<Timestamp>,
}

impl CommandLine {
    /// Returns the definition of all commands.
    pub fn command() -> Command {
        AddedFlags::add_to(Cli::command())
            .subcommand(help::arrange(DrillArgs::command()))
            .group_commands()
    }

    /// Like [`Cli::parse_args`], for any command.
    pub fn parse_args(
        args: impl IntoIterator<Item = impl Into<OsString>>,
    ) -> Result<Self, clap::Error> {
        Self::parse_with(
            ignore_values_of_other_commands(Self::command()),
            &attach_cluster_names(args.into_iter().map(Into::into)),
        )
    }

    pub(super) fn parse_with(program: Command, args: &[OsString]) -> Result<Self, clap::Error> {
        let matches = program.clone().try_get_matches_from(args)?;
        let typed = TypedCommand::from_matches(&program, &matches);
        let Some(matches) = matches.subcommand_matches(DRILL) else {
            let cli = Cli::from_matches(program, args, &matches)?;
            let added = AddedFlags {
                typed,
                ..AddedFlags::from_matches(&matches)
            };
            return Ok(Self::Other(cli, added));
        };

        let mut flags = GlobalFlags::from_matches(matches);
        if !flags.format.is_common() && !is_on_command_line(matches, "format") {
            flags.format = Format::Text;
        }
        Ok(Self::Drill(
            Box::new(DrillArgs::from_arg_matches(matches)?),
            flags,
            typed,
        ))
    }

    pub fn flags(&self) -> GlobalFlags {
        match self {
            Self::Drill(_, flags, _) => *flags,
            Self::Other(cli, _) => GlobalFlags::from_cli(cli),
        }
    }

    /// Returns whether the command shows what it waits for, instead of its latest request.
    pub fn reports_own_progress(&self) -> bool {
        match self {
            Self::Drill(args, ..) => args.wait,
            Self::Other(cli, _) => matches!(cli.command, CliCommand::Verify(_)),
        }
    }

    pub fn typed(&self) -> &TypedCommand {
        match self {
            Self::Drill(.., typed) | Self::Other(_, AddedFlags { typed, .. }) => typed,
        }
    }

    pub fn name(&self) -> &'static str {
        match self {
            Self::Drill(..) => DRILL,
            Self::Other(cli, _) => cli.command.name(),
        }
    }

    pub fn repo_and_base(&self) -> (&Path, Option<&str>) {
        match self {
            Self::Drill(args, ..) => (&args.repo, args.base.as_deref()),
            Self::Other(cli, _) => cli.command.repo_and_base(),
        }
    }
}

impl GlobalFlags {
    pub(crate) fn from_cli(cli: &Cli) -> Self {
        Self {
            format: cli.format,
            details: cli.details,
            color: cli.color,
            verbose: cli.verbose,
            now: cli.now,
        }
    }

    fn from_matches(matches: &ArgMatches) -> Self {
        Self {
            format: *matches.get_one("format").expect("it has a default"),
            details: matches.get_flag("details"),
            color: *matches.get_one("color").expect("it has a default"),
            verbose: matches.get_flag("verbose"),
            now: matches.get_one("now").copied(),
        }
    }

    /// Returns the format that `--format` and `--details` select together.
    pub(crate) fn report_format(self) -> Format {
        if self.details && self.format == Format::Text {
            Format::Details
        } else {
            self.format
        }
    }
}
