//! The flags of `leeward preview`, which predicts what Flux or Argo CD changes in the live objects
//! once a revision is merged.
//!
//! A *root* is a kustomization that one of these controllers deploys.

use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueEnum};
use leeward_core::preview::ApplyMethod;

use super::ApiServerArgs;
use super::build::{BuilderArgs, LoadRestrictor};
use super::publish::{CommentArgs, PipelineArgs};

/// Arguments of `preview`.
#[derive(Debug, Clone, Args)]
pub(crate) struct PreviewArgs {
    #[command(flatten)]
    pub(crate) change: ChangeArgs,

    #[command(flatten)]
    pub(crate) live: LiveArgs,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,

    #[command(flatten)]
    pub(crate) comment: CommentArgs,

    #[command(flatten)]
    pub(crate) pipeline: PipelineArgs,

    /// Exit with 3 if a warning is about backups or deleted data
    #[arg(long, env = "LEEWARD_FAIL_ON_RISK", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Change")]
    pub(crate) fail_on_risk: bool,
}

/// Selects the revisions and clusters to compare.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Change")]
pub(crate) struct ChangeArgs {
    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Branch that the change is merged into [default: the default branch]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,

    /// Branch or commit to preview [default: what is checked out]
    #[arg(long, env = "LEEWARD_HEAD", value_name = "REV")]
    pub(crate) head: Option<String>,

    /// Preview only this cluster, repeatable [default: everything that changes]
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

/// Controls how the live objects are read.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Kubernetes")]
pub(crate) struct LiveArgs {
    /// Read the live objects from this file or folder instead of the cluster, repeatable
    ///
    /// `-` reads stdin. `kubectl get -o yaml --show-managed-fields` writes such a file.
    #[arg(long, env = "LEEWARD_LIVE", value_name = "PATH", value_delimiter = ',')]
    pub(crate) live: Vec<PathBuf>,

    /// Read no cluster, and show only the difference in Git
    ///
    /// Use it for pull requests from forks, whose jobs get no kubeconfig.
    #[arg(long, env = "LEEWARD_GIT_ONLY", value_parser = BoolishValueParser::new())]
    pub(crate) git_only: bool,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,

    /// Controller that deploys the cluster [default: detected from the live objects, else from Git]
    #[arg(long, env = "LEEWARD_CONTROLLER")]
    pub(crate) controller: Option<ApplyMethod>,

    /// Compare the prediction with a dry run on the API server
    ///
    /// This needs the right to `patch`.
    #[arg(long, env = "LEEWARD_SERVER_DRY_RUN", value_parser = BoolishValueParser::new())]
    pub(crate) server_dry_run: bool,

    /// How much to read of Secrets
    ///
    /// Values are never shown.
    #[arg(long, env = "LEEWARD_SECRETS", value_enum, default_value_t = SecretsArg::None)]
    pub(crate) secrets: SecretsArg,

    /// Version of the operator, if the cluster does not serve the schemas of its kinds
    #[arg(long, env = "LEEWARD_OPERATOR_VERSION", value_name = "VERSION")]
    pub(crate) operator_version: Option<String>,
}

/// How much of each Secret `preview` may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SecretsArg {
    /// Nothing
    None,
    /// Whether they exist, with labels and annotations
    Metadata,
    /// Their values too, compared by keyed digests. Also checks the backup of a Restore with its key
    #[value(alias = "values")]
    KeyedDigest,
}
