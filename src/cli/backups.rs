//! The flags of `leeward backups`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;

use super::ClusterArgs;
use super::help::describe_context;

/// Arguments of `backups`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context("Kubeconfig context of the cluster [default: that in leeward.yaml, else the current one]"))]
pub struct BackupsArgs {
    #[command(flatten)]
    pub live: ClusterArgs,

    /// The cluster [default: the only one]
    #[arg(long, env = "LEEWARD_CLUSTER", value_name = "[ROOT:][NAMESPACE/]NAME")]
    #[arg(help_heading = "Backups")]
    pub cluster: Option<String>,

    /// Show or copy only the backups on this storage, repeatable
    #[arg(
        long,
        env = "LEEWARD_STORAGE",
        value_name = "NAME",
        value_delimiter = ','
    )]
    #[arg(help_heading = "Backups")]
    pub storage: Vec<String>,

    /// Read the keys of the storages from their Secrets, to list how large the backups are
    ///
    /// Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Backups")]
    pub read_secrets: bool,

    /// Print the shell script that copies backups and binlogs to this storage of the cluster or target of leeward.yaml
    ///
    /// Without --storage, it copies what lies on other servers than this one.
    #[arg(
        long,
        env = "LEEWARD_COPY_TO",
        value_name = "TARGET",
        help_heading = "Copy"
    )]
    pub copy_to: Option<String>,

    /// The GitOps repository with leeward.yaml, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR")]
    #[arg(help_heading = "Repository", default_value = ".")]
    pub repo: PathBuf,

    /// Revision with leeward.yaml [default: the remote's default branch, else the checked-out one]
    #[arg(
        long,
        env = "LEEWARD_BASE",
        value_name = "REV",
        help_heading = "Repository"
    )]
    pub base: Option<String>,

    /// A flag that needs a context but was given without `--context`. `leeward.yaml` then has to provide one.
    #[arg(skip)]
    pub flag_without_context: Option<String>,
}
