//! The REST operations that leeward needs from a forge, and helpers for parsing the responses.
//!
//! The default methods implement GitHub's API, which Gitea mostly copies. Each forge overrides
//! those that differ. The decisions about what to create or update are made by the callers.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::{Map, Value, json};

use super::error::{ApiError, ApiErrorKind};
use super::http::HttpClient;
use super::retry::Idempotence;
use super::types::{Author, Comment, PullRequest, PullRequestSpec, PullRequestState};

/// Sends requests for one project. Paths are relative to the project, or to the API root if they
/// start with `/`.
pub(super) struct ProjectClient {
    pub(super) http: HttpClient,
    /// `OWNER/NAME`. On GitLab, it includes all subgroups.
    pub(super) name: String,
    /// The percent-encoded path of the project, relative to the API root.
    pub(super) api_path: String,
}

impl ProjectClient {
    pub(super) fn get(&self, path: &str) -> Result<Value, ApiError> {
        self.http.send(
            Method::GET,
            &self.resolve_path(path),
            &Value::Null,
            Idempotence::Idempotent,
        )
    }

    pub(super) fn list(&self, path: &str, query: &[(&str, &str)]) -> Result<Vec<Value>, ApiError> {
        self.list_until(path, query, |_| false)
    }

    /// Like [`Self::list`], but reads no further page once `is_last` holds for an item.
    pub(super) fn list_until(
        &self,
        path: &str,
        query: &[(&str, &str)],
        is_last: impl Fn(&Value) -> bool,
    ) -> Result<Vec<Value>, ApiError> {
        self.http
            .list_until(&self.resolve_path(path), query, is_last)
    }

    /// Sends a `POST` that is not idempotent, so it is not retried if it may have arrived.
    pub(super) fn create(&self, path: &str, body: &Value) -> Result<Value, ApiError> {
        self.http.send(
            Method::POST,
            &self.resolve_path(path),
            body,
            Idempotence::NotIdempotent,
        )
    }

    /// Sends an idempotent request.
    pub(super) fn send(&self, method: Method, path: &str, body: &Value) -> Result<(), ApiError> {
        self.http
            .send(
                method,
                &self.resolve_path(path),
                body,
                Idempotence::Idempotent,
            )
            .map(drop)
    }

    pub(super) fn owner(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }

    fn resolve_path(&self, path: &str) -> String {
        path.strip_prefix('/')
            .map_or_else(|| format!("{}/{path}", self.api_path), str::to_owned)
    }
}

/// The closed or merged pull request that a caller is looking for.
#[derive(Clone, Copy)]
pub(super) struct ClosedSearch<'a> {
    /// The target branch.
    pub(super) base: &'a str,
    pub(super) is_match: &'a dyn Fn(&PullRequest) -> bool,
}

pub(super) trait Api: Sync {
    /// Returns the path of a project, relative to the API root.
    fn project_path(&self, name: &str) -> String {
        format!("repos/{name}")
    }

    /// Escapes anything in `text` that the forge would run as a command.
    fn sanitize(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Lists the pull requests from branch `head`, newest first, without those from forks.
    ///
    /// All open ones are returned. A forge may leave out closed and merged ones, except for the
    /// newest that matches `closed`.
    fn list_pulls(
        &self,
        client: &ProjectClient,
        head: &str,
        closed: Option<ClosedSearch<'_>>,
    ) -> Result<Vec<PullRequest>, ApiError>;

    /// Opens a pull request. Fails with a conflict if the branch already has one.
    fn create(
        &self,
        client: &ProjectClient,
        spec: &PullRequestSpec,
    ) -> Result<PullRequest, ApiError>;

    /// Adds labels, and creates those that the project does not have.
    fn add_labels(
        &self,
        client: &ProjectClient,
        number: u64,
        labels: &[String],
    ) -> Result<(), ApiError>;

    /// Updates the title and the body. `None` leaves a field unchanged.
    fn edit(
        &self,
        client: &ProjectClient,
        number: u64,
        title: Option<String>,
        body: Option<&str>,
    ) -> Result<(), ApiError> {
        client.send(
            Method::PATCH,
            &format!("pulls/{number}"),
            &json_object([("title", title.as_deref()), ("body", body)]),
        )
    }

    fn close(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        client.send(
            Method::PATCH,
            &format!("pulls/{number}"),
            &json!({"state": "closed"}),
        )
    }

    fn reopen(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        client.send(
            Method::PATCH,
            &format!("pulls/{number}"),
            &json!({"state": "open"}),
        )
    }

    /// Requests reviews from users and teams (`ORG/TEAM`), in addition to the current reviewers.
    fn request_reviewers(
        &self,
        client: &ProjectClient,
        pull: &PullRequest,
        reviewers: &[String],
    ) -> Result<(), ApiError> {
        let (teams, users): (Vec<_>, Vec<_>) = reviewers
            .iter()
            .partition(|reviewer| reviewer.contains('/'));
        let teams: Vec<&str> = teams
            .iter()
            .filter_map(|team| team.split_once('/'))
            .map(|(_org, name)| name)
            .collect();
        let body = json!({"reviewers": users, "team_reviewers": teams});

        client.send(
            Method::POST,
            &format!("pulls/{}/requested_reviewers", pull.number),
            &body,
        )
    }

    /// Cancels the merge that waits for checks or approvals. Succeeds if there is none.
    fn cancel_auto_merge(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError>;

    /// Returns whether anybody has approved the pull request or asked for changes.
    fn is_reviewed(&self, client: &ProjectClient, number: u64) -> Result<bool, ApiError> {
        let reviews = client.list(&format!("pulls/{number}/reviews"), &[])?;
        Ok(reviews.iter().any(has_verdict))
    }

    /// Requests another review from each user who has approved or asked for changes. Requests that
    /// are still unanswered stay as they are.
    fn request_reviews_again(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        let reviews = client.list(&format!("pulls/{number}/reviews"), &[])?;
        let users: BTreeSet<String> = reviews
            .iter()
            .filter(|review| has_verdict(review))
            .map(|review| parse_author(&review["user"]))
            .filter(|user| !user.is_bot && !user.name.is_empty())
            .map(|user| user.name)
            .collect();
        if users.is_empty() {
            return Ok(());
        }

        client.send(
            Method::POST,
            &format!("pulls/{number}/requested_reviewers"),
            &json!({"reviewers": users, "team_reviewers": []}),
        )
    }

    /// Returns the path for listing and creating the comments of a pull request.
    fn comments_path(&self, pull: u64) -> String {
        format!("issues/{pull}/comments")
    }

    /// Returns the HTTP method that edits a comment, and the path of the comment.
    fn comment_endpoint(&self, _pull: u64, comment: u64) -> (Method, String) {
        (Method::PATCH, format!("issues/comments/{comment}"))
    }
}

/// The states of a review that judges the change, on GitHub and on Gitea. A mere comment can be from
/// the author of the pull request, who cannot be asked for a review.
const REVIEW_VERDICTS: [&str; 4] = [
    "APPROVED",
    "DISMISSED",
    "CHANGES_REQUESTED",
    "REQUEST_CHANGES",
];

fn has_verdict(review: &Value) -> bool {
    REVIEW_VERDICTS.contains(&string_field(review, "state").as_str())
}

pub(super) const LABEL_COLOR: &str = "0e8a8a";
pub(super) const LABEL_DESCRIPTION: &str = "set by leeward";

/// Returns an object of the fields that have a value.
pub(super) fn json_object<const N: usize>(fields: [(&str, Option<&str>); N]) -> Value {
    let fields = fields
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), json!(value?))));
    Value::Object(fields.collect::<Map<_, _>>())
}

