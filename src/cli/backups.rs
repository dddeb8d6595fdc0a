//! The flags of `backups`: which cluster, which storages, and where copies go. Must never resolve anything: commands do.

use std::path::PathBuf;

use clap::Args;

use super::ClusterArgs;
use super::flags::context;

/// Arguments of `backups`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = context("Kubeconfig context of the cluster [default: that in leeward.yaml, else the current one]"))]
pub struct BackupsArgs {
    /// Which API server
    #[command(flatten)]
    pub live: ClusterArgs,
    /// The cluster [default: the only one]
    #[arg(help_heading = "Backups")]
    pub cluster: Option<String>,
    /// Show or copy only the backups on this storage, repeatable
    #[arg(help_heading = "Backups")]
    pub storage: Vec<String>,
    /// Read the keys of the storages from their Secrets, to list how large the backups are
    ///
    /// Values are never shown.
    #[arg(help_heading = "Backups")]
    pub read_secrets: bool,
    /// Print the shell script that copies backups and binlogs to this storage of the cluster or target of leeward.yaml
    ///
    /// Without --storage, it copies what lies on other servers than this one.
    #[arg(help_heading = "Copy")]
    pub copy_to: Option<String>,
    /// The GitOps repository with leeward.yaml, or a folder in it
    #[arg(help_heading = "Repository", default_value = ".")]
    pub repo: PathBuf,
    /// Revision with leeward.yaml [default: the remote's default branch, else the checked-out one]
    #[arg(help_heading = "Repository")]
    pub base: Option<String>,
    /// A typed flag that needs a context, which now has to come from leeward.yaml
    #[arg(skip)]
    pub flag_without_context: Option<String>,
}
