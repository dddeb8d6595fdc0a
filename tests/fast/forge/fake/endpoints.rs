//! The method and path of common API requests on each forge, such as `GET /api/v3/user`.

use leeward::forge::Kind;

/// Returns the path of the only project: owner and repository, or on GitLab group, subgroup and repository.
pub(crate) fn project_path(kind: Kind) -> &'static str {
    if kind == Kind::GitLab { "g/s/r" } else { "o/r" }
}

pub(crate) fn current_user(kind: Kind) -> String {
    format!("GET {}/user", api_root(kind))
}

pub(crate) fn list_pulls(kind: Kind) -> String {
    format!("GET {}", pulls_path(kind))
}

pub(crate) fn create_pull(kind: Kind) -> String {
    format!("POST {}", pulls_path(kind))
}

pub(crate) fn create_comment(kind: Kind, pull_number: u64) -> String {
    match kind {
        Kind::GitLab => format!("POST {}/{pull_number}/notes", pulls_path(kind)),
        Kind::GitHub | Kind::Gitea => format!("POST {}/repos/o/r/issues/{pull_number}/comments", api_root(kind)),
    }
}

fn pulls_path(kind: Kind) -> String {
    match kind {
        Kind::GitLab => format!("{}/projects/g%2Fs%2Fr/merge_requests", api_root(kind)),
        Kind::GitHub | Kind::Gitea => format!("{}/repos/o/r/pulls", api_root(kind)),
    }
}

fn api_root(kind: Kind) -> &'static str {
    match kind {
        Kind::GitHub => "/api/v3",
        Kind::GitLab => "/api/v4",
        Kind::Gitea => "/api/v1",
    }
}
