//! The settings of a diagnosis, which `diagnose` and `advance` have in common.

use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::suggestion::Arguments;
use serde::{Deserialize, Serialize};

use crate::state::RepositoryOptions;
use crate::state::credentials_file::CredentialsFile;

#[derive(Clone)]
pub(crate) struct DiagnosisOptions {
    pub(crate) subject: DiagnosisSubject,
    /// The API server to read objects and logs from.
    pub(crate) live: Option<KubeOptions>,
    /// Whether probes and the check of the backups may use the keys and CAs in the cluster's Secrets.
    pub(crate) reads_secrets: bool,
    pub(crate) probe: ProbeOptions,
    pub(crate) repository: RepositoryOptions,
    /// The flags that select the API server in a suggested command.
    pub(crate) access_flags: Arguments,
    /// The flags that repeat the probe's settings in a suggested command, without `--probe` itself.
    pub(crate) probe_flags: Arguments,
}

/// The names that the report and the suggested command use. Missing ones are filled in from the
/// evidence and from Git.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DiagnosisSubject {
    pub(crate) clusters: Vec<String>,
    /// The storage that fails.
    pub(crate) storage: Option<String>,
    /// The storage to which backups should move.
    #[serde(rename = "to")]
    pub(crate) target: Option<String>,
}

/// The settings of a probe, which sends the S3 requests of a backup from this machine.
#[derive(Debug, Clone, Default)]
pub(crate) struct ProbeOptions {
    pub(crate) scope: ProbeScope,
    pub(crate) credentials: Vec<CredentialsFile>,
    /// Applies only to [`ProbeScope::Url`].
    pub(crate) region: String,
    pub(crate) ca_file: Option<PathBuf>,
    /// Applies only to [`ProbeScope::Url`].
    pub(crate) skips_tls_verification: bool,
    /// Whether to write, read and delete a test object.
    pub(crate) writes: bool,
    /// Whether to test that backups can move to the URL. This always writes.
    pub(crate) as_target: bool,
    /// The time limit for the cluster reads and the probes together.
    pub(crate) timeout: Duration,
    /// The site of the live cluster, which can forward a port to a Service.
    pub(crate) site: Option<SiteAccess>,
}

impl ProbeOptions {
    pub(super) fn url(&self) -> Option<&str> {
        match &self.scope {
            ProbeScope::Url(url) => Some(url),
            ProbeScope::Off | ProbeScope::Auto | ProbeScope::Storages => None,
        }
    }
}

/// Selects the locations to probe.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum ProbeScope {
    Off,
    /// The cluster's storages, if the live cluster is read or the request has no files.
    #[default]
    Auto,
    /// The cluster's storages, in any case.
    Storages,
    /// One bucket, as `https://HOST[:PORT]/BUCKET[/PREFIX]`.
    Url(String),
}
