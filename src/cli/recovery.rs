//! The flags of `leeward plan` and `leeward propose`.
//!
//! Both move backups from a failed *storage* to a *target*. They do so with an *overlay*, a folder
//! with a Kustomize patch. One outage is an *incident*, which is handled in *stages*: `protect`
//! moves the backups, and `resume` turns point-in-time recovery on again.

use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueEnum};
use jiff::civil::Date;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::setting::Setting;
use serde::Serialize;

use super::ApiServerArgs;
use super::build::{BuilderArgs, LoadRestrictor};
use super::help::describe_context;
use super::publish::{PipelineArgs, PullArgs, PushArgs};

/// Arguments of `plan`.
#[derive(Debug, Args)]
#[command(mut_args = describe_context("Kubeconfig context of the clusters that have none in leeward.yaml"))]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    pub(crate) recovery: RecoveryArgs,

    /// Write the overlay and the edited files to this folder, which has to be empty or new
    #[arg(long, env = "LEEWARD_OUT", value_name = "DIR")]
    #[arg(help_heading = "Without a pull request")]
    pub(crate) out: Option<PathBuf>,

    /// Print commands that make the change without Git, for when the forge or the controller is
    /// down. leeward does not run them
    #[arg(long, env = "LEEWARD_DIRECT", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Without a pull request")]
    pub(crate) direct: bool,

    /// With --context: plan from the live cluster, and print the backup settings to paste
    #[arg(long, env = "LEEWARD_MANUAL", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Without a pull request")]
    pub(crate) manual: bool,

    /// With --direct: kubeconfig context of a Flux or Argo CD that deploys to another API server
    #[arg(long, env = "LEEWARD_CONTROLLER_CONTEXT", value_name = "NAME")]
    #[arg(help_heading = "Without a pull request")]
    pub(crate) controller_context: Option<String>,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,
}

/// Arguments of `propose`.
#[derive(Debug, Args)]
pub(crate) struct ProposeArgs {
    #[command(flatten)]
    pub(crate) recovery: RecoveryArgs,

    /// Sign the commit, whatever Git's settings say
    #[arg(long, env = "LEEWARD_SIGN", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Commit and push")]
    pub(crate) sign: bool,

    /// Do not sign the commit, whatever Git's settings say
    #[arg(long, env = "LEEWARD_NO_SIGN", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Commit and push")]
    pub(crate) no_sign: bool,

    #[command(flatten)]
    pub(crate) push: PushArgs,

    #[command(flatten)]
    pub(crate) pull: PullArgs,

    #[command(flatten)]
    pub(crate) pipeline: PipelineArgs,
}

/// The flags that `plan` and `propose` share.
#[derive(Debug, Clone, Args)]
pub(crate) struct RecoveryArgs {
    #[command(flatten)]
    pub(crate) repository: RepositoryArgs,

    #[command(flatten)]
    pub(crate) selection: SelectionArgs,

    #[command(flatten)]
    pub(crate) target: TargetArgs,

    #[command(flatten)]
    pub(crate) repair: RepairArgs,

    #[command(flatten)]
    pub(crate) incident: IncidentArgs,

    #[command(flatten)]
    pub(crate) keys: StorageKeyArgs,
}

/// The keys with which a plan checks backups and binlogs in their buckets.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Checks in the bucket")]
pub(crate) struct StorageKeyArgs {
    /// Check backups and binlogs with the keys and CAs of the storages' Secrets in the cluster
    ///
    /// Each Secret is read by its name. Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    pub(crate) read_secrets: bool,

    /// File with keys for the server that backups use after the stage
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_name = "FILE")]
    pub(crate) credentials: Option<PathBuf>,

    /// PEM file with the CA of the storage, if its Secret is not read
    #[arg(long, env = "LEEWARD_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
}

/// Selects the repository and controls how it is built.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Repository")]
pub(crate) struct RepositoryArgs {
    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Revision to start from [default: the remote's default branch, else the checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    pub(crate) base: Option<String>,

    /// Read leeward.yaml from this file [default: the one in --base; `plan` prefers an uncommitted
    /// one]
    #[arg(long, env = "LEEWARD_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,

    /// Which files a kustomization may read [default: none if Flux deploys the root, else
    /// root-only]
    #[arg(long, env = "LEEWARD_LOAD_RESTRICTOR")]
    pub(crate) load_restrictor: Option<LoadRestrictor>,

    /// Add a kustomization to a folder of plain manifests. This changes how the controller reads
    /// the folder
    #[arg(long, env = "LEEWARD_CREATE_KUSTOMIZATION", value_parser = BoolishValueParser::new())]
    pub(crate) create_kustomization: bool,

    #[command(flatten)]
    #[serde(flatten)]
    pub(crate) builder: BuilderArgs,
}

/// Selects the failed storage and the database clusters to recover.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Database clusters")]
pub(crate) struct SelectionArgs {
    /// Only this cluster, repeatable [default: all that back up to the failed endpoint]
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(
        long,
        env = "LEEWARD_CLUSTER",
        value_name = "CLUSTER",
        value_delimiter = ','
    )]
    pub(crate) cluster: Vec<String>,

