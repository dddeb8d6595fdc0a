//! The flags of `leeward diagnose` that control probes: test requests from this machine to an S3
//! storage.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::BoolishValueParser;
use serde::Serialize;

use super::duration::seconds_in;

const DEFAULT_TIMEOUT_SECONDS: u64 = 10;
/// The default with `--as-target`. `SeaweedFS` needs 15 seconds to allocate space for a new bucket.
const TARGET_TIMEOUT_SECONDS: u64 = 30;

#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Probe")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct ProbeArgs {
    /// Send test requests to a storage
    ///
    /// The requests come from this machine, and only read. URL is
    /// `https://HOST[:PORT]/BUCKET[/PREFIX]`. Without it, leeward probes every S3 storage of
    /// --cluster, with the settings from the live cluster, or else from Git. That is the default if
    /// --cluster is the only evidence.
    #[arg(long, env = "LEEWARD_PROBE", value_name = "URL")]
    // `--probe` without a value is parsed as `Some("")`.
    #[arg(num_args = 0..=1, default_missing_value = "")]
    pub(crate) probe: Option<String>,

    /// File with the keys of a storage, repeatable
    ///
    /// The file can be in the format of a shell, the AWS tools, MinIO or Kubernetes. If it has
    /// several accounts, `AWS_PROFILE` selects one. Without `STORAGE=`, the keys are for the
    /// storage that failed.
    ///
    /// Without this flag, the keys come from the storage's Secret if --read-secrets is set.
    /// Otherwise they come from `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and
    /// `AWS_SESSION_TOKEN`, which may belong to another service.
    #[arg(long, env = "LEEWARD_CREDENTIALS", value_delimiter = ',')]
    #[arg(value_name = "[STORAGE=]FILE")]
    pub(crate) credentials: Vec<String>,

    /// Region of the storage, if --probe has a URL
    #[arg(long, env = "LEEWARD_REGION", default_value = "us-east-1")]
    pub(crate) region: String,

    /// Trust only the certificates in this PEM file, as the storage's `caBundle` does
    #[arg(long, env = "LEEWARD_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,

    /// Overall time limit in seconds for cluster reads and probes [default: 10, or 30 with
    /// --as-target]
    ///
    /// The remote bases of a database get the same time before that, and all others a tenth of it.
    #[arg(long, env = "LEEWARD_TIMEOUT", value_name = "DURATION")]
    #[arg(value_parser = seconds_in(1..=3_600))]
    pub(crate) timeout: Option<u64>,

    /// Accept any certificate, if --probe has a URL
    #[arg(long, env = "LEEWARD_NO_VERIFY_TLS", value_parser = BoolishValueParser::new())]
    pub(crate) no_verify_tls: bool,

    /// Also write, read and delete a test object of 1 MiB
    ///
    /// Only this finds a full disk, a used-up quota and most missing rights. The object is
    /// `PREFIX/leeward-probe-…`.
    #[arg(long, env = "LEEWARD_WRITE_PROBE", value_parser = BoolishValueParser::new())]
    pub(crate) write_probe: bool,

    /// Check whether backups can move to the storage that --probe names
    ///
    /// Writes test objects, including a multipart upload as the binlog collector makes. Detects the
    /// region if the server reports it. Exits with 1 if the storage cannot take backups.
    #[arg(long, env = "LEEWARD_AS_TARGET", value_parser = BoolishValueParser::new())]
    pub(crate) as_target: bool,

    /// Do not probe any storage
    #[arg(long, env = "LEEWARD_NO_PROBE", value_parser = BoolishValueParser::new())]
    pub(crate) no_probe: bool,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Revision of the repository to read [default: the remote's default branch, else the
    /// checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,
}

impl ProbeArgs {
    /// Returns how long cluster reads and probes may take together.
    pub(crate) fn time_limit(&self) -> Duration {
        Duration::from_secs(self.timeout.unwrap_or(if self.as_target {
            TARGET_TIMEOUT_SECONDS
        } else {
            DEFAULT_TIMEOUT_SECONDS
        }))
    }
}
