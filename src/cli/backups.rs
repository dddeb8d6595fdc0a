//! The flags of `leeward backups`, which lists the backups of a database cluster, verifies them,
//! or prints a script that copies or deletes them.
//!
//! A *storage* is an entry of the cluster's `spec.backup.storages`. A *target* is a destination
//! defined in `leeward.yaml`. The doc comments of the flags are their help text.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use leeward_core::model::finding::ids;
use serde::Serialize;

use super::ApiServerArgs;
use super::duration::seconds_in;
use super::help::describe_context;

/// Replaces the generic help of `--context`, a flag that several commands share.
const CONTEXT_HELP: &str =
    "Kubeconfig context of the cluster [default: from leeward.yaml, else the current one]";

/// Arguments of `backups`.
#[derive(Debug, Clone, Args, Serialize)]
#[command(mut_args = describe_context(CONTEXT_HELP))]
pub(crate) struct BackupsArgs {
    #[command(flatten)]
    #[serde(flatten)]
    pub(crate) api_server: ApiServerArgs,

    /// Only this cluster [default: all; with --copy-to, the only one]
    ///
    /// CLUSTER is `[ROOT:][NAMESPACE/]NAME`. ROOT is the folder that deploys the cluster.
    #[arg(long, env = "LEEWARD_CLUSTER", value_name = "CLUSTER")]
    #[arg(help_heading = "Backups")]
    pub(crate) cluster: Option<String>,

    /// Show, verify or copy only the backups on this storage, repeatable
    #[arg(
        long,
        env = "LEEWARD_STORAGE",
        value_name = "NAME",
        value_delimiter = ','
    )]
    #[arg(help_heading = "Backups")]
    pub(crate) storage: Vec<String>,

    /// Use the keys in the storages' Secrets, to verify backups or show their sizes [default:
    /// `readSecrets` of leeward.yaml]
    ///
    /// Each Secret is read by its name. Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Backups")]
    pub(crate) read_secrets: bool,

    /// Whether `leeward.yaml` or the variable forbids reading Secrets.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) has_declined_secrets: bool,

    #[command(flatten)]
    #[serde(flatten)]
    pub(crate) verification: BackupVerificationArgs,

    /// Print a script that copies backups to TARGET
    ///
    /// TARGET is a storage of the cluster, or a target from leeward.yaml. Without --storage, the
    /// script copies all backups and binlogs that are not already on the same S3 server as TARGET.
    /// leeward first verifies the backups, with the keys in the storages' Secrets.
    #[arg(
        long,
        env = "LEEWARD_COPY_TO",
        value_name = "TARGET",
        help_heading = "Copy"
    )]
    pub(crate) copy_to: Option<String>,

    /// Address at which the script reaches a storage, such as an Ingress, repeatable
    ///
    /// STORAGE is a storage of the cluster or TARGET, and stands for its whole server. Without it,
    /// the address is that of the server to copy from. Restore manifests keep the address that pods
    /// use.
    #[arg(long, env = "LEEWARD_COPY_ENDPOINT", value_delimiter = ',')]
    #[arg(value_name = "[STORAGE=]URL", help_heading = "Copy")]
    pub(crate) copy_endpoint: Vec<String>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR")]
    #[arg(help_heading = "Repository", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Git revision to read leeward.yaml from [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(
        long,
        env = "LEEWARD_BASE",
        value_name = "REV",
        help_heading = "Repository"
    )]
    pub(crate) base: Option<String>,

    /// Time limit for each external call [default: 60]
    #[arg(long, env = "LEEWARD_TIMEOUT", value_name = "DURATION")]
    #[arg(value_parser = seconds_in(1..=86_400), help_heading = "Backups")]
    #[serde(skip)]
    pub(crate) timeout: Option<u64>,

    /// Print a script that deletes the backups that are no longer needed
    ///
    /// These are leeward's test backups, and the Backups and binlogs on storages that the cluster
    /// has left. The script says what stays and why. To give up Backups before their time, name
    /// them, or use `all` with --storage. Only a check with --read-secrets releases a successful
    /// backup.
    // It has no variable, because giving up a backup is a choice for one command.
    #[arg(long, value_name = "BACKUP", num_args = 0..=1, value_delimiter = ',')]
    #[arg(help_heading = "Delete")]
    #[serde(skip)]
    pub(crate) delete_script: Option<Vec<String>>,

    /// With `read-failed`: print the deletion script although the Restores of a site could not be listed
    // It has no variable, because accepting a risk is a choice for one command.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    #[arg(value_parser = [ids::READ_FAILED], hide_possible_values = true)]
    #[arg(help_heading = "Delete")]
    #[serde(skip)]
    pub(crate) accept_risk: Vec<String>,

    /// Not a flag. The parser stores `"--copy-to"` here if the user typed it without `--context` or
    /// `--kubeconfig`. Copying must not rely on the current context, so the command then fails
    /// unless `leeward.yaml` names one.
    #[arg(skip)]
    pub(crate) flag_without_context: Option<String>,
}

