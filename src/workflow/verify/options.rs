//! The settings of a poll, which `verify` and `advance` have in common.

use leeward_adapters::kubernetes::{KubeOptions, ReadDetail};
use leeward_kustomize::restrict::Restrictor;

pub(crate) struct PollOptions {
    pub(crate) overrides: BuildOverrides,
    pub(crate) access: KubeOptions,
    /// How much of the storages' Secrets to read. `None` reads nothing.
    pub(crate) secrets: Option<ReadDetail>,
    /// Whether to ask Flux or Argo CD to sync now.
    pub(crate) reconcile: bool,
    pub(crate) backup: BackupSelection,
    /// The storage of the test backup. `None` selects one of the new storages.
    pub(crate) storage: Option<String>,
}

/// The values that take precedence over those in Git when a cluster is built.
#[derive(Default)]
pub(crate) struct BuildOverrides {
    pub(crate) restrictor: Option<Restrictor>,
    pub(crate) operator_version: Option<String>,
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
