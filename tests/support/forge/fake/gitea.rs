//! The part of Gitea's REST API (version 1.26) that leeward uses, for the repository `o/r`.

use serde_json::{Value, json};

use crate::support::forge::fake::find_field_error;
use crate::support::forge::fake::responses::{
    error_response, json_response, page_with_links, page_with_total, user_json,
};
use crate::support::forge::fake::state::{Comment, ForgeState, StoredPull};
use crate::support::http::{Request, Response};

const REPO_ID: u64 = 3;
const FORK_ID: u64 = 4;

pub(super) fn respond(state: &mut ForgeState, request: &Request) -> Response {
    let Some(path) = request.path.strip_prefix("/api/v1/") else {
        return state.reject_invalid(request, "path");
    };

    let segments: Vec<&str> = path.split('/').collect();
    match (request.method.as_str(), segments.as_slice()) {
        ("GET", ["user"]) if state.forbids_user_lookup => json_response(
            403,
            &json!({
                "message": "token does not have at least one of required scope(s), required=[read:user]",
            }),
        ),
        ("GET", ["user"]) => json_response(200, &user_json("bot")),
        ("GET", ["orgs", "o", "labels"]) => {
            // The owner `o` is not an organization, so it has no labels of its own.
            error_response(404, "user redirect does not exist [name: o]")
        }
        ("GET", ["repos", "o", "r"]) => {
            json_response(200, &json!({"id": REPO_ID, "permissions": {"push": true}}))
        }
        ("GET", ["repos", "o", "r", "pulls"]) => list_pulls(state, request),
        ("GET", ["repos", "o", "r", "pulls", "main", head]) => {
            // Gitea returns an arbitrary match. The fake picks the oldest.
            let found = state
                .pulls
                .iter()
                .find(|pull| !pull.is_fork && pull.head.replace('/', "%2F") == *head);
            found.map_or_else(
                || error_response(404, "not found"),
                |pull| json_response(200, &pull_json(pull)),
            )
        }
        ("POST", ["repos", "o", "r", "pulls"]) => create_pull(state, request),
        ("DELETE", ["repos", "o", "r", "pulls", number, "merge"]) => {
            if std::mem::take(&mut state.pull_mut(number).has_auto_merge) {
                Response::new(204, "")
            } else {
                error_response(404, "not found")
            }
        }
        ("PATCH", ["repos", "o", "r", "pulls", number]) => update_pull(state, request, number),
        ("GET", ["repos", "o", "r", "pulls", number, "reviews"]) => {
            page_with_links(request, &state.pull_mut(number).reviews_json())
        }
        ("POST", ["repos", "o", "r", "pulls", number, "requested_reviewers"]) => {
            request_reviewers(state, request, number)
        }
        (_, ["repos", "o", "r", "labels", ..]) => handle_labels(state, request),
        ("POST", ["repos", "o", "r", "issues", number, "labels"]) => {
            add_labels(state, request, number)
        }
        (_, ["repos", "o", "r", "issues", rest @ ..]) => handle_comments(state, request, rest),
        _ => state.reject_invalid(request, "no such endpoint"),
    }
}

/// Lists the pull requests of all branches, newest first. Gitea cannot filter by branch.
fn list_pulls(state: &mut ForgeState, request: &Request) -> Response {
    if request.parameter("limit") != Some("50") || request.parameter("head").is_some() {
        return state.reject_invalid(request, "query");
    }

    let wants_open = request.parameter("state").unwrap() == "open";
    let newest_first: Vec<Value> = state
        .pulls
        .iter()
        .rev()
        .filter(|pull| pull.is_open == wants_open)
        .map(pull_json)
        .collect();

    page_with_links(request, &newest_first)
}

fn create_pull(state: &mut ForgeState, request: &Request) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(
        &body,
        &["title", "head", "base", "body"],
        &["labels", "reviewers"],
    ) {
        return state.reject_invalid(request, &problem);
    }

    let text = |name: &str| body[name].as_str().unwrap().to_owned();
    let label_ids: Vec<u64> = serde_json::from_value(body["labels"].clone()).unwrap_or_default();
    match state.create_pull(&text("title"), &text("body"), &text("head"), &text("base")) {
        Some(pull) => {
            let label_names = state
                .labels
                .iter()
                .filter(|(id, _)| label_ids.contains(id))
                .map(|(_, name)| name.clone())
                .collect();
            state.pull_mut(&pull.number.to_string()).labels = label_names;
            json_response(201, &pull_json(state.pull_mut(&pull.number.to_string())))
        }
        None => json_response(
            409,
            &json!({
                "message": "pull request already exists for these targets [id: 1, issue_id: 1]",
                "url": "https://forge/api/swagger",
            }),
        ),
    }
}

