//! The flags of `verify`: which proposal, which cluster, what may be written, how long is waited. Must never resolve
//! anything: commands do.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Serialize;

use super::ClusterArgs;
use super::build::LoadRestrictor;
use super::publish::{CommentArgs, PipelineArgs};
use crate::builder::Choice;
use crate::model::incident::Stage;

/// Arguments of `verify`.
#[derive(Debug, Clone, Args)]
pub struct VerifyArgs {
    /// Which proposal
    #[command(flatten)]
    pub proposal: ProposalArgs,
    /// Which cluster
    #[command(flatten)]
    pub live: VerifyLiveArgs,
    /// Which backup
    #[command(flatten)]
    pub backup: BackupArgs,
    /// How long
    #[command(flatten)]
    pub wait: WaitArgs,
    /// Where it is shown beside the terminal
    #[command(flatten)]
    pub comment: CommentArgs,
    /// Where a pipeline reads what became of it
    #[command(flatten)]
    pub pipeline: PipelineArgs,
}

/// Which proposal of the repository.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Proposal")]
pub struct ProposalArgs {
    /// Incident to verify [default: the only open one]
    pub incident: Option<String>,
    /// Stage to verify [default: the merged one, else the proposed one]
    pub stage: Option<Stage>,
    /// Cluster to verify, if the incident has several
    pub cluster: Option<String>,
    /// The GitOps repository, or a folder in it
    #[arg(default_value = ".")]
    pub repo: PathBuf,
    /// Revision that the change was merged into [default: the remote's default branch, else the checked-out one]
    pub base: Option<String>,
    /// Run `git fetch` first, and again while waiting for the merge
    pub fetch: bool,
    /// Which files a kustomization may read [default: none if Flux deploys the root, else root-only]
    pub load_restrictor: Option<LoadRestrictor>,
    /// Kustomize implementation to use
    #[arg(value_enum, default_value_t = Choice::Auto)]
    pub builder: Choice,
}

/// Which cluster, and how far it is read.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Cluster")]
pub struct VerifyLiveArgs {
    /// Which API server
    #[command(flatten)]
    #[serde(flatten)]
    pub cluster: ClusterArgs,
    /// How much to read of the storages' Secrets
    ///
    /// Values are never shown.
    #[arg(value_enum, default_value_t = SecretUse::None)]
    pub secrets: SecretUse,
    /// Version of the operator, if neither leeward.yaml nor `crVersion` has it
    pub operator_version: Option<String>,
}

/// How far Secrets are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SecretUse {
    /// Nothing
    None,
    /// Whether they exist
    Metadata,
    /// Their keys too, to check them and to list the objects of the backup
    Values,
}

/// Which backup proves the target.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Backup")]
pub struct BackupArgs {
    /// Create a test backup on the new storage, or reuse a valid one from an earlier run
    pub test_backup: bool,
    /// Wait for this Backup object instead
    pub backup: Option<String>,
    /// Storage for the test backup [default: the first one that a moved schedule writes to]
    pub storage: Option<String>,
    /// File with keys that can list the objects of the backup
    ///
    /// Without it, the keys come from the Secret if --secrets is `values`, else from `AWS_ACCESS_KEY_ID` and
    /// `AWS_SECRET_ACCESS_KEY`.
    pub credentials: Option<PathBuf>,
    /// PEM file with the CA of the storage, if its Secret is not read
    pub ca_file: Option<PathBuf>,
    /// Write manifests that restore this backup, and the newest one on the old storage, to this file
    ///
    /// Nothing is applied. Only a file of an earlier run is replaced.
    pub restore_manifest: Option<PathBuf>,
}

/// How long is waited, and for what.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Waiting")]
pub struct WaitArgs {
    /// Give up after this many seconds, or check only once with 0
    #[arg(default_value_t = 1800, value_parser = clap::value_parser!(u64).range(0..=604_800))]
    pub timeout: u64,
    /// Ask Flux or Argo CD to sync now, by an annotation on its object
    pub reconcile: bool,
    /// Also write the verdict to this file, for `propose --stage resume --verdict`
    ///
    /// Only a verdict of an earlier run is replaced.
    pub verdict_out: Option<PathBuf>,
}
