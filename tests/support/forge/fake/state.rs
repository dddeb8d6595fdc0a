//! The pull requests, comments and labels that a fake forge stores. The token belongs to the user
//! `bot`.

use serde_json::{Value, json};

use crate::support::forge::fake::responses::{error_response, user_json};
use crate::support::http::{Request, Response};

/// A pull request, or a merge request on GitLab.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(crate) struct StoredPull {
    pub(crate) number: u64,
    pub(crate) author: String,
    pub(crate) title: String,
    pub(crate) body: String,
    /// The source branch.
    pub(crate) head: String,
    /// The target branch.
    pub(crate) base: String,
    pub(crate) labels: Vec<String>,
    pub(crate) reviewers: Vec<String>,
    /// The users who have approved.
    pub(crate) approvers: Vec<String>,
    pub(crate) merge_commit: Option<String>,
    /// The fake has no clock, so only a test sets this.
    pub(crate) created_at: Option<String>,
    pub(crate) is_open: bool,
    pub(crate) is_draft: bool,
    /// Whether it merges by itself once its checks pass.
    pub(crate) has_auto_merge: bool,
    /// Whether the source branch is in a fork.
    pub(crate) is_fork: bool,
}

impl StoredPull {
    /// Creates an open pull request against `main`.
    pub(crate) fn new(number: u64, author: &str, head: &str, body: &str) -> Self {
        Self {
            number,
            author: author.to_owned(),
            title: "Some change".to_owned(),
            body: body.to_owned(),
            head: head.to_owned(),
            base: "main".to_owned(),
            is_open: true,
            ..Self::default()
        }
    }

    /// Returns the approvals, and a comment of the author that GitHub and Gitea list as a review.
    pub(super) fn reviews_json(&self) -> Vec<Value> {
        let mut reviews = self.approvals_json();
        reviews.push(json!({"user": user_json(&self.author), "state": "COMMENTED"}));
        reviews
    }

    pub(super) fn approvals_json(&self) -> Vec<Value> {
        let to_json = |name: &String| json!({"user": user_json(name), "state": "APPROVED"});
        self.approvers.iter().map(to_json).collect()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Comment {
    pub(crate) id: u64,
    pub(crate) pull_number: u64,
    pub(crate) author: String,
    pub(crate) body: String,
}

/// Simulates a concurrent run that labels all pull requests a little later.
#[derive(Debug, Clone)]
pub(crate) struct DelayedLabels {
    /// How many more times the pull requests are listed without the labels.
    pub(crate) after_listings: usize,
    pub(crate) names: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct ForgeState {
    pub(crate) pulls: Vec<StoredPull>,
    pub(crate) comments: Vec<Comment>,
    /// The id and name of each label in the project.
    pub(crate) labels: Vec<(u64, String)>,
    /// A pull request that becomes visible when the next one is created.
    pub(crate) hidden_pull: Option<StoredPull>,
    pub(crate) delayed_labels: Option<DelayedLabels>,
    /// Whether `GET /user` returns 403.
    pub(crate) forbids_user_lookup: bool,
    /// A description of each request that did not match the API.
    pub(super) invalid_requests: Vec<String>,
    pub(super) overrides: Vec<ResponseOverride>,
    ids_used: u64,
}

/// Replaces the response to the next request for an endpoint.
#[derive(Debug, Clone)]
pub(super) struct ResponseOverride {
    pub(super) endpoint: String,
    pub(super) response: Response,
    /// Whether the request still takes effect.
    pub(super) executes_request: bool,
}

impl ForgeState {
    /// Allocates an id for a pull request, comment or label. Ids start at 101, so tests can use the
    /// lower ones.
    pub(super) fn next_id(&mut self) -> u64 {
        self.ids_used += 1;
        100 + self.ids_used
    }

    /// Finds a pull request by its number, given as in a URL.
    pub(crate) fn pull_mut(&mut self, number: &str) -> &mut StoredPull {
        let number: u64 = number.parse().unwrap();
        self.pulls
            .iter_mut()
            .find(|pull| pull.number == number)
            .unwrap()
    }

    /// Returns `None` if a pull request between these branches is already open.
    pub(super) fn create_pull(
        &mut self,
        title: &str,
        body: &str,
        head: &str,
        base: &str,
    ) -> Option<StoredPull> {
        if self
            .pulls
            .iter()
            .any(|pull| pull.is_open && !pull.is_fork && pull.head == head && pull.base == base)
        {
            return None;
        }

        let number = self.next_id();
        let pull = StoredPull {
            title: title.to_owned(),
            base: base.to_owned(),
            ..StoredPull::new(number, "bot", head, body)
        };
        self.pulls.extend(self.hidden_pull.take());
        self.pulls.push(pull.clone());
        Some(pull)
    }

    pub(crate) fn add_comment(&mut self, pull_number: &str, author: &str, body: &str) -> Comment {
        let comment = Comment {
            id: self.next_id(),
            pull_number: pull_number.parse().unwrap(),
            author: author.to_owned(),
            body: body.to_owned(),
        };
        self.comments.push(comment.clone());
        comment
    }

    pub(super) fn comments_on(&self, pull_number: &str) -> impl Iterator<Item = &Comment> {
        let pull_number: u64 = pull_number.parse().unwrap();
        self.comments
            .iter()
            .filter(move |comment| comment.pull_number == pull_number)
    }

    /// Counts one listing of the pull requests, and applies the delayed labels if they are due.
    pub(super) fn advance_delayed_labels(&mut self) {
        let Some(delayed) = &mut self.delayed_labels else {
            return;
        };
        if delayed.after_listings > 0 {
            delayed.after_listings -= 1;
            return;
        }

        for pull in &mut self.pulls {
            pull.labels.clone_from(&delayed.names);
        }
        self.delayed_labels = None;
    }

    pub(super) fn take_override(&mut self, request: &Request) -> Option<ResponseOverride> {
        let index = self
            .overrides
            .iter()
            .position(|entry| entry.endpoint == request.line())?;
        Some(self.overrides.remove(index))
    }

    /// Records a request that does not match the API, and returns status 400.
    pub(super) fn reject_invalid(&mut self, request: &Request, problem: &str) -> Response {
        self.invalid_requests.push(format!(
            "{} {} {}: {problem}",
            request.method,
            request.target,
            request.text()
        ));
        error_response(400, problem)
    }
}
