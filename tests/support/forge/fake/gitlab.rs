//! The part of GitLab's REST API (v4) that leeward uses, for the project `g/s/r`.

use serde_json::{Value, json};

use crate::support::forge::fake::find_field_error;
use crate::support::forge::fake::responses::{
    error_response, json_response, page_with_links, user_json,
};
use crate::support::forge::fake::state::{Comment, ForgeState, StoredPull};
use crate::support::http::{Request, Response};

const PROJECT_ID: u64 = 3;
const FORK_ID: u64 = 4;

pub(super) fn respond(state: &mut ForgeState, request: &Request) -> Response {
    let Some(path) = request.path.strip_prefix("/api/v4/") else {
        return state.reject_invalid(request, "path");
    };

    let segments: Vec<&str> = path.split('/').collect();
    match (request.method.as_str(), segments.as_slice()) {
        ("GET", ["user"]) if state.forbids_user_lookup => {
            json_response(403, &json!({"error": "insufficient_scope"}))
        }
        ("GET", ["user"]) => json_response(200, &user_json("bot")),
        ("GET", ["users"]) => {
            // Every user except `nobody` exists. The id is derived from the length of the name.
            let name = request.parameter("username").unwrap();
            let id = 1000 + u64::try_from(name.len()).unwrap();
            json_response(
                200,
                &if name == "nobody" {
                    json!([])
                } else {
                    json!([{"id": id, "username": name}])
                },
            )
        }
        ("GET", ["personal_access_tokens", "self"]) => {
            json_response(200, &json!({"scopes": ["api"]}))
        }
        ("GET", ["projects", "g%2Fs%2Fr"]) => {
            let permissions = json!({"project_access": null, "group_access": {"access_level": 30}});
            json_response(200, &json!({"id": PROJECT_ID, "permissions": permissions}))
        }
        ("GET", ["projects", "g%2Fs%2Fr", "merge_requests"]) => list_pulls(state, request),
        ("POST", ["projects", "g%2Fs%2Fr", "merge_requests"]) => create_pull(state, request),
        (
            "GET",
            [
                "projects",
                "g%2Fs%2Fr",
                "merge_requests",
                number,
                "reviewers",
            ],
        ) => {
            let to_json = |name: &String| json!({"user": user_json(name), "state": "unreviewed"});
            let reviewers = state.pull_mut(number).reviewers.iter().map(to_json);
            page_with_links(request, &reviewers.collect::<Vec<_>>())
        }
        (
            "GET",
            [
                "projects",
                "g%2Fs%2Fr",
                "merge_requests",
                number,
                "approvals",
            ],
        ) => json_response(
            200,
            &json!({"approved_by": state.pull_mut(number).approvals_json()}),
        ),
        ("GET", ["projects", "g%2Fs%2Fr", "merge_requests", number]) => json_response(
            200,
            &json!({"merge_when_pipeline_succeeds": state.pull_mut(number).has_auto_merge}),
        ),
        (
            "POST",
            [
                ..,
                "merge_requests",
                number,
                "cancel_merge_when_pipeline_succeeds",
            ],
        ) => {
            state.pull_mut(number).has_auto_merge = false;
            json_response(201, &json!({"status": "success"}))
        }
        ("PUT", ["projects", "g%2Fs%2Fr", "merge_requests", number]) => {
            update_pull(state, request, number)
        }
        (
            _,
            [
                "projects",
                "g%2Fs%2Fr",
                "merge_requests",
                number,
                "notes",
                rest @ ..,
            ],
        ) => handle_comments(state, request, number, rest),
        _ => state.reject_invalid(request, "no such endpoint"),
    }
}

fn list_pulls(state: &mut ForgeState, request: &Request) -> Response {
    let expected = [
        ("state", "all"),
        ("order_by", "created_at"),
        ("sort", "desc"),
        ("per_page", "100"),
    ];

    if expected
        .iter()
        .any(|(name, value)| request.parameter(name) != Some(value))
    {
        return state.reject_invalid(request, "query");
    }

    let head = request
        .parameter("source_branch")
        .unwrap()
        .replace("%2F", "/");
    let newest_first: Vec<Value> = state
        .pulls
        .iter()
        .rev()
        .filter(|pull| pull.head == head)
        .map(pull_json)
        .collect();

    page_with_links(request, &newest_first)
}

