//! The forge: pull requests and comments on GitHub, GitLab, Gitea and Forgejo. The only room that knows their HTTP APIs.
//!
//! Texts come in, what is on the forge comes out. A rerun writes nothing that is there already; what people wrote stays.
//! What differs between forges is in `kind`, and in a file of each. Must never send a token to another host, nor let it
//! into an error, a log or an address.

mod api;
mod body;
mod close;
mod comments;
mod detect;
mod environment;
mod fault;
mod find;
mod gitea;
mod github;
mod gitlab;
mod http;
mod keep;
mod kind;
mod pull;
mod retry;
mod token;
mod transport;

use std::cell::OnceCell;
use std::time::Duration;

use crate::failure::Failure;
use api::{Api, Repo};
pub use detect::Project;
pub use environment::Environment;
use fault::{Fault, hint};
use find::Me;
use http::Http;
pub use kind::Kind;
pub use pull::{Author, Commented, Did, Draft, Kept, Marker, Past, PullRequest, State};
pub use token::Token;

/// What the marks around leeward's part of a pull request take of its text at most, in bytes.
pub const FRAME: usize = 512;

/// One project on a forge, asked with one token.
pub struct Forge {
    pub project: Project,
    token: Token,
    repo: Repo,
    me: OnceCell<Me>,
}

impl Forge {
    /// Makes the client for a project, whose requests may each take so long; asks nothing.
    pub fn connect(project: Project, token: Token, call: Duration) -> Result<Self, Failure> {
        let http = Http::new(&project, &token, call)?;
        let name = project.path.clone();
        let path = project.kind.traits().api.project(&project.path);
        Ok(Self { project, token, repo: Repo { http, name, path }, me: OnceCell::new() })
    }

    /// Returns how many bytes leeward's part of a pull request may have.
    pub fn body_room(&self) -> usize {
        self.project.kind.limit() - FRAME
    }

    fn api(&self) -> &'static dyn Api {
        self.project.kind.traits().api
    }

    /// Returns a fault as a failure with its hint.
    fn failure(&self, fault: Fault) -> Failure {
        let hint =
            fault.failure.hint.clone().or_else(|| hint(&fault, &self.project, &self.token.variable).map(Into::into));
        Failure { hint, ..fault.failure }
    }
}

impl std::fmt::Debug for Forge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Forge").field("project", &self.project).field("token", &self.token).finish_non_exhaustive()
    }
}