/// The flags of `backups --verify`.
#[derive(Debug, Clone, Args, Serialize)]
pub(crate) struct BackupVerificationArgs {
    /// Check that each backup is complete and that the binlogs continue it
    ///
    /// Names the backup to restore, the times that can be restored, and each gap in the binlogs.
    /// Exits with 1 on damage, and with 4 if something could not be checked.
    #[arg(long, env = "LEEWARD_VERIFY", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Verify")]
    pub(crate) verify: bool,

    /// Download every chunk and verify its checksum
    ///
    /// Without it, leeward reads the listings, the metadata, and a sample of the chunks for
    /// which the storage reports no checksum.
    #[arg(long, env = "LEEWARD_DEEP", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Verify")]
    pub(crate) deep: bool,

    /// File with keys that can list and read the objects [default: `AWS_ACCESS_KEY_ID` and
    /// `AWS_SECRET_ACCESS_KEY`]
    ///
    /// The keys go to only one server. If the backups are on several, select one with --storage.
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_name = "FILE")]
    #[arg(help_heading = "Verify")]
    pub(crate) credentials: Option<PathBuf>,

    /// PEM file with the CA of --url, or of a storage that has a `caBundle`
    #[arg(long, env = "LEEWARD_CA_FILE", value_name = "FILE")]
    #[arg(help_heading = "Verify")]
    pub(crate) ca_file: Option<PathBuf>,

    /// Verify the backups at this URL, without Git and Backup objects
    ///
    /// The URL names a bucket, a folder or one backup: `https://HOST/BUCKET[/PATH]`, or
    /// `s3://BUCKET[/PATH]` with --region for Amazon S3. If HOST is a Service, add --context.
    #[arg(long, env = "LEEWARD_URL", help_heading = "Verify")]
    pub(crate) url: Option<String>,

    /// Bucket or folder with the binlogs [default: the value of --url]
    #[arg(long, env = "LEEWARD_BINLOGS_URL", value_name = "URL")]
    #[arg(help_heading = "Verify")]
    pub(crate) binlogs_url: Option<String>,

    /// File with the keys for --binlogs-url, required if that is on another server
    #[arg(long, env = "LEEWARD_BINLOGS_CREDENTIALS", value_name = "FILE")]
    #[arg(help_heading = "Verify")]
    pub(crate) binlogs_credentials: Option<PathBuf>,

    /// Region of --url [default: the one in its host name, else us-east-1]
    #[arg(long, env = "LEEWARD_REGION", help_heading = "Verify")]
    pub(crate) region: Option<String>,

    /// Accept any certificate from --url, as `verifyTLS: false` does
    #[arg(long, env = "LEEWARD_NO_VERIFY_TLS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Verify")]
    pub(crate) no_verify_tls: bool,

    /// Write restore manifests for the complete backups at --url to this file
    ///
    /// The best backup comes first, and the others are commented out. A restore has `pitr` only if
    /// the binlogs continue its backup. Unless --copy-to made the backups, name the cluster with
    /// --cluster NAMESPACE/NAME.
    #[arg(long, env = "LEEWARD_RESTORE_MANIFEST", value_name = "FILE")]
    #[arg(help_heading = "Verify")]
    pub(crate) restore_manifest: Option<PathBuf>,

    /// Secret with which a restore reads --url [default: the one stored with a copy]
    #[arg(long, env = "LEEWARD_CREDENTIALS_SECRET", value_name = "NAME")]
    #[arg(help_heading = "Verify")]
    pub(crate) credentials_secret: Option<String>,
}
