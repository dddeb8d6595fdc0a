//! The flags of `leeward verify`, which checks that backups succeed after a recovery is merged.
//!
//! A recovery belongs to an *incident* and proceeds in *stages*. Each stage is one *proposal*: a
//! commit with its branch and pull request. The result of the check is the *verdict*.

use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueEnum};
use leeward_adapters::builder::BuilderChoice;
use leeward_core::model::incident::Stage;
use serde::Serialize;

use super::ApiServerArgs;
use super::build::LoadRestrictor;
use super::duration::seconds_in;
use super::publish::{CommentArgs, PipelineArgs};

/// Arguments of `verify`.
#[derive(Debug, Clone, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    pub(crate) proposal: ProposalArgs,

    #[command(flatten)]
    pub(crate) live: VerifyLiveArgs,

    #[command(flatten)]
    pub(crate) backup: BackupArgs,

    #[command(flatten)]
    pub(crate) wait: WaitArgs,

    #[command(flatten)]
    pub(crate) comment: CommentArgs,

    #[command(flatten)]
    pub(crate) pipeline: PipelineArgs,
}

/// Selects the proposal to verify.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Proposal")]
pub(crate) struct ProposalArgs {
    /// Incident to verify [default: the only open one]
    #[arg(long, env = "LEEWARD_INCIDENT", value_name = "ID")]
    pub(crate) incident: Option<String>,

    /// Stage to verify [default: the merged one, else the proposed one]
    #[arg(long, env = "LEEWARD_STAGE")]
    pub(crate) stage: Option<Stage>,

    /// Cluster to verify [default: every cluster of the incident]
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(long, env = "LEEWARD_CLUSTER", value_name = "CLUSTER")]
    pub(crate) cluster: Option<String>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Revision that the change was merged into [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,

    /// Run `git fetch` first, and again while waiting for the merge
    #[arg(long, env = "LEEWARD_FETCH", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Repository")]
    pub(crate) fetch: bool,

    /// Which files a kustomization may read [default: none if Flux deploys the root, else
    /// root-only]
    #[arg(long, env = "LEEWARD_LOAD_RESTRICTOR")]
    #[arg(help_heading = "Repository")]
    pub(crate) load_restrictor: Option<LoadRestrictor>,

    /// Kustomize implementation to use
    #[arg(long, env = "LEEWARD_BUILDER", value_enum, default_value_t = BuilderChoice::Auto)]
    #[arg(help_heading = "Repository")]
    pub(crate) builder: BuilderChoice,
}

/// Controls access to the Kubernetes API server.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Kubernetes")]
pub(crate) struct VerifyLiveArgs {
    #[command(flatten)]
    #[serde(flatten)]
    pub(crate) api_server: ApiServerArgs,

    /// Check the backup with the keys in the storages' Secrets [default: `readSecrets` of
    /// leeward.yaml]
    ///
    /// This is the same as `--secrets values`.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[serde(skip)]
    pub(crate) read_secrets: bool,

    /// How much to read of the storages' Secrets
    ///
    /// Values are never shown.
    #[arg(long, env = "LEEWARD_SECRETS", value_enum, default_value_t = VerifySecretsArg::None)]
    pub(crate) secrets: VerifySecretsArg,

    /// Version of the operator, if neither leeward.yaml nor `crVersion` has it
    #[arg(long, env = "LEEWARD_OPERATOR_VERSION", value_name = "VERSION")]
    pub(crate) operator_version: Option<String>,
}

/// How much of each Secret `verify` may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum VerifySecretsArg {
    /// Nothing
    None,
    /// Whether they exist
    Metadata,
    /// Their keys too, to check them and to read the backup and its binlogs
    Values,
}

/// Selects the backup that shows whether the new storage works.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Backup")]
pub(crate) struct BackupArgs {
    /// Start a test backup on the new storage
    ///
    /// A valid test backup from an earlier run is reused.
    #[arg(long, env = "LEEWARD_TEST_BACKUP", value_parser = BoolishValueParser::new())]
    pub(crate) test_backup: bool,

    /// Wait for this existing Backup object instead of creating a test backup
    #[arg(long, env = "LEEWARD_BACKUP", value_name = "NAME")]
    pub(crate) backup: Option<String>,

    /// Storage for the test backup [default: the first one that a moved schedule writes to]
    #[arg(long, env = "LEEWARD_TEST_STORAGE", value_name = "NAME")]
    pub(crate) test_storage: Option<String>,

    /// Download every chunk of the backup and verify its checksum
    ///
    /// Without it, leeward reads the listing, the metadata, and a sample of the chunks for
    /// which the storage reports no checksum.
    #[arg(long, env = "LEEWARD_DEEP", value_parser = BoolishValueParser::new())]
    pub(crate) deep: bool,

    /// File with keys that can list and read the objects of the backup
    ///
    /// Without it, the keys come from the Secret if --secrets is `values`, else from
    /// `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_name = "FILE")]
    pub(crate) credentials: Option<PathBuf>,

    /// PEM file with the CA of the storage, if its Secret is not read
    #[arg(long, env = "LEEWARD_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,

    /// Write restore manifests to this file: for the best backup, and for the best one on another
    /// server
    ///
    /// Nothing is applied. An existing file is overwritten only if an earlier run wrote it.
    #[arg(long, env = "LEEWARD_RESTORE_MANIFEST", value_name = "FILE")]
    pub(crate) restore_manifest: Option<PathBuf>,
}

/// Controls how long `verify` waits, and where it saves the verdict.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Waiting")]
pub(crate) struct WaitArgs {
    /// Stop waiting after this time; 0 checks only once
    ///
    /// The limit applies to all clusters together.
    #[arg(long, env = "LEEWARD_WAIT_TIMEOUT", value_name = "TIME")]
    #[arg(default_value_t = 1800, value_parser = seconds_in(0..=604_800))]
    pub(crate) wait_timeout: u64,

    /// Ask Flux or Argo CD to sync now, by an annotation on its object
    #[arg(long, env = "LEEWARD_RECONCILE", value_parser = BoolishValueParser::new())]
    pub(crate) reconcile: bool,

    /// Also write the verdict to this file, for `propose --stage resume --verdict`
    ///
    /// An existing file is overwritten only if it holds a verdict.
    #[arg(long, env = "LEEWARD_VERDICT_OUT", value_name = "FILE")]
    #[arg(help_heading = "Output")]
    pub(crate) verdict_out: Option<PathBuf>,
}