fn update_pull(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(&body, &[], &["title", "body", "state"]) {
        return state.reject_invalid(request, &problem);
    }
    let pull = state.pull_mut(number);
    let text = |name: &str| body[name].as_str().map(str::to_owned);
    pull.title = text("title").unwrap_or(pull.title.clone());
    pull.body = text("body").unwrap_or(pull.body.clone());
    pull.is_open = text("state").map_or(pull.is_open, |value| value == "open");
    json_response(201, &pull_json(pull))
}

/// Requests reviews. The user `nobody` does not exist.
fn request_reviewers(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    let names: Vec<String> = serde_json::from_value(request.json()["reviewers"].clone()).unwrap();
    if names.contains(&"nobody".to_owned()) {
        return error_response(404, "user redirect does not exist [name: nobody]");
    }
    state.pull_mut(number).reviewers.extend(names);
    json_response(201, &json!([]))
}

fn add_labels(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    for requested_id in request.json()["labels"].as_array().unwrap() {
        let (_, name) = state
            .labels
            .iter()
            .find(|(id, _)| *requested_id == *id)
            .unwrap()
            .clone();
        state.pull_mut(number).labels.push(name);
    }
    json_response(200, &json!([]))
}

fn handle_labels(state: &mut ForgeState, request: &Request) -> Response {
    match request.method.as_str() {
        "GET" => {
            let label_json = |(id, name): &(u64, String)| json!({"id": id, "name": name});
            page_with_total(
                request,
                &state.labels.iter().map(label_json).collect::<Vec<_>>(),
            )
        }
        "POST" => {
            let body = request.json();
            if let Some(problem) =
                find_field_error(&body, &["name", "color"], &["description", "exclusive"])
            {
                return state.reject_invalid(request, &problem);
            }
            let id = state.next_id();
            let name = body["name"].as_str().unwrap().to_owned();
            state.labels.push((id, name.clone()));
            json_response(201, &json!({"id": id, "name": name}))
        }
        "DELETE" => {
            let id: u64 = request.path.rsplit('/').next().unwrap().parse().unwrap();
            state.labels.retain(|(known, _)| *known != id);
            Response::new(204, "")
        }
        _ => state.reject_invalid(request, "no such endpoint"),
    }
}

fn handle_comments(state: &mut ForgeState, request: &Request, rest: &[&str]) -> Response {
    let text = || request.json()["body"].as_str().unwrap().to_owned();
    match (request.method.as_str(), rest) {
        ("GET", [number, "comments"]) => {
            // Gitea does not paginate comments.
            json_response(200, &state.comments_on(number).map(comment_json).collect())
        }
        ("POST", [number, "comments"]) => json_response(
            201,
            &comment_json(&state.add_comment(number, "bot", &text())),
        ),
        (_, ["comments", id]) => {
            let Some(index) = state
                .comments
                .iter()
                .position(|comment| comment.id.to_string() == *id)
            else {
                return error_response(404, "not found");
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
    let labels: Vec<Value> = pull
        .labels
        .iter()
        .map(|name| json!({"id": 7, "name": name}))
        .collect();
    let reviewers: Vec<Value> = pull.reviewers.iter().map(|name| user_json(name)).collect();

    // After a merge deletes the branch, Gitea reports the pull request's own ref instead.
    let head_ref = if pull.merge_commit.is_some() {
        format!("refs/pull/{}/head", pull.number)
    } else {
        pull.head.clone()
    };

    let head_repo_id = if pull.is_fork { FORK_ID } else { REPO_ID };
    json!({
        "number": pull.number,
        "created_at": pull.created_at,
        "html_url": format!("https://forge/{}", pull.number),
        "title": pull.title,
        "body": pull.body,
        "state": if pull.is_open { "open" } else { "closed" },
        "draft": pull.title.starts_with("WIP:"),
        "merged": pull.merge_commit.is_some(),
        "merge_commit_sha": pull.merge_commit.clone(),
        "head": {"ref": head_ref, "label": pull.head, "repo_id": head_repo_id},
        "base": {
            "ref": pull.base,
            "label": pull.base,
            "repo_id": REPO_ID,
            "repo": {"owner": {"login": "o"}},
        },
        "labels": labels,
        "requested_reviewers": reviewers,
        "requested_reviewers_teams": Value::Null,
        "user": user_json(&pull.author),
    })
}

fn comment_json(comment: &Comment) -> Value {
    json!({"id": comment.id, "body": comment.body, "user": user_json(&comment.author)})
}
