//! Arguments of `plan` and `propose`: what to recover, where to, and how. `verify` takes the stage from here.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use jiff::civil::Date;
use serde::Serialize;

use super::ClusterArgs;
use super::build::{BuilderArgs, LoadRestrictor};
use super::flags::context;
use super::publish::{PipelineArgs, PullArgs, PushArgs};
use crate::model::incident::{Action, Stage};

/// Arguments of `plan`.
#[derive(Debug, Args)]
#[command(mut_args = context("Kubeconfig context of the clusters that have none in leeward.yaml"))]
pub struct PlanArgs {
    /// What to recover
    #[command(flatten)]
    pub recovery: RecoveryArgs,
    /// Write the overlay and the edited files to this folder, which has to be empty or new
    pub out: Option<PathBuf>,
    /// Print the commands that make this change without Git, while the forge or the controller is down. leeward runs none
    pub direct: bool,
    /// With --direct: kubeconfig context of a Flux or Argo CD that deploys to another API server
    #[arg(value_name = "NAME")]
    pub controller_context: Option<String>,
    /// Which API server
    #[command(flatten)]
    pub live: ClusterArgs,
}

/// Arguments of `propose`.
#[derive(Debug, Args)]
pub struct ProposeArgs {
    /// What to recover
    #[command(flatten)]
    pub recovery: RecoveryArgs,
    /// Sign the commit, whatever Git's settings say
    pub sign: bool,
    /// Do not sign the commit, whatever Git's settings say
    pub no_sign: bool,
    /// Where the commit goes
    #[command(flatten)]
    pub push: PushArgs,
    /// The pull request
    #[command(flatten)]
    pub pull: PullArgs,
    /// Where a pipeline reads the result
    #[command(flatten)]
    pub pipeline: PipelineArgs,
}

/// What to recover, where to, and how: shared by `plan` and `propose`.
#[derive(Debug, Clone, Args)]
pub struct RecoveryArgs {
    /// Which repository
    #[command(flatten)]
    pub repository: RepositoryArgs,
    /// Which clusters
    #[command(flatten)]
    pub selection: SelectionArgs,
    /// Where to
    #[command(flatten)]
    pub target: TargetArgs,
    /// Which incident and stage
    #[command(flatten)]
    pub incident: IncidentArgs,
}

/// Which repository.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Repository")]
pub struct RepositoryArgs {
    /// The GitOps repository, or a folder in it
    #[arg(default_value = ".")]
    pub repo: PathBuf,
    /// Revision to start from [default: the remote's default branch, else the checked-out one]
    pub base: Option<String>,
    /// Read leeward.yaml from this file [default: that of the base; `plan` prefers one that is not committed]
    pub config: Option<PathBuf>,
    /// Which files a kustomization may read [default: none if Flux deploys the root, else root-only]
    pub load_restrictor: Option<LoadRestrictor>,
    /// Add a kustomization to a folder of plain manifests. This changes how the controller reads the folder
    pub create_kustomization: bool,
    /// The builder
    #[command(flatten)]
    #[serde(flatten)]
    pub builder: BuilderArgs,
}

/// Which clusters.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Clusters")]
pub struct SelectionArgs {
    /// Only this cluster, repeatable [default: all that back up to the failed endpoint]
    pub cluster: Vec<String>,
    /// All clusters that back up to the failed endpoint, which is the default
    pub all: bool,
    /// Leave out this cluster, repeatable
    pub exclude: Vec<String>,
    /// The storage that failed, or that a move leaves
    /// [default: that of the diagnosis or of the open incident, else the only one in use]
    pub storage: Option<String>,
    /// Only this storage, not the others on its endpoint
    pub only_storage: bool,
    /// Version of the operator, if neither leeward.yaml nor crVersion has it
    pub operator_version: Option<String>,
}

/// Where to.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Target")]
pub struct TargetArgs {
    /// A target of leeward.yaml, a storage that the cluster has, or a name for the new storage below
    /// [default: the only target that fits]
    pub to: Option<String>,
    /// New S3 storage: `https://HOST[:PORT]`
    pub endpoint: Option<String>,
    /// New S3 storage: bucket
    pub bucket: Option<String>,
    /// New S3 storage: region
    pub region: Option<String>,
    /// New S3 storage: prefix. Each cluster gets its own folder below it
    pub prefix: Option<String>,
    /// New S3 storage, or rotation: the Secret with the keys. You have to create it
    pub credentials_secret: Option<String>,
    /// The day on which the key in that Secret ends, `YYYY-MM-DD`. `status` warns before
    pub key_expires: Option<Date>,
    /// New S3 storage: Secret and key with the CA certificate
    pub ca_secret: Option<String>,
    /// New volumes: size of each. One volume holds one backup
    pub size: Option<String>,
    /// New volumes: `StorageClass`
    pub storage_class: Option<String>,
    /// How many backups each moved schedule keeps [default: as before, 2 on volumes]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub retention: Option<u32>,
}

/// Which incident and stage.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Incident")]
pub struct IncidentArgs {
    /// What to do [default: failover if the target is S3, buffer if it is volumes]
    pub action: Option<Action>,
    /// The step of the recovery
    #[arg(value_enum, default_value_t = Stage::Protect)]
    pub stage: Stage,
    /// Id of the incident [default: the open one of the same endpoint, else STORAGE-MMDD]
    pub incident: Option<String>,
    /// The reason, which is kept in Git
    pub reason: Option<String>,
    /// Output of `diagnose --format json`. Its cause and evidence go into Git
    pub diagnosis: Option<PathBuf>,
    /// For stage resume of one cluster: a Backup that succeeded on the target
    pub confirmed_backup: Option<String>,
    /// For stage resume: a file that `verify --verdict-out` wrote, one for each cluster, repeatable
    pub verdict: Vec<PathBuf>,
    /// The cluster in which to look for such a Backup. It has no flag of its own
    #[arg(skip)]
    pub look: Option<ClusterArgs>,
    /// How the overlay takes effect
    #[arg(value_enum, default_value_t = Activation::Auto)]
    pub activation: Activation,
}

/// How the overlay takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Activation {
    /// The first of the two that works
    Auto,
    /// A line in `components`
    Component,
    /// The patch at the end of `patches`
    Append,
}
