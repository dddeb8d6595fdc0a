//! The input of the `verify` workflow.

use std::path::PathBuf;
use std::time::Duration;

use crate::integrity::Depth;
use crate::kubernetes::{KubeOptions, ReadDetail};
use crate::kustomize::restrict::Restrictor;
use crate::state::incidents::ProposalQuery;
use crate::suggestion::Arguments;
use crate::workflow::shared::integrity::DownloadProgress;

pub(crate) struct VerifyRequest {
    pub(crate) proposal: ProposalQuery,
    /// Whether to run `git fetch` before each poll.
    pub(crate) fetch: bool,
    /// The remote to fetch from. `None` selects the default remote.
    pub(crate) remote: Option<String>,

    /// Overrides the load restrictor of the cluster's root.
    pub(crate) restrictor: Option<Restrictor>,
    pub(crate) operator_version: Option<String>,

    pub(crate) access: KubeOptions,
    /// How much of the storages' Secrets to read. `None` reads nothing.
    pub(crate) secrets: Option<ReadDetail>,
    /// Whether to ask Flux or Argo CD to sync now.
    pub(crate) reconcile: bool,
    /// The time limit for the whole wait. With zero, there is only one poll.
    pub(crate) timeout: Duration,

    pub(crate) backup: BackupSelection,
    /// The storage of the test backup. `None` selects one of the new storages.
    pub(crate) storage: Option<String>,
    pub(crate) depth: Depth,
    pub(crate) on_download: DownloadProgress,
    /// A file with access keys for reading the objects of the backup.
    pub(crate) credentials_file: Option<PathBuf>,
    /// A PEM file with the CA of the storage.
    pub(crate) ca_file: Option<PathBuf>,

    /// Where to write the verdict as JSON.
    pub(crate) verdict_file: Option<PathBuf>,
    /// Where to write manifests that restore the best backups.
    pub(crate) restore_file: Option<PathBuf>,

    /// The flags that give a suggested command the same `access`.
    pub(crate) access_flags: Arguments,
    /// The flags that make another run of `verify` read and write the same things, except
    /// `proposal` and `backup`.
    pub(crate) rerun_flags: Arguments,
}

/// The backup that should prove the change.
#[derive(PartialEq, Eq)]
pub(crate) enum BackupSelection {
    /// Any suitable Backup that already exists, such as a scheduled one.
    Existing,
    /// The newest Backup that proves the change, even if a test backup has failed before it. Without
    /// one, the same as [`Self::Existing`].
    NewestProof,
    /// A test backup, which is created unless a valid one exists.
    Test,
    Named(String),
}

impl BackupSelection {
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Named(name) => Some(name),
            Self::Existing | Self::NewestProof | Self::Test => None,
        }
    }
}
