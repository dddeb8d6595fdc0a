//! Defines and parses the command line. [`crate::commands`] acts on the result.
//!
//! clap turns the doc comments of commands, flags and values into help text. Scripts depend on the
//! names of flags and variables (see `docs/reference/command-line.md`). Field names are clap's
//! argument ids, which other modules refer to.

mod advance;
mod backups;
mod build;
mod check;
mod command_line;
mod diagnose;
mod drill;
mod duration;
mod flag_rules;
mod help;
mod init;
mod key;
mod parse;
mod preview;
mod probe;
mod publish;
mod recovery;
mod renamed_flags;
mod repair_rules;
mod repeat;
mod rotation_rules;
mod settings;
mod shared_variables;
mod status;
mod typed_flags;
mod verify;
mod withdraw;

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use clap::builder::BoolishValueParser;
use clap::{Args, Parser, Subcommand, ValueEnum};
use jiff::Timestamp;
use serde::Serialize;

use self::help::CommandGroups as _;
use crate::kubernetes::KubeOptions;

pub use advance::AdvanceArgs;
pub use backups::BackupsArgs;
pub use build::{BuildArgs, BuilderArgs, LoadRestrictor};
pub use check::CheckArgs;
#[doc(hidden)]
pub use command_line::{AddedFlags, CommandLine, GlobalFlags};
pub use diagnose::{AccessArgs, DiagnoseArgs, EvidenceArgs, SubjectArgs};
#[doc(hidden)]
pub use drill::DrillArgs;
pub use init::{InitArgs, RbacArgs, SetupArgs};
pub use key::KeyArgs;
pub use preview::{ChangeArgs, DryRunArg, LiveArgs, PreviewArgs, SecretsArg};
pub use probe::ProbeArgs;
pub use publish::{CommentArgs, PipelineArgs, PullArgs, PushArgs};
pub use recovery::{
    Activation, IncidentArgs, PlanArgs, ProposeArgs, RecoveryArgs, RepairArgs, RepositoryArgs,
    SelectionArgs, TargetArgs,
};
pub use repeat::repeat_flags;
pub use status::{ClockArgs, IncidentFilterArgs, StatusArgs, StatusForgeArgs};
#[doc(hidden)]
pub use typed_flags::TypedCommand;
pub use verify::{
    BackupArgs, ProposalArgs, VerifyArgs, VerifyLiveArgs, VerifySecretsArg, WaitArgs,
};
pub use withdraw::WithdrawArgs;

/// The output of `--version`. `-V` prints only the first line.
const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    "\ncommit   ",
    env!("LEEWARD_COMMIT"),
    "\nbuilder  built in: a subset of kustomize 5.5 to 5.8"
);

/// Move Percona XtraDB Cluster backups off a failed storage, by pull request
#[derive(Debug, Parser)]
#[command(name = "leeward", version, long_version = VERSION, propagate_version = true, arg_required_else_help = true)]
#[command(mut_args = help::group_output_flag, mut_subcommands = help::arrange, group_commands())]
pub struct Cli {
    #[command(subcommand)]
    pub command: CliCommand,

    /// Output format
    #[arg(long, global = true, value_enum, default_value_t = Format::Text, env = "LEEWARD_FORMAT", hide_env = true)]
    pub format: Format,

    /// Print the full report
    ///
    /// It has all findings, differences, files and evidence.
    #[arg(long, global = true, value_parser = BoolishValueParser::new(), env = "LEEWARD_DETAILS", hide_env = true)]
    pub details: bool,

    /// When to use colour
    #[arg(long, global = true, value_enum, default_value_t = Color::Auto, env = "LEEWARD_COLOR", hide_env = true)]
    pub color: Color,

    /// Show each request, build, wait and git run on stderr, with its time
    #[arg(short, long, global = true, value_parser = BoolishValueParser::new(), env = "LEEWARD_VERBOSE", hide_env = true)]
    pub verbose: bool,

    /// The current time, RFC 3339, so that a run can be repeated byte for byte
    #[arg(long, global = true, env = "LEEWARD_NOW", hide = true)]
    pub now: Option<Timestamp>,

    /// Whether a flag or a variable allows or forbids reading Secrets.
    #[arg(skip)]
    pub has_secrets_flag: bool,
}

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people
    Text,
    /// For people: everything, see `--details`
    #[value(skip)]
    Details,
    /// For a pull request
    Markdown,
    /// For programs
    Json,
    /// One web page; only for `check`
    Html,
    /// Metrics; only for `check`
    Prometheus,
}

impl Format {
    /// Returns whether every report has this format.
    pub(crate) fn is_common(self) -> bool {
        !matches!(self, Self::Html | Self::Prometheus)
    }
}

/// When to use colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Color {
    /// On a terminal, unless `NO_COLOR` is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

#[derive(Debug, Subcommand)]
pub enum CliCommand {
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
    /// `leeward` without a command, which shows the state of the repository and suggests a next
    /// step.
    #[command(skip)]
    Overview(Box<StatusArgs>),
}

impl CliCommand {
    /// Returns the name of the command as the user types it. The overview counts as `status`,
    /// whose arguments it has.
    pub fn name(&self) -> &'static str {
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
}

/// Selects the Kubernetes API server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args, Serialize)]
#[command(next_help_heading = "Kubernetes")]
pub struct ApiServerArgs {
    /// Kubeconfig context of the cluster
    #[arg(long, env = "LEEWARD_CONTEXT", value_name = "NAME")]
    pub context: Option<String>,

    /// Kubeconfig file [default: `KUBECONFIG`, else ~/.kube/config, else the service account of the
    /// pod]
    #[arg(long, env = "LEEWARD_KUBECONFIG", value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
}

impl ApiServerArgs {
    /// `time_limit` applies to all requests together.
    pub fn to_kube_options(&self, time_limit: std::time::Duration) -> KubeOptions {
        KubeOptions::new(self.context.as_ref(), self.kubeconfig.as_ref(), time_limit)
    }

    /// Returns these flags for a suggested command.
    pub fn to_flags(&self) -> crate::suggestion::Arguments {
        crate::suggestion::Arguments::new()
            .optional_flag("--context", self.context.as_ref())
            .optional_flag(
                "--kubeconfig",
                self.kubeconfig.as_deref().map(Path::display),
            )
    }

    /// Returns whether `--context` or `--kubeconfig` is set.
    pub fn is_explicit(&self) -> bool {
        self.context.is_some() || self.kubeconfig.is_some()
    }
}

/// The documents that have a JSON Schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SchemaArg {
    /// leeward.yaml
    Config,
    /// What `advance --format json` prints
    Advance,
    /// What `backups --verify --format json` prints
    BackupVerification,
    /// What `diagnose --format json` prints
    Diagnosis,
    /// What `diagnose --format json` prints for several clusters
    DiagnosisList,
    /// What `check --format json` prints
    Readiness,
    /// What `status --format json` prints
    Status,
    /// What `verify --format json` prints for one cluster
    Verdict,
    /// What `verify --format json` prints for several clusters
    VerdictList,
}

/// Arguments of `demo`.
#[derive(Debug, Args)]
pub struct DemoArgs {
    /// Folder for the demo's files, which must be empty or new [default: a temporary folder]
    #[arg(long, env = "LEEWARD_DIR")]
    pub dir: Option<PathBuf>,
}
