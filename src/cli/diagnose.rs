//! The flags of `leeward diagnose`, which finds the cause of failed backups.
//!
//! Its *evidence* is logs, live objects and *probes*, which are test requests to an S3 storage.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use serde::Serialize;

use super::help::describe_context;
use super::{ApiServerArgs, ProbeArgs};

/// Arguments of `diagnose`.
#[derive(Debug, Clone, Args)]
pub(crate) struct DiagnoseArgs {
    #[command(flatten)]
    pub(crate) evidence: EvidenceArgs,

    #[command(flatten)]
    pub(crate) live: AccessArgs,

    #[command(flatten)]
    pub(crate) probe: ProbeArgs,

    #[command(flatten)]
    pub(crate) subject: SubjectArgs,
}

/// The logs and saved evidence to read.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Evidence")]
pub(crate) struct EvidenceArgs {
    /// Output of `kubectl logs`, `get` or `describe` [default: stdin, if a log is piped in]
    #[arg(index = 1, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,

    /// Log of a backup, a restore, the binlog collector or the operator, repeatable
    ///
    /// `-` reads stdin.
    #[arg(long, env = "LEEWARD_LOG", value_name = "FILE", value_delimiter = ',')]
    pub(crate) log: Vec<PathBuf>,

    /// Folder that an earlier run wrote with --save, repeatable
    #[arg(
        long,
        env = "LEEWARD_EVIDENCE",
        value_name = "DIR",
        value_delimiter = ','
    )]
    pub(crate) evidence: Vec<PathBuf>,

    /// Save the evidence, with secrets masked, to this new or empty folder
    #[arg(long, env = "LEEWARD_SAVE", value_name = "DIR")]
    pub(crate) save: Option<PathBuf>,
}

/// Controls access to the Kubernetes API server.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Kubernetes")]
#[command(mut_args = describe_context(
    "Kubeconfig context of the clusters [default: those in leeward.yaml]\n\n\
     With --log, --evidence or --probe, leeward reads the cluster only if you type this flag or --kubeconfig."
))]
pub(crate) struct AccessArgs {
    #[command(flatten)]
    #[serde(flatten)]
    pub(crate) api_server: ApiServerArgs,

    /// Probe storages and check backups with the keys in their Secrets [default: `readSecrets` of
    /// leeward.yaml]
    ///
    /// Each Secret is read by its name. Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    pub(crate) read_secrets: bool,
}

/// The cluster and storage to diagnose, and the target to suggest.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Storage")]
pub(crate) struct SubjectArgs {
    /// Cluster whose backups fail, repeatable [default: all]
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster. The
    /// cluster's objects and logs are read if you give no other evidence.
    #[arg(
        long,
        env = "LEEWARD_CLUSTER",
        value_name = "CLUSTER",
        value_delimiter = ','
    )]
    pub(crate) cluster: Vec<String>,

    /// Storage that fails [default: the one that the evidence names]
    #[arg(long, env = "LEEWARD_STORAGE", value_name = "NAME")]
    pub(crate) storage: Option<String>,

    /// Target to use in the suggested recovery command
    #[arg(long, env = "LEEWARD_TO", value_name = "TARGET")]
    pub(crate) to: Option<String>,
}