    /// All clusters that back up to the failed endpoint, which is the default
    #[arg(long, env = "LEEWARD_ALL", value_parser = BoolishValueParser::new())]
    pub(crate) all: bool,

    /// Leave out this cluster, repeatable
    #[arg(
        long,
        env = "LEEWARD_EXCLUDE",
        value_name = "CLUSTER",
        value_delimiter = ','
    )]
    pub(crate) exclude: Vec<String>,

    /// The failed storage: the `storageName` of a schedule
    /// [default: that of the diagnosis or of the open incident, else the only one in use]
    #[arg(long, env = "LEEWARD_STORAGE", value_name = "NAME")]
    pub(crate) storage: Option<String>,

    /// Change only --storage, and not the other storages on the same server
    #[arg(long, env = "LEEWARD_ONLY_STORAGE", value_parser = BoolishValueParser::new())]
    pub(crate) only_storage: bool,

    /// Version of the operator, if neither leeward.yaml nor crVersion has it
    #[arg(long, env = "LEEWARD_OPERATOR_VERSION", value_name = "VERSION")]
    pub(crate) operator_version: Option<String>,
}

/// Selects or defines the storage that backups move to.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "New storage")]
pub(crate) struct TargetArgs {
    /// Where backups go [default: the first or only target that fits]
    ///
    /// TARGET is a target from leeward.yaml, a storage of the cluster, or a name for a new storage.
    #[arg(long, env = "LEEWARD_TO", value_name = "TARGET")]
    pub(crate) to: Option<String>,

    /// Address of a new S3 storage, or the new address in a repair: `https://HOST[:PORT]`
    #[arg(long, env = "LEEWARD_ENDPOINT", value_name = "URL")]
    pub(crate) endpoint: Option<String>,

    /// Bucket of the new S3 storage
    #[arg(long, env = "LEEWARD_BUCKET")]
    pub(crate) bucket: Option<String>,

    /// Region of the new S3 storage, or the new region in a repair
    #[arg(long, env = "LEEWARD_REGION")]
    pub(crate) region: Option<String>,

    /// Folder in the bucket of the new S3 storage. Each cluster gets its own folder below it
    #[arg(long, env = "LEEWARD_PREFIX")]
    pub(crate) prefix: Option<String>,

    /// Secret with the keys of the new S3 storage, or with the new keys in a rotation. You have to
    /// create it
    #[arg(long, env = "LEEWARD_CREDENTIALS_SECRET", value_name = "NAME")]
    pub(crate) credentials_secret: Option<String>,

    /// Expiry date of the key in --credentials-secret, `YYYY-MM-DD`. `status` warns before that day
    #[arg(long, env = "LEEWARD_KEY_EXPIRES", value_name = "DATE")]
    pub(crate) key_expires: Option<Date>,

    /// Secret and key with the CA certificate, for a new S3 storage or a repair
    #[arg(long, env = "LEEWARD_CA_SECRET", value_name = "NAME/KEY")]
    pub(crate) ca_secret: Option<String>,

    /// Back up to volumes of this size. Each backup gets its own volume
    #[arg(long, env = "LEEWARD_SIZE", value_name = "QUANTITY")]
    pub(crate) size: Option<String>,

    /// StorageClass of the volumes
    #[arg(long, env = "LEEWARD_STORAGE_CLASS", value_name = "NAME")]
    pub(crate) storage_class: Option<String>,

    /// How many backups each moved schedule keeps [default: as before]
    #[arg(long, env = "LEEWARD_RETENTION", value_name = "COUNT")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) retention: Option<u32>,
}

/// The settings that only a repair changes. `RepairSettings` validates the values, so that those
/// of a diagnosis follow the same rules.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Repair (also --region, --endpoint and --ca-secret)")]
pub(crate) struct RepairArgs {
    /// Checksum of uploads by the operator and the binlog collector, such as MD5 (operator 1.20)
    #[arg(long, env = "LEEWARD_CHECKSUM_ALGORITHM", value_name = "ALGORITHM")]
    pub(crate) checksum_algorithm: Option<String>,

