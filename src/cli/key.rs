//! The flags of `leeward key`, which creates, tests and revokes S3 access keys.
//!
//! Keys are passed in files, because every user of a machine can see the arguments of a process.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{BoolishValueParser, OsStringValueParser, TypedValueParser as _};
use leeward_adapters::forge::ForgeKind;
use serde::Serialize;

use super::duration::seconds_in;

/// Arguments of `key`.
#[derive(Debug, Clone, Args, Serialize)]
pub(crate) struct KeyArgs {
    /// File with the new key, or for the key that leeward creates
    ///
    /// The file has the lines `AWS_ACCESS_KEY_ID=…` and `AWS_SECRET_ACCESS_KEY=…`, and has to be
    /// outside of the repository. If it does not exist, leeward creates a key on MinIO and writes
    /// it there, which needs admin credentials.
    ///
    /// On MinIO, --pr needs no file if leeward can encrypt every Secret. The later --revoke then
    /// needs none either.
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_name = "FILE")]
    #[arg(help_heading = "Key", required_unless_present_any = ["pr", "revoke"])]
    #[arg(default_value = "", hide_default_value = true, value_parser = OsStringValueParser::new().map(PathBuf::from))]
    pub(crate) credentials: PathBuf,

    /// File with an admin key that can create other keys [default: the server's entry in
    /// `LEEWARD_MINIO_ADMINS` or `LEEWARD_MINIO_ADMINS_*`, else `MINIO_ROOT_USER` and
    /// `MINIO_ROOT_PASSWORD`]
    #[arg(
        long,
        env = "LEEWARD_ADMIN_CREDENTIALS",
        value_name = "FILE",
        help_heading = "Key"
    )]
    pub(crate) admin_credentials: Option<PathBuf>,

    /// Days after which the key that leeward makes expires [default: never]
    #[arg(long, env = "LEEWARD_EXPIRES", value_name = "DAYS")]
    #[arg(help_heading = "Key", value_parser = clap::value_parser!(u16).range(1..=3_650))]
    pub(crate) expires: Option<u16>,

    /// Disable the old key, once no Secret has it any more
    ///
    /// Reads the Secrets of the storages and Backups. The line `OLD_ACCESS_KEY_ID=…` in the
    /// --credentials file names the old key.
    #[arg(long, env = "LEEWARD_REVOKE", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Key")]
    pub(crate) revoke: bool,

    /// The storage that needs a new key [default: the only one in use]
    #[arg(
        long,
        env = "LEEWARD_STORAGE",
        value_name = "NAME",
        help_heading = "Storage"
    )]
    pub(crate) storage: Option<String>,

    /// Only for this cluster, repeatable [default: all on the endpoint of the storage]
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(
        long,
        env = "LEEWARD_CLUSTER",
        value_name = "CLUSTER",
        value_delimiter = ','
    )]
    #[arg(help_heading = "Storage")]
    pub(crate) cluster: Vec<String>,

    /// Make the key for a new storage instead of an existing one
    ///
    /// Name a target from leeward.yaml, or choose a name and give --endpoint and --bucket. leeward
    /// creates the bucket if it is missing.
    #[arg(
        long,
        env = "LEEWARD_TO",
        value_name = "TARGET",
        help_heading = "Storage"
    )]
    pub(crate) to: Option<String>,

    /// Address at which this machine reaches the storage, such as an Ingress [default: the
    /// address in Git]
    #[arg(long, env = "LEEWARD_LOCAL_ENDPOINT", value_name = "URL")]
    #[arg(help_heading = "Storage")]
    pub(crate) local_endpoint: Option<String>,

    /// Address of the new storage: `https://HOST[:PORT]`
    #[arg(
        long,
        env = "LEEWARD_ENDPOINT",
        value_name = "URL",
        help_heading = "Storage"
    )]
    pub(crate) endpoint: Option<String>,

    /// Bucket of the new storage
    #[arg(long, env = "LEEWARD_BUCKET", help_heading = "Storage")]
    pub(crate) bucket: Option<String>,

    /// Folder in the bucket of the new storage
    #[arg(long, env = "LEEWARD_PREFIX", help_heading = "Storage")]
    pub(crate) prefix: Option<String>,

    /// Region of the new storage
    #[arg(long, env = "LEEWARD_REGION", help_heading = "Storage")]
    pub(crate) region: Option<String>,

    /// Trust only the certificates in this PEM file, as the storage's `caBundle` does
    #[arg(
        long,
        env = "LEEWARD_CA_FILE",
        value_name = "FILE",
        help_heading = "Storage"
    )]
    pub(crate) ca_file: Option<PathBuf>,

    /// Time limit for the test of the key, and for each change
    #[arg(long, env = "LEEWARD_TIMEOUT", value_name = "DURATION")]
    #[arg(help_heading = "Storage", default_value_t = 30, value_parser = seconds_in(1..=3_600))]
    pub(crate) timeout: u64,

    /// Kubeconfig context of the clusters, repeatable
    #[arg(
        long,
        env = "LEEWARD_CONTEXT",
        value_name = "NAME",
        value_delimiter = ','
    )]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) context: Vec<String>,

    /// Kubeconfig file [default: `KUBECONFIG`, else ~/.kube/config, else the service account of the
    /// pod]
    #[arg(
        long,
        env = "LEEWARD_KUBECONFIG",
        value_name = "FILE",
        help_heading = "Kubernetes"
    )]
    pub(crate) kubeconfig: Option<PathBuf>,

    /// Read the old access key from the Secrets of the storage, to revoke it later
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) read_secrets: bool,

    /// Open one pull request with the encrypted Secrets and the rotation
    ///
    /// Runs `sops` or `kubeseal`. The variable has no effect together with --credentials, because
    /// pipelines set it for `propose`.
    #[arg(long, env = "LEEWARD_PR", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Pull request")]
    pub(crate) pr: bool,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE", help_heading = "Pull request")]
    pub(crate) forge: Option<ForgeKind>,

    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    #[arg(help_heading = "Pull request")]
    pub(crate) remote: Option<String>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR")]
    #[arg(help_heading = "Repository", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Revision of the repository to read [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(
        long,
        env = "LEEWARD_BASE",
        value_name = "REV",
        help_heading = "Repository"
    )]
    pub(crate) base: Option<String>,

    /// Not a flag. The parser stores `"--revoke"` or `"--read-secrets"` here if the user typed it
    /// without `--context` or `--kubeconfig`. The command then fails unless `leeward.yaml` names a
    /// context.
    #[arg(skip)]
    pub(crate) flag_without_context: Option<String>,
}
