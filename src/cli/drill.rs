//! The flags of `leeward drill`, which proves a backup by restoring it.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;

use super::ApiServerArgs;
use super::build::BuilderArgs;
use super::help::describe_context;

/// Arguments of `drill`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context("Drill only on the site of this kubeconfig context [default: all contexts of leeward.yaml]"))]
pub(crate) struct DrillArgs {
    /// Drill this cluster, even if it is not due
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(long, env = "LEEWARD_CLUSTER", value_name = "CLUSTER")]
    pub(crate) cluster: Option<String>,

    /// Show the progress until the copy is deleted
    #[arg(long, env = "LEEWARD_WAIT", value_parser = BoolishValueParser::new())]
    pub(crate) wait: bool,

    /// Print the manifests, and change nothing
    #[arg(long, env = "LEEWARD_DRY_RUN", value_parser = BoolishValueParser::new())]
    pub(crate) dry_run: bool,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Revision with the approved settings [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,
}
