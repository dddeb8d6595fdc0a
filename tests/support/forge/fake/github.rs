//! The part of GitHub's REST API (version 2022-11-28) that leeward uses, for the repository `o/r`.

use serde_json::{Value, json};

use crate::support::forge::fake::find_field_error;
use crate::support::forge::fake::responses::{
    error_response, json_response, page_with_links, user_json,
};
use crate::support::forge::fake::state::{Comment, ForgeState, StoredPull};
use crate::support::http::{Request, Response};

pub(super) fn respond(state: &mut ForgeState, request: &Request) -> Response {
    if request.path == "/api/graphql" {
        return disable_auto_merge(state, request);
    }
    let Some(path) = request.path.strip_prefix("/api/v3/") else {
        return state.reject_invalid(request, "path");
    };

    let segments: Vec<&str> = path.split('/').collect();
    let method = request.method.as_str();
    match (method, segments.as_slice()) {
        ("GET", ["user"]) if state.forbids_user_lookup => json_response(
            403,
            &json!({"message": "Resource not accessible by integration", "status": "403"}),
        ),
        ("GET", ["user"]) => json_response(200, &user_json("bot")),
        ("GET", ["repos", "o", "r"]) => {
            json_response(200, &json!({"id": 3, "permissions": {"push": true}}))
                .with_header("x-oauth-scopes", "gist, repo")
        }
        ("GET", ["repos", "o", "r", "pulls"]) => list_pulls(state, request),
        ("POST", ["repos", "o", "r", "pulls"]) => create_pull(state, request),
        ("GET", ["repos", "o", "r", "pulls", number]) => {
            json_response(200, &pull_json(state.pull_mut(number)))
        }
        ("PATCH", ["repos", "o", "r", "pulls", number]) => update_pull(state, request, number),
        ("GET", ["repos", "o", "r", "pulls", number, "reviews"]) => {
            page_with_links(request, &state.pull_mut(number).reviews_json())
        }
        ("POST", ["repos", "o", "r", "pulls", number, "requested_reviewers"]) => {
            request_reviewers(state, request, number)
        }
        ("GET", ["repos", "o", "r", "labels", name]) => {
            let exists = state
                .labels
                .iter()
                .any(|(_, label_name)| label_name.replace('/', "%2F") == *name);
            if exists {
                json_response(200, &json!({"name": name}))
            } else {
                error_response(404, "Not Found")
            }
        }
        ("POST", ["repos", "o", "r", "labels"]) => create_label(state, request),
        ("POST", ["repos", "o", "r", "issues", number, "labels"]) => {
            add_labels(state, request, number)
        }
        (_, ["repos", "o", "r", "issues", rest @ ..]) => handle_comments(state, request, rest),
        _ => state.reject_invalid(request, "no such endpoint"),
    }
}

fn disable_auto_merge(state: &mut ForgeState, request: &Request) -> Response {
    let body: Value = serde_json::from_slice(&request.body).unwrap();
    if !body["query"]
        .as_str()
        .unwrap()
        .contains("disablePullRequestAutoMerge(")
    {
        return state.reject_invalid(request, "query");
    }

    let id = body["variables"]["id"].as_str().unwrap();
    state.pull_mut(id.trim_start_matches("PR_")).has_auto_merge = false;
    json_response(
        200,
        &json!({"data": {"disablePullRequestAutoMerge": {"clientMutationId": null}}}),
    )
}

fn list_pulls(state: &mut ForgeState, request: &Request) -> Response {
    let expected = [
        ("state", "all"),
        ("sort", "created"),
        ("direction", "desc"),
        ("per_page", "100"),
    ];

    if expected
        .iter()
        .any(|(name, value)| request.parameter(name) != Some(value))
    {
        return state.reject_invalid(request, "query");
    }

    let head = request
        .parameter("head")
        .unwrap()
        .replace("%2F", "/")
        .replace("%3A", ":");

    // Like GitHub, the filter also matches forks that have the same owner.
    let newest_first: Vec<Value> = state
        .pulls
        .iter()
        .rev()
        .filter(|pull| head == format!("o:{}", pull.head))
        .map(pull_json)
        .collect();
    page_with_links(request, &newest_first)
}

