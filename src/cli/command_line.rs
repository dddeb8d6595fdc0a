//! The whole command line: the commands, and the flags that all of them have.

use std::sync::LazyLock;

use clap::builder::BoolishValueParser;
use clap::{CommandFactory as _, Parser, Subcommand};
use jiff::Timestamp;

use super::help::{self, CommandGroups as _};
use super::{
    AdvanceArgs, BackupsArgs, BuildArgs, CheckArgs, Color, DemoArgs, DiagnoseArgs, DrillArgs,
    Format, InitArgs, KeyArgs, PlanArgs, PreviewArgs, ProposeArgs, RbacArgs, SchemaArg, StatusArgs,
    TypedCommand, VerifyArgs, WithdrawArgs,
};
use crate::state::RepositoryOptions;

/// The output of `--version`. `-V` prints only the first line.
pub(super) const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    "\ncommit   ",
    env!("LEEWARD_COMMIT"),
    "\nbuilder  built in: a subset of kustomize 5.5 to 5.8"
);

/// Building the definition of the command line takes longer than most of a run, so it is done once.
pub(super) static PROGRAM: LazyLock<clap::Command> = LazyLock::new(CommandLine::command);

/// Returns the definition of all commands and flags.
pub fn command_definition() -> clap::Command {
    CommandLine::command()
}

/// Move Percona XtraDB Cluster backups off a failed storage, by pull request
#[derive(Debug, Parser)]
#[command(name = "leeward", version, long_version = VERSION, propagate_version = true, arg_required_else_help = true)]
#[command(mut_args = help::group_output_flag, mut_subcommands = help::arrange, group_commands())]
pub(crate) struct CommandLine {
    #[command(subcommand)]
    pub(crate) command: CommandArgs,

    /// Output format
    #[arg(long, global = true, value_enum, default_value_t = Format::Text, env = "LEEWARD_FORMAT", hide_env = true)]
    pub(crate) format: Format,

    /// Print the full report
    ///
    /// It has all findings, differences, files and evidence.
    #[arg(long, global = true, value_parser = BoolishValueParser::new(), env = "LEEWARD_DETAILS", hide_env = true)]
    pub(crate) details: bool,

    /// When to use colour
    #[arg(long, global = true, value_enum, default_value_t = Color::Auto, env = "LEEWARD_COLOR", hide_env = true)]
    pub(crate) color: Color,

    /// Show each request, build, wait and git run on stderr, with its time
    #[arg(short, long, global = true, value_parser = BoolishValueParser::new(), env = "LEEWARD_VERBOSE", hide_env = true)]
    pub(crate) verbose: bool,

    /// The current time, RFC 3339, so that a run can be repeated byte for byte
    #[arg(long, global = true, env = "LEEWARD_NOW", hide = true)]
    pub(crate) now: Option<Timestamp>,

    /// Whether a flag or a variable allows or forbids reading Secrets.
    #[arg(skip)]
    pub(crate) has_secrets_flag: bool,

    /// The command as the user has typed it, for the commands that leeward suggests.
    #[arg(skip)]
    pub(crate) typed: TypedCommand,
}

