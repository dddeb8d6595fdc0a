//! The method and path of common API requests on each forge, such as `GET /api/v3/user`.

use leeward_adapters::forge::ForgeKind;

/// Returns the path of the only project: owner and repository, or on GitLab group, subgroup and
/// repository.
pub(crate) fn project_path(kind: ForgeKind) -> &'static str {
    if kind == ForgeKind::GitLab {
        "g/s/r"
    } else {
        "o/r"
    }
}

pub(crate) fn current_user(kind: ForgeKind) -> String {
    format!("GET {}/user", api_root(kind))
}

pub(crate) fn list_pulls(kind: ForgeKind) -> String {
    format!("GET {}", pulls_path(kind))
}

pub(crate) fn create_pull(kind: ForgeKind) -> String {
    format!("POST {}", pulls_path(kind))
}

pub(crate) fn create_comment(kind: ForgeKind, pull_number: u64) -> String {
    match kind {
        ForgeKind::GitLab => format!("POST {}/{pull_number}/notes", pulls_path(kind)),
        ForgeKind::GitHub | ForgeKind::Gitea => {
            format!(
                "POST {}/repos/o/r/issues/{pull_number}/comments",
                api_root(kind)
            )
        }
    }
}

fn pulls_path(kind: ForgeKind) -> String {
    match kind {
        ForgeKind::GitLab => format!("{}/projects/g%2Fs%2Fr/merge_requests", api_root(kind)),
        ForgeKind::GitHub | ForgeKind::Gitea => format!("{}/repos/o/r/pulls", api_root(kind)),
    }
}

fn api_root(kind: ForgeKind) -> &'static str {
    match kind {
        ForgeKind::GitHub => "/api/v3",
        ForgeKind::GitLab => "/api/v4",
        ForgeKind::Gitea => "/api/v1",
    }
}
