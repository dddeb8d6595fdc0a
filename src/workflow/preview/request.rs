//! The input of the preview workflow.

use std::path::PathBuf;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::preview::ApplyMethod;
use leeward_kustomize::restrict::Restrictor;

use crate::state::{BuildOptions, RepositoryOptions};

#[derive(Debug, Clone)]
pub(crate) struct PreviewRequest {
    /// The repository, and the branch that the change would be merged into.
    pub(crate) repository: RepositoryOptions,
    /// The revision with the change. `None` selects the checked-out one.
    pub(crate) head: Option<String>,
    /// The database clusters to preview. If empty, everything that changes is previewed.
    pub(crate) clusters: Vec<String>,
    /// Overrides the load restrictor that each root's controller uses.
    pub(crate) restrictor: Option<Restrictor>,
    pub(crate) build: BuildOptions,
    pub(crate) live: LiveOptions,
}

/// How the live objects are read.
#[derive(Debug, Clone, Default)]
pub(crate) struct LiveOptions {
    /// Whether to read no live objects, and show only the difference in Git.
    pub(crate) is_git_only: bool,
    /// Saved `kubectl get` output to read instead of an API server.
    pub(crate) files: Vec<PathBuf>,
    /// The API server. If this has no context, the contexts in `leeward.yaml` apply.
    pub(crate) access: KubeOptions,
    /// Overrides the detected controller.
    pub(crate) controller: Option<ApplyMethod>,
    /// Whether to check the prediction against a server-side dry run.
    pub(crate) server_dry_run: bool,
    pub(crate) secrets: SecretAccess,
    /// Selects the built-in schemas if the API server serves none. The default is `spec.crVersion`.
    pub(crate) operator_version: Option<String>,
}

impl LiveOptions {
    pub(super) fn reads_api_server(&self) -> bool {
        self.files.is_empty() && !self.is_git_only
    }
}

/// How much of each Secret a preview may read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum SecretAccess {
    #[default]
    None,
    Metadata,
    /// Values are read too, and compared by their digests.
    KeyedDigest,
}
