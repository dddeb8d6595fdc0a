//! The released definitions of the command line, and of the commands that have gained flags since.

use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::{Args, Parser, Subcommand};
use jiff::Timestamp;
use serde::Serialize;

use crate::cli::backups::BackupVerificationArgs;
use crate::cli::command_line::VERSION;
use crate::cli::help::{self, CommandGroups as _};
use crate::cli::{
    AdvanceArgs, ApiServerArgs, BuildArgs, BuilderArgs, ChangeArgs, CheckArgs, Color, CommentArgs,
    DemoArgs, DiagnoseArgs, Format, InitArgs, KeyArgs, LiveArgs, PipelineArgs, PlanArgs,
    ProposeArgs, RbacArgs, SchemaArg, StatusArgs, VerifyArgs, WithdrawArgs,
};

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

/// Arguments of `preview`.
#[derive(Debug, Clone, Args)]
pub struct PreviewArgs {
    #[command(flatten)]
    pub change: ChangeArgs,

    #[command(flatten)]
    pub live: LiveArgs,

    #[command(flatten)]
    pub builder: BuilderArgs,

    #[command(flatten)]
    pub comment: CommentArgs,

    #[command(flatten)]
    pub pipeline: PipelineArgs,
}

/// Arguments of `backups`.
#[derive(Debug, Clone, Args, Serialize)]
pub struct BackupsArgs {
    #[command(flatten)]
    #[serde(flatten)]
    pub api_server: ApiServerArgs,

    /// Only this cluster [default: all; with --copy-to, the only one]
    #[arg(long, env = "LEEWARD_CLUSTER", value_name = "CLUSTER")]
    pub cluster: Option<String>,

    /// Show, verify or copy only the backups on this storage, repeatable
    #[arg(
        long,
        env = "LEEWARD_STORAGE",
        value_name = "NAME",
        value_delimiter = ','
    )]
    pub storage: Vec<String>,

    /// Use the keys in the storages' Secrets, to verify backups or show their sizes [default:
    /// `readSecrets` of leeward.yaml]
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    pub read_secrets: bool,

    #[command(flatten)]
    #[serde(flatten)]
    pub verification: BackupVerificationArgs,

    /// Print a script that copies backups to TARGET
    #[arg(long, env = "LEEWARD_COPY_TO", value_name = "TARGET")]
    pub copy_to: Option<String>,

    /// The older name of --copy-endpoint
    #[arg(
        long,
        env = "LEEWARD_ENDPOINT",
        value_name = "[STORAGE=]URL",
        value_delimiter = ','
    )]
    #[arg(hide = true)]
    pub endpoint: Vec<String>,

    /// Address at which the script reaches a storage, such as an Ingress, repeatable
    #[arg(long, env = "LEEWARD_COPY_ENDPOINT", value_delimiter = ',')]
    #[arg(value_name = "[STORAGE=]URL")]
    #[serde(skip)]
    #[doc(hidden)]
    pub copy_endpoint: Vec<String>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR")]
    #[arg(default_value = ".")]
    pub repo: PathBuf,

    /// Git revision to read leeward.yaml from [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    pub base: Option<String>,

    /// Not a flag. The parser stores `"--copy-to"` here if the user typed it without `--context` or
    /// `--kubeconfig`. Copying must not rely on the current context, so the command then fails
    /// unless `leeward.yaml` names one.
    #[arg(skip)]
    pub flag_without_context: Option<String>,
}
