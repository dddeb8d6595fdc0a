//! The flags of `leeward backups`, which lists the backups of a database cluster or prints a script
//! that copies them.
//!
//! A *storage* is an entry of the cluster's `spec.backup.storages`. A *target* is a destination
//! defined in `leeward.yaml`. The doc comments of the flags are their help text.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;

use super::ApiServerArgs;
use super::help::describe_context;

/// Replaces the generic help of `--context`, a flag that several commands share.
const CONTEXT_HELP: &str =
    "Kubeconfig context of the cluster [default: from leeward.yaml, else the current one]";

/// Arguments of `backups`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context(CONTEXT_HELP))]
pub struct BackupsArgs {
    #[command(flatten)]
    pub api_server: ApiServerArgs,

    /// Database cluster whose backups to list [default: the only one]
    ///
    /// ROOT is the folder of the kustomization that deploys the cluster.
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

    /// Show backup sizes, which needs the S3 keys from the storages' Secrets
    ///
    /// The keys are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Backups")]
    pub read_secrets: bool,

    /// Print a shell script that copies backups and binlogs to TARGET
    ///
    /// TARGET is a storage of the cluster, or a target from leeward.yaml. Without --storage, the
    /// script copies everything that is not already on the same S3 server as TARGET. With
    /// --read-secrets, its restore manifests replay the binlogs that continue a backup.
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

    /// Git revision to read leeward.yaml from [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(
        long,
        env = "LEEWARD_BASE",
        value_name = "REV",
        help_heading = "Repository"
    )]
    pub base: Option<String>,

    /// Not a flag. The parser stores `"--copy-to"` here if the user typed it without `--context` or
    /// `--kubeconfig`. Copying must not rely on the current context, so the command then fails
    /// unless `leeward.yaml` names one.
    #[arg(skip)]
    pub flag_without_context: Option<String>,
}
