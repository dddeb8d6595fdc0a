//! Detects whether an entry of a kustomization is a remote base or a local path.

/// Returns whether an entry looks like a URL or a Git address. For the forms that could also be a
/// local path, kustomize prefers the path if it exists.
pub fn is_remote(entry: &str) -> bool {
    // Inline YAML or JSON may contain a URL, but is not one.
    if entry.contains(|c: char| c.is_whitespace() || c == '{') {
        return false;
    }

    let has_scheme = entry.contains("://");
    let has_revision_query = entry.contains("?ref=") || entry.contains("?version=");
    let has_git_suffix = entry.contains(".git/") || entry.strip_suffix(".git").is_some();
    let has_known_prefix = ["git::", "gh:", "gitlab.com/", "bitbucket.org/"]
        .iter()
        .any(|prefix| entry.starts_with(prefix));
    let is_scp_address = entry
        .split_once(':')
        .is_some_and(|(host, _)| host.contains('@'));
    // As in `REPOSITORY//SUBDIRECTORY`.
    let has_subdirectory_separator = entry.trim_start_matches('/').contains("//");

    is_always_remote(entry)
        || has_scheme
        || has_revision_query
        || has_git_suffix
        || has_known_prefix
        || is_scp_address
        || has_subdirectory_separator
}

/// Whether kustomize fetches an entry even if a local folder of that name exists.
pub(super) fn is_always_remote(path: &str) -> bool {
    let lower = path.to_ascii_lowercase();
    let lower = lower.strip_prefix("git::").unwrap_or(&lower);
    let has_git_scheme = ["ssh://", "https://", "http://", "file://"]
        .iter()
        .any(|scheme| lower.starts_with(scheme));
    // The scp form of Git addresses, such as `git@host:org/repo`.
    let user = lower.split('@').next().unwrap_or("");
    let has_user = lower.contains('@')
        && user.starts_with(|character: char| character.is_ascii_alphabetic())
        && user
            .chars()
            .all(|character| character.is_ascii_alphanumeric() || character == '-');

    is_http_url(path)
        || has_git_scheme
        || has_user
        || lower.starts_with("github.com/")
        || lower.starts_with("github.com:")
}

/// Whether a path has an HTTP scheme, with or without slashes after it.
pub(super) fn is_http_url(path: &str) -> bool {
    let lower = path.trim_start().to_ascii_lowercase();
    lower.starts_with("http:") || lower.starts_with("https:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_and_short_forms_are_remote_and_paths_are_not() {
        for remote in [
            "https://example.com/x.yaml",
            "github.com/org/repo//base?ref=v1",
            "gitlab.com/org/repo//base?ref=v1",
            "gitlab.com/org/repo",
            "gh:org/repo",
            "org/repo?ref=v1",
            "git@github.com:org/repo.git",
            "ssh://git@host/repo",
            "user@host:org/repo",
            "git::https://host/x",
            "host.example/org/repo.git//base",
            "host.example/org/repo.git",
        ] {
            assert!(is_remote(remote), "{remote}");
        }

        for local in [
            "../base",
            "cr.yaml",
            "./a/b",
            "/abs",
            "a=b.env",
            "{\"a\": \"http://x\"}",
        ] {
            assert!(!is_remote(local), "{local}");
        }
    }
}
