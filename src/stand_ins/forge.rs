//! A forge with the pull request API of GitHub Enterprise.

use anyhow::Context as _;
use http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use super::http::{Handler, Request, Response, json_response, response};

/// The owner and the name of the only repository.
pub(crate) const PROJECT: &str = "dba/gitops";
const TOKEN_USER: &str = "leeward-bot";

#[derive(Default)]
pub(crate) struct Forge {
    /// The oldest comes first, and has the number 1.
    pull_requests: Vec<PullRequest>,
}

#[derive(Clone, Deserialize)]
pub(crate) struct PullRequest {
    pub(crate) title: String,
    pub(crate) body: String,
    pub(crate) head: String,
    #[serde(skip)]
    pub(crate) number: usize,
    #[serde(skip)]
    pub(crate) merge_commit: Option<String>,
}

impl Handler for Forge {
    fn handle(&mut self, request: &Request) -> Option<Response> {
        Some(match self.route(request) {
            Some(body) => json_response(StatusCode::OK, &body),
            None => response(StatusCode::NOT_FOUND, r#"{"message": "Not Found"}"#),
        })
    }
}

impl Forge {
    pub(crate) fn open_pull_request(&mut self) -> anyhow::Result<&mut PullRequest> {
        self.pull_requests
            .iter_mut()
            .find(|pull| pull.merge_commit.is_none())
            .context("no pull request is open")
    }

    fn route(&mut self, request: &Request) -> Option<Value> {
        let path = request.uri().path().strip_prefix("/api/v3/")?;
        let segments: Vec<&str> = path.split('/').collect();

        match (request.method().as_str(), segments.as_slice()) {
            ("GET", ["user"]) => Some(json!({"login": TOKEN_USER})),
            ("GET", ["repos", _, _]) => Some(json!({"id": 1, "default_branch": "main"})),
            ("GET", [.., "pulls"]) => {
                let newest_first = self.pull_requests.iter().rev();
                Some(newest_first.map(PullRequest::to_json).collect())
            }
            ("POST", [.., "pulls"]) => {
                let mut created: PullRequest = serde_json::from_slice(request.body()).ok()?;
                created.number = self.pull_requests.len() + 1;
                let body = created.to_json();
                self.pull_requests.push(created);
                Some(body)
            }
            ("GET", [.., "labels", name]) => Some(json!({"name": name})),
            ("POST", [.., "labels"]) | ("GET", [.., "comments"]) => Some(json!([])),
            _ => None,
        }
    }
}

impl PullRequest {
    fn to_json(&self) -> Value {
        let is_merged = self.merge_commit.is_some();
        json!({
            "number": self.number,
            "html_url": format!("https://git.example.com/{PROJECT}/pull/{}", self.number),
            "title": self.title,
            "body": self.body,
            "user": {"login": TOKEN_USER},
            "head": {"ref": self.head, "repo": {"full_name": PROJECT}},
            "base": {"ref": "main"},
            "state": if is_merged { "closed" } else { "open" },
            "merged": is_merged,
            "merge_commit_sha": self.merge_commit,
        })
    }
}
