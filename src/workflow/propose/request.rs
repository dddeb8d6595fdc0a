//! The input of the `propose` workflow.

use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::forge;
use leeward_adapters::git::Signing;

use crate::workflow::recovery::RecoveryRequest;

pub(crate) struct ProposeRequest {
    pub(crate) recovery: RecoveryRequest,
    pub(crate) signing: Signing,
    /// `None` keeps the commit in the local repository.
    pub(crate) push: Option<PushOptions>,
}

pub(crate) struct PushOptions {
    /// `None` selects the remote of the checked-out branch, else `origin`, else the only one.
    pub(crate) remote: Option<String>,
    /// A branch to push to directly, instead of leeward's own branch.
    pub(crate) direct_branch: Option<String>,
    /// The time limit for each run of `git` and each request to the forge.
    pub(crate) timeout: Duration,
    pub(crate) pull_request: Option<PullRequestOptions>,
    /// Saved live objects for the preview.
    pub(crate) live_files: Vec<PathBuf>,
}

pub(crate) struct PullRequestOptions {
    /// `None` detects the forge from the remote's URL and the environment.
    pub(crate) forge: Option<forge::ForgeKind>,
    /// Labels in addition to leeward's own.
    pub(crate) labels: Vec<String>,
    pub(crate) reviewers: Vec<String>,
    pub(crate) is_draft: bool,
    /// Whether to reopen a pull request that was closed.
    pub(crate) reopen: bool,
}
