//! The API of GitLab, which calls pull requests "merge requests" and comments "notes".
//!
//! GitLab creates labels on first use. It also runs lines such as `/merge` as quick actions, so
//! those are escaped.

use std::collections::BTreeSet;

use backon::BlockingRetryable as _;
use leeward_core::model::percent;
use reqwest::Method;
use serde_json::{Value, json};

use super::api::{
    Api, ClosedSearch, ProjectClient, json_object, number_field, parse_author, string_field,
    string_fields, strip_draft_prefix,
};
use super::error::{ApiError, ApiErrorKind};
use super::kind::ForgeKind;
use super::retry::UNKNOWN_BRANCH_BACKOFF;
use super::types::{PullRequest, PullRequestSpec, PullRequestState};

pub(super) struct GitLab;

impl Api for GitLab {
    fn project_path(&self, name: &str) -> String {
        format!("projects/{}", percent::encode_segment(name))
    }

    fn sanitize(&self, text: &str) -> String {
        escape_quick_actions(text)
    }

    fn list_pulls(
        &self,
        client: &ProjectClient,
        head: &str,
        _closed: Option<ClosedSearch<'_>>,
    ) -> Result<Vec<PullRequest>, ApiError> {
        let query = [
            ("source_branch", head),
            ("state", "all"),
            ("order_by", "created_at"),
            ("sort", "desc"),
        ];
        let items = client.list("merge_requests", &query)?;
        // A fork can have a branch with the same name.
        let is_from_branch = |item: &&Value| {
            item["source_branch"] == head && item["source_project_id"] == item["target_project_id"]
        };

        items
            .iter()
            .filter(is_from_branch)
            .map(parse_merge_request)
            .collect()
    }

    fn create(
        &self,
        client: &ProjectClient,
        spec: &PullRequestSpec,
    ) -> Result<PullRequest, ApiError> {
        let body = json!({
            "source_branch": spec.head, "target_branch": spec.base, "title": spec.title,
            "description": spec.body, "labels": spec.labels.join(","),
        });

        let create = || client.create("merge_requests", &body);
        let created = create
            .retry(UNKNOWN_BRANCH_BACKOFF)
            .when(|error| error.kind == ApiErrorKind::UnknownBranch)
            .sleep(|delay| {
                let _timer = tracing::info_span!("wait until GitLab knows the branch");
                std::thread::sleep(delay);
            })
            .call()?;
        parse_merge_request(&created)
    }

    fn add_labels(
        &self,
        client: &ProjectClient,
        number: u64,
        labels: &[String],
    ) -> Result<(), ApiError> {
        update_merge_request(client, number, &json!({"add_labels": labels.join(",")}))
    }

    fn edit(
        &self,
        client: &ProjectClient,
        number: u64,
        title: Option<String>,
        body: Option<&str>,
    ) -> Result<(), ApiError> {
        update_merge_request(
            client,
            number,
            &json_object([("title", title.as_deref()), ("description", body)]),
        )
    }

    fn close(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        update_merge_request(client, number, &json!({"state_event": "close"}))
    }

    fn reopen(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        update_merge_request(client, number, &json!({"state_event": "reopen"}))
    }

    fn request_reviewers(
        &self,
        client: &ProjectClient,
        pull: &PullRequest,
        reviewers: &[String],
    ) -> Result<(), ApiError> {
        let user_id = |name: &String| {
            let users = client.get(&format!(
                "/users?username={}",
                percent::encode_segment(name)
            ))?;
            let unknown = || {
                ApiError::new(
                    ApiErrorKind::Rejected,
                    format!("there is no user `{name}` to ask for a review"),
                )
            };

            number_field(users.get(0).ok_or_else(unknown)?, "id")
        };

        // `reviewer_ids` replaces the list, so it has to include the current reviewers.
        let ids: Vec<u64> = pull
            .reviewers
            .iter()
            .chain(reviewers)
            .map(user_id)
            .collect::<Result<_, ApiError>>()?;

        update_merge_request(client, pull.number, &json!({"reviewer_ids": ids}))
    }

    /// The REST API cannot request a review again, so this posts the quick action
    /// `/request_review`. It names the approvers too, because a user can approve without being a
    /// reviewer.
    fn request_reviews_again(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        let reviewers = client.list(&format!("merge_requests/{number}/reviewers"), &[])?;
        let approvals = client.get(&format!("merge_requests/{number}/approvals"))?;
        let approvers = approvals["approved_by"].as_array().into_iter().flatten();
        let mentions: BTreeSet<String> = approvers
            .chain(&reviewers)
            .map(|entry| format!("@{}", parse_author(&entry["user"]).name))
            .collect();
        if mentions.is_empty() {
            return Ok(());
        }

        let action = format!("/request_review {}", Vec::from_iter(mentions).join(" "));
        client
            .create(&self.comments_path(number), &json!({"body": action}))
            .map(drop)
    }

