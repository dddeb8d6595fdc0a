//! The input of the `advance` workflow.

use std::time::Duration;

use leeward_adapters::forge::ForgeKind;
use leeward_adapters::git::Signing;
use leeward_adapters::kubernetes::KubeOptions;

use crate::state::{BuildOptions, RepositoryOptions};

/// Settings that are `None` or empty come from `leeward.yaml`.
#[derive(Clone)]
pub(crate) struct AdvanceRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) build: BuildOptions,
    /// A context limits the run to the clusters of that site.
    pub(crate) access: KubeOptions,
    /// Whether the keys in the storages' Secrets may be used.
    pub(crate) reads_secrets: Option<bool>,
    /// `None` selects the default remote.
    pub(crate) remote: Option<String>,
    pub(crate) forge: Option<ForgeKind>,
    pub(crate) reviewers: Vec<String>,
    pub(crate) signing: Signing,
    /// Whether to leave the remote, the forge, the clusters and the storages unchanged.
    pub(crate) is_dry_run: bool,
    /// If false, the run reads no pull request, and accepts the last fetched state of Git.
    pub(crate) uses_forge: bool,
    /// For how long to repeat the run. With zero, it runs once.
    pub(crate) wait: Duration,
}