fn create_pull(state: &mut ForgeState, request: &Request) -> Response {
    let body = request.json();
    let required = [
        "title",
        "source_branch",
        "target_branch",
        "description",
        "labels",
    ];

    if let Some(problem) = find_field_error(&body, &required, &["reviewer_ids"]) {
        return state.reject_invalid(request, &problem);
    }

    let text = |name: &str| body[name].as_str().unwrap().to_owned();
    let head = text("source_branch");
    let Some(created) = state.create_pull(
        &text("title"),
        &text("description"),
        &head,
        &text("target_branch"),
    ) else {
        let existing = state
            .pulls
            .iter()
            .find(|pull| pull.is_open && pull.head == head)
            .unwrap()
            .number;
        let message = format!(
            "Another open merge request already exists for this source branch: !{existing}"
        );
        return json_response(409, &json!({"message": [message]}));
    };

    let pull = state.pull_mut(&created.number.to_string());
    pull.labels = text("labels")
        .split(',')
        .filter(|label| !label.is_empty())
        .map(str::to_owned)
        .collect();

    json_response(201, &pull_json(pull))
}

fn update_pull(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(
        &body,
        &[],
        &[
            "title",
            "description",
            "state_event",
            "add_labels",
            "reviewer_ids",
        ],
    ) {
        return state.reject_invalid(request, &problem);
    }

    let pull = state.pull_mut(number);
    let text = |name: &str| body[name].as_str().map(str::to_owned);
    pull.title = text("title").unwrap_or(pull.title.clone());
    pull.body = text("description").unwrap_or(pull.body.clone());
    pull.is_open = text("state_event").map_or(pull.is_open, |event| event == "reopen");
    if let Some(labels) = text("add_labels") {
        pull.labels.extend(labels.split(',').map(str::to_owned));
    }
    if let Some(ids) = body["reviewer_ids"].as_array() {
        pull.reviewers = ids.iter().map(ToString::to_string).collect();
    }

    json_response(200, &pull_json(pull))
}

/// Handles comments, which GitLab calls notes.
fn handle_comments(
    state: &mut ForgeState,
    request: &Request,
    number: &str,
    rest: &[&str],
) -> Response {
    let text = || request.json()["body"].as_str().unwrap().to_owned();
    match (request.method.as_str(), rest) {
        ("GET", []) => page_with_links(
            request,
            &state
                .comments_on(number)
                .map(comment_json)
                .collect::<Vec<_>>(),
        ),
        ("POST", []) => json_response(
            201,
            &comment_json(&state.add_comment(number, "bot", &text())),
        ),
        ("PUT" | "DELETE", [id]) => {
            let Some(index) = state
                .comments
                .iter()
                .position(|comment| comment.id.to_string() == *id)
            else {
                return error_response(404, "404 Not found");
            };

            if request.method == "DELETE" {
                state.comments.remove(index);
                return Response::new(204, "");
            }

            state.comments[index].body = text();
            json_response(200, &comment_json(&state.comments[index]))
        }
        _ => state.reject_invalid(request, "no such endpoint"),
    }
}

fn pull_json(pull: &StoredPull) -> Value {
    let merge_state = if pull.merge_commit.is_some() {
        "merged"
    } else if pull.is_open {
        "opened"
    } else {
        "closed"
    };
    let reviewers: Vec<Value> = pull.reviewers.iter().map(|name| user_json(name)).collect();

    // The global `id` differs from `iid`, the number that the client must use. A merge is reported
    // as a fast-forward, for which only `sha` names the commit.
    json!({
        "id": 9000 + pull.number,
        "iid": pull.number,
        "web_url": format!("https://forge/{}", pull.number),
        "title": pull.title,
        "description": pull.body,
        "state": merge_state,
        "draft": pull.title.starts_with("Draft: "),
        "merge_commit_sha": Value::Null,
        "squash_commit_sha": Value::Null,
        "sha": pull.merge_commit.clone().unwrap_or("head-commit".into()),
        "source_branch": pull.head,
        "target_branch": pull.base,
        "labels": pull.labels,
        "reviewers": reviewers,
        "source_project_id": if pull.is_fork { FORK_ID } else { PROJECT_ID },
        "target_project_id": PROJECT_ID,
        "author": user_json(&pull.author),
    })
}

fn comment_json(comment: &Comment) -> Value {
    json!({
        "id": comment.id,
        "body": comment.body,
        "author": user_json(&comment.author),
        "system": comment.author == "system",
    })
}
