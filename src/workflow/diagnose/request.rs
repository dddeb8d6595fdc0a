//! The input of a diagnosis: its subject and its sources of evidence.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::kubernetes::KubeOptions;
use crate::state::RepositoryOptions;
use crate::state::credentials_file::CredentialsFile;
use crate::suggestion::Arguments;

#[derive(Clone, Default)]
pub(crate) struct DiagnoseRequest {
    pub(crate) subject: DiagnosisSubject,
    /// Log files. `-` is stdin.
    pub(crate) logs: Vec<PathBuf>,
    /// Whether stdin is read only because there is no other evidence. It must not be empty then.
    pub(crate) is_stdin_implied: bool,
    /// Folders with evidence that earlier runs saved.
    pub(crate) bundles: Vec<PathBuf>,
    /// The folder in which this run saves its evidence.
    pub(crate) save_to: Option<PathBuf>,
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

impl DiagnoseRequest {
    pub(crate) fn has_evidence(&self) -> bool {
        let has_probe = match self.probe.scope {
            ProbeScope::Off => false,
            ProbeScope::Auto => !self.subject.clusters.is_empty(),
            ProbeScope::Storages | ProbeScope::Url(_) => true,
        };
        has_probe || self.has_files() || self.live.is_some()
    }

    /// Returns whether the request is about every live cluster, because it names none and has no
    /// evidence that belongs to a single one.
    pub(crate) fn selects_all_clusters(&self) -> bool {
        self.live.is_some()
            && self.subject.clusters.is_empty()
            && !self.has_files()
            && self.save_to.is_none()
            && self.probe.url().is_none()
            && !self.probe.as_target
    }

    pub(super) fn has_files(&self) -> bool {
        !self.logs.is_empty() || !self.bundles.is_empty()
    }

    /// Returns whether the user chose a repository or a revision, instead of leaving it to the
    /// working directory.
    pub(super) fn has_explicit_repository(&self) -> bool {
        self.repository.path.as_os_str() != "." || self.repository.base.is_some()
    }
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
