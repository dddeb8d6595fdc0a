//! An in-memory GitHub, GitLab or Gitea server.
//!
//! It checks the headers, path and fields of each request against the published API. A panic in the
//! server's thread would not fail the test, so it records violations, and [`FakeForge::state`]
//! asserts that there are none.

pub(crate) mod endpoints;
mod gitea;
mod github;
mod gitlab;
pub(crate) mod responses;
pub(crate) mod state;

use std::sync::{Arc, Mutex};

use leeward_adapters::forge::{
    Forge, ForgeKind, PullRequestOutcome, PullRequestSpec, ReopenPolicy,
};
use serde_json::Value;

use crate::support::forge::fake::state::{ForgeState, ResponseOverride, StoredPull};
use crate::support::forge::fixture::{ALL_KINDS, CANARY, connect, marker};
use crate::support::http::{Request, Response, Server};

pub(crate) struct FakeForge {
    pub(crate) kind: ForgeKind,
    pub(crate) server: Server,
    state: Arc<Mutex<ForgeState>>,
}

impl FakeForge {
    /// Starts an empty forge that serves only the REST API.
    pub(crate) fn new(kind: ForgeKind) -> Self {
        Self::with_git_handler(kind, |_| Response::Disconnect)
    }

    /// Starts an empty forge that passes fetches and pushes to `git_handler`.
    pub(crate) fn with_git_handler(
        kind: ForgeKind,
        git_handler: impl Fn(&Request) -> Response + Send + Sync + 'static,
    ) -> Self {
        let state = Arc::new(Mutex::new(ForgeState::default()));
        let server_state = Arc::clone(&state);
        let server = Server::start(move |request| {
            if request.path.contains(".git/") {
                git_handler(request)
            } else {
                respond(kind, &mut server_state.lock().unwrap(), request)
            }
        });

        Self {
            kind,
            server,
            state,
        }
    }

    /// Starts one forge of each kind.
    pub(crate) fn all() -> [Self; 3] {
        ALL_KINDS.map(Self::new)
    }

    /// Creates a client for this forge.
    pub(crate) fn client(&self) -> Forge {
        connect(self.kind, &self.server)
    }

    /// Opens or updates the pull request with a new client and default options, as one run of
    /// leeward does.
    pub(crate) fn open_or_update(
        &self,
        spec: &PullRequestSpec,
    ) -> anyhow::Result<PullRequestOutcome> {
        self.client()
            .open_or_update(spec, &marker(), ReopenPolicy::default())
    }

    /// Returns a copy of the stored data. Panics if any request was invalid.
    #[track_caller]
    pub(crate) fn state(&self) -> ForgeState {
        self.assert_requests_were_valid();
        self.state.lock().unwrap().clone()
    }

    /// Changes the stored data, to simulate another user.
    pub(crate) fn edit(&self, change: impl FnOnce(&mut ForgeState)) {
        change(&mut self.state.lock().unwrap());
    }

    /// Marks the latest pull request as merged. Does not touch any Git repository.
    pub(crate) fn merge_latest_pull(&self, commit: &str) {
        self.edit(|state| {
            let pull = state.pulls.last_mut().unwrap();
            pull.is_open = false;
            pull.merge_commit = Some(commit.to_owned());
        });
    }

    /// Panics unless there is exactly one pull request.
    #[track_caller]
    pub(crate) fn only_pull(&self) -> StoredPull {
        self.assert_one_pull();
        self.state().pulls.remove(0)
    }

    /// Sends `response` instead of executing the next request for `endpoint`, such as
    /// `GET /api/v3/user`.
    pub(crate) fn fail_next(&self, endpoint: &str, response: Response) {
        let entry = ResponseOverride {
            endpoint: endpoint.to_owned(),
            response,
            executes_request: false,
        };
        self.edit(|state| state.overrides.push(entry));
    }