fn create_pull(state: &mut ForgeState, request: &Request) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(
        &body,
        &["title", "head", "base", "body"],
        &["draft", "maintainer_can_modify"],
    ) {
        return state.reject_invalid(request, &problem);
    }

    let text = |name: &str| body[name].as_str().unwrap().to_owned();
    let validation_error = |error: Value| {
        let docs = "https://docs.github.com/rest/pulls/pulls#create-a-pull-request";
        json_response(
            422,
            &json!({
                "message": "Validation Failed",
                "errors": [error],
                "documentation_url": docs,
                "status": "422",
            }),
        )
    };

    let Some(pull) = state.create_pull(&text("title"), &text("body"), &text("head"), &text("base"))
    else {
        let message = format!("A pull request already exists for o:{}.", text("head"));
        return validation_error(
            json!({"resource": "PullRequest", "code": "custom", "message": message}),
        );
    };

    let created = state.pull_mut(&pull.number.to_string());
    created.is_draft = body["draft"].as_bool().unwrap();
    json_response(201, &pull_json(created))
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
    json_response(200, &pull_json(pull))
}

/// Requests reviews. The user `nobody` is not a collaborator.
fn request_reviewers(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(&body, &["reviewers", "team_reviewers"], &[]) {
        return state.reject_invalid(request, &problem);
    }

    if body["reviewers"]
        .as_array()
        .unwrap()
        .contains(&json!("nobody"))
    {
        return error_response(422, "Reviews may only be requested from collaborators.");
    }

    // The token of a job cannot read any team.
    if body["team_reviewers"] == json!(["hidden"]) {
        return error_response(422, "Could not resolve to a node with the global id.");
    }

    let pull = state.pull_mut(number);
    let names = body["reviewers"]
        .as_array()
        .unwrap()
        .iter()
        .chain(body["team_reviewers"].as_array().unwrap());
    pull.reviewers
        .extend(names.map(|name| name.as_str().unwrap().to_owned()));

    json_response(201, &pull_json(pull))
}

fn create_label(state: &mut ForgeState, request: &Request) -> Response {
    let body = request.json();
    if let Some(problem) = find_field_error(&body, &["name", "color", "description"], &[]) {
        return state.reject_invalid(request, &problem);
    }

    // GitHub expects hexadecimal digits without `#`.
    assert!(u32::from_str_radix(body["color"].as_str().unwrap(), 16).is_ok());
    let id = state.next_id();
    let name = body["name"].as_str().unwrap().to_owned();
    if state
        .labels
        .iter()
        .any(|(_, label_name)| *label_name == name)
    {
        let error = json!({"resource": "Label", "code": "already_exists", "field": "name"});
        return json_response(
            422,
            &json!({"message": "Validation Failed", "errors": [error]}),
        );
    }

    state.labels.push((id, name));
    json_response(201, &body)
}

fn add_labels(state: &mut ForgeState, request: &Request, number: &str) -> Response {
    let names: Vec<String> = serde_json::from_value(request.json()["labels"].clone()).unwrap();
    state.pull_mut(number).labels.extend(names);
    json_response(200, &json!([]))
}

fn handle_comments(state: &mut ForgeState, request: &Request, rest: &[&str]) -> Response {
    let text = || request.json()["body"].as_str().unwrap().to_owned();
    match (request.method.as_str(), rest) {
        ("GET", [number, "comments"]) => page_with_links(
            request,
            &state
                .comments_on(number)
                .map(comment_json)
                .collect::<Vec<_>>(),
        ),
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
                return error_response(404, "Not Found");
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
    let repo = |name: &str| json!({"full_name": name, "owner": {"login": "o"}});
    // GitHub's names are case-insensitive, so the client must accept `O/R` for `o/r`.
    let head_repo = repo(if pull.is_fork { "o/fork" } else { "O/R" });

    json!({
        "number": pull.number,
        "html_url": format!("https://forge/{}", pull.number),
        "title": pull.title,
        "body": pull.body,
        "state": if pull.is_open { "open" } else { "closed" },
        "draft": pull.is_draft,
        "node_id": format!("PR_{}", pull.number),
        "auto_merge": pull.has_auto_merge.then(|| json!({"merge_method": "merge"})),
        "merged_at": pull.merge_commit.as_ref().map(|_| "2026-11-22T10:00:00Z"),
        "merge_commit_sha": pull.merge_commit.clone(),
        "head": {"ref": pull.head, "label": format!("o:{}", pull.head), "repo": head_repo},
        "base": {"ref": pull.base, "repo": repo("O/R")},
        "labels": labels,
        "requested_reviewers": reviewers,
        "requested_teams": [],
        "user": user_json(&pull.author),
    })
}

fn comment_json(comment: &Comment) -> Value {
    json!({"id": comment.id, "body": comment.body, "user": user_json(&comment.author)})
}