    fn cancel_auto_merge(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        let path = format!("merge_requests/{number}");
        if client.get(&path)?["merge_when_pipeline_succeeds"] != true {
            return Ok(());
        }

        let cancel = format!("{path}/cancel_merge_when_pipeline_succeeds");
        // A refusal can have the status 201 too.
        if client.create(&cancel, &Value::Null)?["status"] == "error" {
            let message = "GitLab has refused to cancel auto-merge";
            return Err(ApiError::new(ApiErrorKind::Rejected, message));
        }
        Ok(())
    }

    fn is_reviewed(&self, client: &ProjectClient, number: u64) -> Result<bool, ApiError> {
        let approvals = client.get(&format!("merge_requests/{number}/approvals"))?;
        let approvers = approvals["approved_by"].as_array();
        if approvers.is_none_or(|approvers| !approvers.is_empty()) {
            return Ok(true);
        }

        let reviewers = client.list(&format!("merge_requests/{number}/reviewers"), &[])?;
        Ok(reviewers
            .iter()
            .any(|reviewer| reviewer["state"] == "requested_changes"))
    }

    fn comments_path(&self, pull: u64) -> String {
        format!("merge_requests/{pull}/notes")
    }

    fn comment_endpoint(&self, pull: u64, comment: u64) -> (Method, String) {
        (
            Method::PUT,
            format!("merge_requests/{pull}/notes/{comment}"),
        )
    }
}

fn update_merge_request(client: &ProjectClient, number: u64, body: &Value) -> Result<(), ApiError> {
    client.send(Method::PUT, &format!("merge_requests/{number}"), body)
}

/// Escapes the slash of each line that looks like a quick action, except in fenced code blocks.
fn escape_quick_actions(text: &str) -> String {
    let is_quick_action = |line: &str| {
        let word = line.trim_start().strip_prefix('/').unwrap_or_default();
        word.starts_with(|c: char| c.is_ascii_alphabetic())
    };
    let mut open_fence: Option<&str> = None;
    let mut lines = Vec::new();

    for line in text.split('\n') {
        open_fence = match open_fence {
            None => opening_fence(line),
            Some(fence) if closes_fence(line, fence) => None,
            Some(fence) => Some(fence),
        };

        let needs_escape = open_fence.is_none() && is_quick_action(line);
        lines.push(if needs_escape {
            line.replacen('/', "\\/", 1)
        } else {
            line.to_owned()
        });
    }

    lines.join("\n")
}

/// Returns the backticks or tildes with which `line` starts a fenced code block.
fn opening_fence(line: &str) -> Option<&str> {
    let line = line.trim_start();
    let marker = line.chars().next().filter(|c| matches!(c, '`' | '~'))?;
    let info = line.trim_start_matches(marker);
    let fence = &line[..line.len() - info.len()];

    // A further backtick makes the line inline code.
    let is_inline_code = marker == '`' && info.contains('`');
    (fence.len() >= 3 && !is_inline_code).then_some(fence)
}

/// Returns whether `line` ends a code block: it consists of a fence that is at least as long.
fn closes_fence(line: &str, fence: &str) -> bool {
    let line = line.trim();
    line.starts_with(fence) && opening_fence(line) == Some(line)
}

fn parse_merge_request(item: &Value) -> Result<PullRequest, ApiError> {
    // A fast-forward merge has no merge commit. The result is then the squashed or the head commit.
    let commit = ["merge_commit_sha", "squash_commit_sha", "sha"]
        .into_iter()
        .find_map(|field| item[field].as_str());
    let (title, has_draft_prefix) = strip_draft_prefix(
        &string_field(item, "title"),
        ForgeKind::GitLab.profile().draft_prefixes,
    );
    let state = match string_field(item, "state").as_str() {
        "merged" => PullRequestState::Merged {
            commit: commit.map(str::to_owned),
        },
        // A merge request is `locked` while it is being merged.
        "opened" | "locked" if item["draft"].as_bool().unwrap_or(has_draft_prefix) => {
            PullRequestState::Draft
        }
        "opened" | "locked" => PullRequestState::Open,
        _ => PullRequestState::Closed,
    };

    Ok(PullRequest {
        number: number_field(item, "iid")?,
        url: string_field(item, "web_url"),
        title,
        body: string_field(item, "description"),
        state,
        head: string_field(item, "source_branch"),
        base: string_field(item, "target_branch"),
        labels: item["labels"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .map(str::to_owned)
            .collect(),
        reviewers: string_fields(&item["reviewers"], "username"),
        author: parse_author(&item["author"]),
        created_at: string_field(item, "created_at").parse().ok(),
        // `Forge::list_pulls` sets this, because it knows the user of the token.
        is_ours: false,
    })
}

#[cfg(test)]
mod tests;
