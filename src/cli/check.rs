//! The flags of `leeward check`, which rehearses a restore and a failover.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;

use super::ApiServerArgs;
use super::build::{BuilderArgs, LoadRestrictor};
use super::help::describe_context;

/// Arguments of `check`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context("Check only the clusters of this kubeconfig context [default: all contexts of leeward.yaml, else the current one]"))]
pub(crate) struct CheckArgs {
    /// Check only this cluster, repeatable
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(long, env = "LEEWARD_CLUSTER", value_delimiter = ',')]
    #[arg(value_name = "CLUSTER")]
    pub(crate) cluster: Vec<String>,

    /// Leave out this cluster, or a path whose clusters are unknown, repeatable
    #[arg(
        long,
        env = "LEEWARD_EXCLUDE",
        value_delimiter = ',',
        value_name = "NAME"
    )]
    pub(crate) exclude: Vec<String>,

    /// Check a failover to this target, or to this storage of the cluster [default: each S3 target
    /// on another server, else each target on volumes]
    #[arg(long, env = "LEEWARD_TO", value_name = "TARGET")]
    pub(crate) to: Option<String>,

    #[command(flatten)]
    pub(crate) repository: CheckRepositoryArgs,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,

    #[command(flatten)]
    pub(crate) live: CheckLiveArgs,

    /// Whether `leeward.yaml` names any context.
    #[arg(skip)]
    pub(crate) has_contexts: bool,

    /// Whether `leeward.yaml` or the variable forbids reading Secrets.
    #[arg(skip)]
    pub(crate) has_declined_secrets: bool,
}

/// Selects the revision, and how it is built.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Repository")]
pub(crate) struct CheckRepositoryArgs {
    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Revision to check [default: the remote's default branch, else the checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    pub(crate) base: Option<String>,

    /// Read leeward.yaml from this file [default: the one in --base]
    #[arg(long, env = "LEEWARD_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,

    /// Which files a kustomization may read [default: none if Flux deploys the root, else
    /// root-only]
    #[arg(long, env = "LEEWARD_LOAD_RESTRICTOR")]
    pub(crate) load_restrictor: Option<LoadRestrictor>,

    /// Assume that a recovery may add a kustomization to a folder of plain manifests
    #[arg(long, env = "LEEWARD_CREATE_KUSTOMIZATION", value_parser = BoolishValueParser::new())]
    pub(crate) create_kustomization: bool,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,
}

/// Controls the access to clusters and storages.
#[derive(Debug, Clone, Args)]
pub(crate) struct CheckLiveArgs {
    /// Contact neither clusters nor storages
    #[arg(long, env = "LEEWARD_GIT_ONLY", value_parser = BoolishValueParser::new())]
    pub(crate) git_only: bool,

    /// Use the keys in the Secrets of storages and targets [default: `readSecrets` of leeward.yaml]
    ///
    /// Each Secret is read by its name. Values are never shown. With its key, each target gets a test
    /// object `leeward-probe-…` of 1 MiB, which is deleted at once.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    pub(crate) read_secrets: bool,

    /// Also create and delete a test branch and test keys
    ///
    /// Only this finds a branch rule that rejects `advance`. Keys are created only with `createKeys`.
    #[arg(long, env = "LEEWARD_WRITE_PROBE", value_parser = BoolishValueParser::new())]
    pub(crate) write_probe: bool,
}