    /// Whether the bucket is in the path of URLs instead of in the host name (operator 1.20)
    #[arg(long, env = "LEEWARD_PATH_STYLE", value_name = "BOOL")]
    pub(crate) path_style: Option<String>,

    /// Whether clients skip the check that the bucket exists (operator 1.20)
    #[arg(long, env = "LEEWARD_SKIP_BUCKET_CHECK", value_name = "BOOL")]
    pub(crate) skip_bucket_check: Option<String>,

    /// Whether clients verify the server's certificate. Only the flag can turn that off, not its
    /// variable
    #[arg(long, env = "LEEWARD_VERIFY_TLS", value_name = "BOOL")]
    pub(crate) verify_tls: Option<String>,

    /// Time limit for one run of the binlog collector
    #[arg(long, env = "LEEWARD_COLLECTOR_TIMEOUT", value_name = "SECONDS")]
    pub(crate) collector_timeout: Option<String>,

    /// Time between two runs of the binlog collector. With 1.14 to 1.16, also their time limit
    #[arg(long, env = "LEEWARD_UPLOAD_INTERVAL", value_name = "SECONDS")]
    pub(crate) upload_interval: Option<String>,
}

impl RecoveryArgs {
    /// Returns the value of the flag that changes `setting`.
    pub(crate) fn value_of(&self, setting: Setting) -> Option<&str> {
        let value = match setting {
            Setting::Region => &self.target.region,
            Setting::Endpoint => &self.target.endpoint,
            Setting::CaBundle => &self.target.ca_secret,
            Setting::ChecksumAlgorithm => &self.repair.checksum_algorithm,
            Setting::PathStyle => &self.repair.path_style,
            Setting::SkipBucketCheck => &self.repair.skip_bucket_check,
            Setting::VerifyTls => &self.repair.verify_tls,
            Setting::CollectorTimeout => &self.repair.collector_timeout,
            Setting::UploadInterval => &self.repair.upload_interval,
        };
        value.as_deref()
    }
}

/// Selects the incident and its stage.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Incident")]
pub(crate) struct IncidentArgs {
    /// Kind of recovery [default: failover if the target is S3, buffer if it is volumes, repair if
    /// the diagnosis blames a setting]
    #[arg(long, env = "LEEWARD_ACTION")]
    pub(crate) action: Option<Action>,

    /// Stage of the recovery
    #[arg(long, env = "LEEWARD_STAGE", value_enum, default_value_t = Stage::Protect)]
    pub(crate) stage: Stage,

    /// Id of the incident [default: the open one of the same endpoint, else STORAGE-MMDD]
    #[arg(long, env = "LEEWARD_INCIDENT", value_name = "ID")]
    pub(crate) incident: Option<String>,

    /// Why the recovery is needed. The text is recorded in Git
    #[arg(long, env = "LEEWARD_REASON", value_name = "TEXT")]
    pub(crate) reason: Option<String>,

    /// Output of `diagnose --format json`, or `live` to diagnose the clusters now. Its cause and
    /// evidence go into Git
    #[arg(long, env = "LEEWARD_DIAGNOSIS", value_name = "FILE")]
    pub(crate) diagnosis: Option<PathBuf>,

    /// Name of a Backup that you have checked yourself
    ///
    /// For the stage resume or failback of one cluster, it must have succeeded on the storage that
    /// backups use after that stage. For a repair, you must have seen it at the new endpoint.
    #[arg(long, env = "LEEWARD_CONFIRMED_BACKUP", value_name = "NAME")]
    pub(crate) confirmed_backup: Option<String>,

    /// File from `verify --verdict-out` that proves a backup for the stage resume or failback.
    /// Repeat it for each cluster
    #[arg(
        long,
        env = "LEEWARD_VERDICT",
        value_name = "FILE",
        value_delimiter = ','
    )]
    pub(crate) verdict: Vec<PathBuf>,

    /// Go on although the finding with this id says that the step would do harm, repeatable
    // It has no variable, because accepting a risk is a choice for one command.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    pub(crate) accept_risk: Vec<String>,

    /// The API server to read Backups from. It is filled in after parsing, from `--context` and
    /// `--kubeconfig`.
    #[arg(skip)]
    pub(crate) api_server: Option<ApiServerArgs>,

    /// How the overlay is added to the kustomization
    #[arg(long, env = "LEEWARD_ACTIVATION", value_enum, default_value_t = Activation::Auto)]
    pub(crate) activation: Activation,
}

/// How the overlay takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Activation {
    /// Try `component` first, then `append`
    Auto,
    /// A line in `components`
    Component,
    /// The patch at the end of `patches`
    Append,
}
