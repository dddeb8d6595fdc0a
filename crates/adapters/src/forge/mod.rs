//! The forge adapter: manages pull requests and comments on GitHub, GitLab, Gitea and Forgejo.
//!
//! Operations are idempotent and keep the text that users wrote. `token` decides which hosts get a
//! token. It never appears in an error, a log or a URL. The differences between forges are in
//! `kind` and in one module per forge.

mod api;
mod body;
mod close;
mod comments;
mod detect;
mod environment;
mod error;
mod find;
mod gitea;
mod github;
mod gitlab;
mod http;
mod kind;
mod obsolete;
mod open_or_update;
mod permission;
mod response;
mod retry;
mod reviews;
mod token;
mod transport;
mod types;

use std::cell::{Cell, OnceCell};
use std::time::Duration;

use jiff::Timestamp;
use leeward_core::failure::Failure;

use api::{Api, ProjectClient};
pub use comments::comment_name;
pub use detect::Project;
pub use environment::ForgeEnvironment;
use error::{ApiError, default_hint};
use find::TokenUser;
use gitea::Gitea;
use github::GitHub;
use gitlab::GitLab;
use http::HttpClient;
pub use kind::ForgeKind;
pub use permission::PullRequestPermission;
pub use token::Token;
pub use types::{
    CommentCounts, Marker, PullRequest, PullRequestAction, PullRequestOutcome, PullRequestSpec,
    PullRequestState, ReopenPolicy,
};

/// The number of bytes reserved for the hidden markers in a pull request description.
pub(crate) const MARKER_BYTES: usize = 512;

/// An authenticated client for one project on a forge.
pub struct Forge {
    pub project: Project,
    token: Token,
    client: ProjectClient,
    token_user: OnceCell<TokenUser>,
    token_expiry: Cell<Option<Timestamp>>,
}

impl Forge {
    /// Creates the client without sending a request.
    pub fn connect(
        project: Project,
        token: Token,
        request_timeout: Duration,
    ) -> Result<Self, Failure> {
        let http = HttpClient::new(&project, &token, request_timeout)?;
        let name = project.path.clone();
        let api_path = api_for(project.kind).project_path(&project.path);
        Ok(Self {
            project,
            token,
            client: ProjectClient {
                http,
                name,
                api_path,
            },
            token_user: OnceCell::new(),
            token_expiry: Cell::new(None),
        })
    }

    /// Returns the maximum size of the generated part of a description, in bytes.
    pub fn max_body_bytes(&self) -> usize {
        self.project.kind.max_text_bytes() - MARKER_BYTES
    }

    fn api(&self) -> &'static dyn Api {
        api_for(self.project.kind)
    }

    /// Converts an API error into a failure, and adds the default hint if it has none.
    fn to_failure(&self, error: ApiError) -> Failure {
        let hint = error
            .failure
            .hint
            .clone()
            .or_else(|| default_hint(&error, &self.project, &self.token.variable));
        Failure {
            hint,
            ..error.failure
        }
    }
}

impl std::fmt::Debug for Forge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Forge")
            .field("project", &self.project)
            .field("token", &self.token)
            .finish_non_exhaustive()
    }
}

/// Returns the implementation of the requests that differ between forges.
fn api_for(kind: ForgeKind) -> &'static dyn Api {
    match kind {
        ForgeKind::GitHub => &GitHub,
        ForgeKind::GitLab => &GitLab,
        ForgeKind::Gitea => &Gitea,
    }
}
