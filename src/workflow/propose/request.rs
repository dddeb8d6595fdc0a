//! The input of the `propose` workflow.

use std::path::PathBuf;
use std::time::Duration;

use crate::forge;
use crate::git::Signing;
use crate::workflow::recovery::RecoveryRequest;

pub struct ProposeRequest {
    pub recovery: RecoveryRequest,
    pub signing: Signing,
    /// `None` keeps the commit in the local repository.
    pub push: Option<PushOptions>,
}

pub struct PushOptions {
    /// `None` selects the remote of the checked-out branch, else `origin`, else the only one.
    pub remote: Option<String>,
    /// A branch to push to directly, instead of leeward's own branch.
    pub direct_branch: Option<String>,
    /// The time limit for each run of `git` and each request to the forge.
    pub timeout: Duration,
    pub pull_request: Option<PullRequestOptions>,
    /// Saved live objects for the preview.
    pub live_files: Vec<PathBuf>,
}

pub struct PullRequestOptions {
    /// `None` detects the forge from the remote's URL and the environment.
    pub forge: Option<forge::ForgeKind>,
    /// Labels in addition to leeward's own.
    pub labels: Vec<String>,
    pub reviewers: Vec<String>,
    pub is_draft: bool,
    /// Whether to reopen a pull request that was closed.
    pub reopen: bool,
}