pub(super) fn string_field(value: &Value, field: &str) -> String {
    value[field].as_str().unwrap_or_default().to_owned()
}

pub(super) fn number_field(value: &Value, field: &str) -> Result<u64, ApiError> {
    let missing = || {
        ApiError::new(
            ApiErrorKind::InvalidResponse,
            format!("the forge's answer has no `{field}`"),
        )
    };
    value[field].as_u64().ok_or_else(missing)
}

/// Returns the non-empty values of `field` in a list of objects.
pub(super) fn string_fields(list: &Value, field: &str) -> Vec<String> {
    list.as_array()
        .into_iter()
        .flatten()
        .map(|item| string_field(item, field))
        .filter(|text| !text.is_empty())
        .collect()
}

/// Returns the title without a draft prefix such as `WIP: `, and whether it had one.
pub(super) fn strip_draft_prefix(title: &str, prefixes: &[&str]) -> (String, bool) {
    let rest = prefixes
        .iter()
        .find_map(|prefix| title.strip_prefix(prefix));
    (rest.unwrap_or(title).to_owned(), rest.is_some())
}

/// Parses a pull request in the format of GitHub and Gitea.
pub(super) fn parse_pull(item: &Value, draft_prefixes: &[&str]) -> Result<PullRequest, ApiError> {
    let (title, has_draft_prefix) =
        strip_draft_prefix(&string_field(item, "title"), draft_prefixes);
    let is_merged = item["merged"] == true || item["merged_at"].is_string();
    let state = match string_field(item, "state").as_str() {
        _ if is_merged => PullRequestState::Merged {
            commit: item["merge_commit_sha"].as_str().map(str::to_owned),
        },
        "open" if item["draft"].as_bool().unwrap_or(has_draft_prefix) => PullRequestState::Draft,
        "open" => PullRequestState::Open,
        _ => PullRequestState::Closed,
    };

    let org = string_field(&item["base"]["repo"]["owner"], "login");
    // GitHub uses the first field, and Gitea the second.
    let teams = [
        string_fields(&item["requested_teams"], "slug"),
        string_fields(&item["requested_reviewers_teams"], "name"),
    ]
    .concat();
    let teams = teams.into_iter().map(|name| format!("{org}/{name}"));

    Ok(PullRequest {
        number: number_field(item, "number")?,
        url: string_field(item, "html_url"),
        title,
        body: string_field(item, "body"),
        state,
        head: string_field(&item["head"], "ref"),
        base: string_field(&item["base"], "ref"),
        labels: string_fields(&item["labels"], "name"),
        reviewers: string_fields(&item["requested_reviewers"], "login")
            .into_iter()
            .chain(teams)
            .collect(),
        author: parse_author(&item["user"]),
        created_at: string_field(item, "created_at").parse().ok(),
        // `Forge::list_pulls` sets this, because it knows the user of the token.
        is_ours: false,
    })
}

/// Parses a comment. Returns `None` for a system note, which the forge generates itself.
pub(super) fn parse_comment(item: &Value) -> Result<Option<Comment>, ApiError> {
    // GitLab calls the field `author`.
    let user = item.get("user").unwrap_or(&item["author"]);
    let comment = Comment {
        id: number_field(item, "id")?,
        body: string_field(item, "body"),
        author: parse_author(user),
    };
    let is_system_note = item["system"] == true;
    Ok(if is_system_note { None } else { Some(comment) })
}

/// Parses a user. GitHub and Gitea have `login`, and GitLab has `username`.
pub(super) fn parse_author(user: &Value) -> Author {
    let name = user["login"]
        .as_str()
        .or(user["username"].as_str())
        .unwrap_or_default();
    Author {
        name: name.to_owned(),
        is_bot: user["type"] == "Bot" || user["bot"] == true,
    }
}