impl CommandLine {
    /// Returns the format that `--format` and `--details` select together.
    pub(crate) fn report_format(&self) -> Format {
        if self.details && self.format == Format::Text {
            Format::Details
        } else {
            self.format
        }
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum CommandArgs {
    /// Take the next safe step of every outage
    Advance(Box<AdvanceArgs>),
    /// Check that each cluster can be restored and could fail over
    Check(Box<CheckArgs>),
    /// Draft leeward.yaml for a repository, and write its pipeline
    Init(Box<InitArgs>),
    /// Print the service accounts and roles that a pipeline needs
    Rbac(Box<RbacArgs>),
    /// Show a whole outage, without a cluster
    ///
    /// The demo runs `advance` from the failure to the way back, against built-in stand-ins.
    /// --details shows more.
    Demo(DemoArgs),
    /// Print a kustomization as `kustomize build` does
    Build(BuildArgs),
    /// Find the cause of failed backups
    Diagnose(Box<DiagnoseArgs>),
    /// Show what a recovery changes, its risks and its files
    Plan(Box<PlanArgs>),
    /// Start a recovery: commit it, and with --pr open a pull request
    Propose(Box<ProposeArgs>),
    /// Show what merging changes in the live cluster
    Preview(Box<PreviewArgs>),
    /// Check that backups succeed on the new storage after the merge
    Verify(Box<VerifyArgs>),
    /// List open incidents, the time left and the next command
    Status(Box<StatusArgs>),
    /// Close the pull request of a proposal and remove its branch
    Withdraw(WithdrawArgs),
    /// List or verify backups, or print a script to copy or delete them
    Backups(Box<BackupsArgs>),
    /// Create and test a key for a storage, or disable the old one
    Key(Box<KeyArgs>),
    /// Print the JSON Schema of leeward.yaml or of a command's output
    Schema {
        /// What the schema describes
        #[arg(index = 1, value_name = "DOCUMENT", value_enum, default_value_t = SchemaArg::Config)]
        of: SchemaArg,
    },
    /// Print a script for shell completion
    ///
    /// The script completes commands, flags, and the clusters, storages, targets and incidents of
    /// the repository that you are in.
    Completions {
        /// The shell
        #[arg(index = 1, value_enum)]
        shell: clap_complete::Shell,
    },
    /// Print the manual page
    Man,
    /// Prove a backup by restoring it into a copy (experimental)
    ///
    /// The operator restores the newest backup and its binlogs into a one-node copy, in the namespace
    /// that `drill` in leeward.yaml names. leeward checks the copy, records the result for `check`, and
    /// deletes the copy. Each run takes the steps that are due, and exits.
    ///
    /// Drills are experimental: leeward's tests use stand-ins for XtraBackup and Galera.
    Drill(Box<DrillArgs>),
    /// `leeward` without a command, which shows the state of the repository and suggests a next
    /// step.
    #[command(skip)]
    Overview(Box<StatusArgs>),
}

impl CommandArgs {
    /// Returns the name of the command as the user types it. The overview counts as `status`,
    /// whose arguments it has.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Advance(_) => "advance",
            Self::Check(_) => "check",
            Self::Init(_) => "init",
            Self::Rbac(_) => "rbac",
            Self::Demo(_) => "demo",
            Self::Build(_) => "build",
            Self::Diagnose(_) => "diagnose",
            Self::Plan(_) => "plan",
            Self::Propose(_) => "propose",
            Self::Preview(_) => "preview",
            Self::Verify(_) => "verify",
            Self::Status(_) | Self::Overview(_) => "status",
            Self::Withdraw(_) => "withdraw",
            Self::Backups(_) => "backups",
            Self::Key(_) => "key",
            Self::Schema { .. } => "schema",
            Self::Completions { .. } => "completions",
            Self::Man => "man",
            Self::Drill(_) => "drill",
        }
    }

    /// Returns whether the command shows what it waits for, instead of its latest request.
    pub(crate) fn reports_own_progress(&self) -> bool {
        match self {
            Self::Drill(args) => args.wait,
            Self::Verify(_) => true,
            _ => false,
        }
    }

    /// Returns whether the command can print its output in `format`.
    pub(crate) fn supports(&self, format: Format) -> bool {
        match self {
            Self::Check(_) => true,
            Self::Demo(_)
            | Self::Build(_)
            | Self::Rbac(_)
            | Self::Schema { .. }
            | Self::Completions { .. }
            | Self::Man => format == Format::Text,
            _ => format.is_common(),
        }
    }

    /// Returns the values of `--repo` and `--base`, or their defaults if the command has no such
    /// flags.
    pub(crate) fn repository(&self) -> RepositoryOptions {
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
            Self::Drill(args) => (&args.repo, &args.base),
            Self::Demo(_) | Self::Schema { .. } | Self::Completions { .. } | Self::Man => {
                return RepositoryOptions::default();
            }
        };

        RepositoryOptions {
            path: repo.clone(),
            base: base.clone(),
        }
    }
}