    /// Executes the next request for `endpoint`, but sends `response` instead of the result.
    pub(crate) fn replace_next_response(&self, endpoint: &str, response: Response) {
        let entry = ResponseOverride {
            endpoint: endpoint.to_owned(),
            response,
            executes_request: true,
        };
        self.edit(|state| state.overrides.push(entry));
    }

    /// Returns the first recorded request with this method and path.
    #[track_caller]
    pub(crate) fn first_request(&self, line: &str) -> Request {
        let mut requests = self.server.requests().into_iter();
        requests.find(|request| request.line() == line).unwrap()
    }

    /// Returns the method and path of each recorded API write, and clears the recorded requests.
    pub(crate) fn take_writes(&self) -> Vec<String> {
        let mut writes = self.server.writes();
        writes.retain(|line| !line.contains(".git/"));
        self.server.clear_requests();
        writes
    }

    /// Asserts that there was no API write since the recorded requests were last cleared.
    #[track_caller]
    pub(crate) fn assert_no_writes(&self) {
        let writes = self.take_writes();
        assert!(writes.is_empty(), "{writes:?}");
    }

    #[track_caller]
    pub(crate) fn assert_one_pull(&self) {
        let pulls = self.state().pulls;
        assert_eq!(pulls.len(), 1, "{pulls:?}");
    }

    #[track_caller]
    pub(crate) fn assert_requests_were_valid(&self) {
        let invalid = self.state.lock().unwrap().invalid_requests.clone();
        assert!(invalid.is_empty(), "{invalid:#?}");
    }
}

fn respond(kind: ForgeKind, state: &mut ForgeState, request: &Request) -> Response {
    let Some(entry) = state.take_override(request) else {
        return execute(kind, state, request);
    };
    if entry.executes_request {
        execute(kind, state, request);
    }
    entry.response
}

fn execute(kind: ForgeKind, state: &mut ForgeState, request: &Request) -> Response {
    if !has_valid_headers(kind, request) {
        return state.reject_invalid(request, &format!("headers {:?}", request.headers));
    }
    if request.target.contains(CANARY) || request.text().contains(CANARY) {
        return state.reject_invalid(request, "the token is in the URL or the body");
    }
    if request.line() == endpoints::list_pulls(kind) {
        state.advance_delayed_labels();
    }

    match kind {
        ForgeKind::GitHub => github::respond(state, request),
        ForgeKind::GitLab => gitlab::respond(state, request),
        ForgeKind::Gitea => gitea::respond(state, request),
    }
}

/// Checks the headers that each forge requires. `CANARY` is the only valid token.
fn has_valid_headers(kind: ForgeKind, request: &Request) -> bool {
    let header = |name| request.header(name).unwrap_or_default();
    let has_forge_headers = match kind {
        ForgeKind::GitHub => {
            header("authorization") == format!("Bearer {CANARY}")
                && header("accept") == "application/vnd.github+json"
                && header("x-github-api-version") == "2022-11-28"
        }
        ForgeKind::GitLab => {
            header("private-token") == CANARY && header("accept") == "application/json"
        }
        ForgeKind::Gitea => {
            header("authorization") == format!("token {CANARY}")
                && header("accept") == "application/json"
        }
    };

    let has_content_type = request.body.is_empty() || header("content-type") == "application/json";

    has_forge_headers && has_content_type && header("user-agent").starts_with("leeward/")
}

/// Describes the first missing or unknown field of a request body.
fn find_field_error(body: &Value, required: &[&str], optional: &[&str]) -> Option<String> {
    let fields = body.as_object().unwrap();
    if let Some(missing) = required.iter().find(|name| !fields.contains_key(**name)) {
        return Some(format!("missing field `{missing}`"));
    }

    let unknown = fields
        .keys()
        .find(|name| !required.contains(&name.as_str()) && !optional.contains(&name.as_str()))?;
    Some(format!("unknown field `{unknown}`"))
}
