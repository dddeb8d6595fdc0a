//! Converts libgit2 errors into messages and hints for the user.
//!
//! Callers that expect an object to be absent match `NotFound` first. Every error that gets here is
//! a failure.

use leeward_core::failure::{Failure, external};
use leeward_core::suggestion::{SuggestedCommand, quoted};

/// Returns an external failure with the message of libgit2, without its error class and code.
#[expect(clippy::needless_pass_by_value, reason = "shape of `map_err`")]
pub(super) fn git_error(error: git2::Error) -> Failure {
    let message = error.message();
    if let Some((folder, reason)) = parse_unwritable_folder(message) {
        return external(format!("{reason}: cannot write to `{folder}`"))
            .hint(format!("chmod -R u+w {}", quoted(folder)));
    }

    if let Some(id) = message
        .split_once("no match for id (")
        .and_then(|(_, rest)| rest.split(')').next())
    {
        return external(format!("object `{id}` is not in the repository"))
            .hint(SuggestedCommand::git("fsck").switch("--full"));
    }

    external(normalize_message(message))
}

/// Returns the folder and the reason if `message` reports a read-only folder.
fn parse_unwritable_folder(message: &str) -> Option<(&str, String)> {
    let (_, rest) = message.split_once("create temporary file '")?;
    let (file, reason) = rest.split_once("': ")?;
    let (folder, _) = file.rsplit_once('/')?;
    let is_denied = reason.starts_with("Permission denied") || reason.starts_with("Read-only");
    is_denied.then(|| (folder, normalize_message(reason)))
}

/// Returns a message with a lower-case start and without a final stop.
fn normalize_message(message: &str) -> String {
    let message = message.trim().trim_end_matches('.');
    let mut letters = message.chars();
    match letters.next() {
        Some(first) => first.to_lowercase().chain(letters).collect(),
        None => "git gave no reason".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_unwritable_folders_and_missing_objects() {
        let failure = git_error(git2::Error::from_str(
            "failed to create temporary file '/r/.git/objects/tmp_1f': Permission denied",
        ));
        assert_eq!(
            failure.message,
            "permission denied: cannot write to `/r/.git/objects`"
        );
        assert_eq!(
            failure.hint_text().as_deref(),
            Some("chmod -R u+w /r/.git/objects")
        );

        let failure = git_error(git2::Error::from_str(
            "object not found - no match for id (3f30d)",
        ));
        assert_eq!(failure.message, "object `3f30d` is not in the repository");
    }

    #[test]
    fn normalizes_messages() {
        assert_eq!(
            normalize_message("Signature cannot be empty. "),
            "signature cannot be empty"
        );
        assert_eq!(normalize_message(" "), "git gave no reason");
    }
}
