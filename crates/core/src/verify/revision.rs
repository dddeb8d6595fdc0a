//! Parses the revision strings in the status of Flux and Argo CD objects.

const SHA1_HEX_LENGTH: usize = 40;
/// The length to which a revision without a commit id is cut in messages.
const MAX_REVISION_CHARS: usize = 80;

/// Whether a commit contains the change that is being verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContainsChange {
    /// It is the change itself, its merge, or a later commit that did not revert it.
    Yes,
    No,
    /// The commit is not in this clone.
    Unknown,
}

/// Extracts the commit id from `main@sha1:<id>`, `sha1:<id>`, `main/<id>` or a bare id.
/// Returns `None` for anything else, such as the digest of an OCI artifact.
pub(crate) fn commit_id(revision: &str) -> Option<&str> {
    if revision.contains("sha256:") {
        return None;
    }
    let id = revision.rsplit(['@', ':', '/']).next()?;
    let is_hex = |c: char| c.is_ascii_hexdigit();
    (id.len() == SHA1_HEX_LENGTH && id.chars().all(is_hex)).then_some(id)
}

/// Shortens the commit id in a revision to seven digits.
pub(super) fn abbreviate(revision: &str) -> String {
    match commit_id(revision) {
        Some(id) => revision.replace(id, &id[..7]),
        None => revision.chars().take(MAX_REVISION_CHARS).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_commit_in_every_form() {
        let id = "77aa0e3c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c";
        for text in [
            format!("main@sha1:{id}"),
            format!("sha1:{id}"),
            format!("feature/x/{id}"),
            id.to_owned(),
        ] {
            assert_eq!(commit_id(&text), Some(id), "{text}");
        }

        assert_eq!(abbreviate(&format!("main@sha1:{id}")), "main@sha1:77aa0e3");
        let digest = format!("latest@sha256:{id}{}", "0".repeat(24));
        for text in [digest.as_str(), "main", "", "main@sha1:77aa0e3", "zz"] {
            assert_eq!(commit_id(text), None, "{text}");
        }
    }
}
