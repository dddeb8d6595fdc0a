//! The flags of `leeward status`, which lists the open incidents. An *incident* is one outage of a
//! backup storage, with the changes in Git that recover from it.
//!
//! The *risk clock* shows how long the existing backups and binlogs last. A *forge* is the service
//! that hosts the repository, such as GitHub.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use leeward_adapters::forge;

use super::ApiServerArgs;
use super::build::{BuilderArgs, LoadRestrictor};
use super::duration::seconds_in;
use super::help::describe_context;

/// Arguments of `status`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context("Kubeconfig context of the cluster, to show its state and newest backups too"))]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    pub(crate) filter: IncidentFilterArgs,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,

    #[command(flatten)]
    pub(crate) keys: StatusKeyArgs,

    #[command(flatten)]
    pub(crate) forge: StatusForgeArgs,

    #[command(flatten)]
    pub(crate) clock: ClockArgs,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,
}

/// Selects the repository and the incidents to list.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Incidents")]
pub(crate) struct IncidentFilterArgs {
    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Revision that changes are merged into [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,

    /// Show only this incident
    #[arg(long, env = "LEEWARD_INCIDENT", value_name = "ID")]
    pub(crate) incident: Option<String>,

    /// Show only the incidents of this cluster, repeatable
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(
        long,
        env = "LEEWARD_CLUSTER",
        value_name = "CLUSTER",
        value_delimiter = ','
    )]
    pub(crate) cluster: Vec<String>,

    /// Which files a kustomization may read [default: none if Flux deploys the root, else
    /// root-only]
    #[arg(long, env = "LEEWARD_LOAD_RESTRICTOR")]
    #[arg(help_heading = "Repository")]
    pub(crate) load_restrictor: Option<LoadRestrictor>,
}

/// The keys with which the newest backups and their binlogs are checked.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Checks in the bucket (with --context or --kubeconfig)")]
pub(crate) struct StatusKeyArgs {
    /// Check the newest backups with the keys and CAs of the storages' Secrets in the cluster
    ///
    /// Each Secret is read by its name. Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    pub(crate) read_secrets: bool,

    /// File with the keys of a storage, repeatable
    ///
    /// Without `STORAGE=`, the keys are for the storage that the incident has moved backups to.
    /// The variable has to name the storage.
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_delimiter = ',')]
    #[arg(value_name = "[STORAGE=]FILE")]
    pub(crate) credentials: Vec<String>,

    /// PEM file with the CA of the storages, if their Secrets are not read
    #[arg(long, env = "LEEWARD_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,

    /// Whether the files come only from variables.
    #[arg(skip)]
    pub(crate) are_files_from_variables: bool,
}

/// Controls the lookup of pull requests. The forge is contacted only with `--show-pr`.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Pull request")]
pub(crate) struct StatusForgeArgs {
    /// Show the pull request of each branch
    #[arg(long, env = "LEEWARD_SHOW_PR", value_parser = BoolishValueParser::new())]
    pub(crate) show_pr: bool,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    pub(crate) remote: Option<String>,
}

/// Retention settings that leeward cannot read itself. They determine how long backups and binlogs
/// last.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Retention of backups and binlogs")]
pub(crate) struct ClockArgs {
    /// Days after which the bucket's lifecycle rule deletes objects
    #[arg(long, env = "LEEWARD_LIFECYCLE_DAYS", value_name = "DAYS")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=36_500))]
    pub(crate) lifecycle_days: Option<u32>,

    /// Days for which object lock protects each object
    #[arg(long, env = "LEEWARD_LOCK_DAYS", value_name = "DAYS")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=36_500))]
    pub(crate) lock_days: Option<u32>,

    /// Value of `binlog_expire_logs_seconds` on the server [default: from `spec.pxc.configuration`,
    /// else `MySQL`'s own]
    #[arg(long, env = "LEEWARD_BINLOG_EXPIRE_SECONDS", value_name = "DURATION")]
    #[arg(value_parser = seconds_in(0..=u64::MAX))]
    pub(crate) binlog_expire_seconds: Option<u64>,
}
