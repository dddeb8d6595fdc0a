//! Copies chains of errors, and flattens them for reports.

use leeward_core::failure::{self, Failure};
use leeward_core::redact;
use leeward_core::suggestion::Hint;

/// Returns the redacted messages of an error and its causes, outermost first. Skips a cause that
/// its parent quotes.
pub fn error_messages(error: &anyhow::Error) -> Vec<String> {
    let mut messages: Vec<String> = Vec::new();
    for cause in error.chain().map(ToString::to_string) {
        let is_quoted_by_parent = messages
            .last()
            .is_some_and(|parent| parent.contains(&cause));
        if !is_quoted_by_parent {
            messages.push(redact::redact_url_credentials(&cause));
        }
    }

    messages
}

/// Flattens an error and its causes into a value that several clusters can share.
pub fn to_failure(error: &anyhow::Error) -> Failure {
    Failure {
        kind: failure::kind_of(error),
        message: error_messages(error).join(": "),
        hint: failure::hint_of(error).cloned(),
    }
}

/// Replaces the hint of an error, and keeps its kind and the messages of its causes.
pub fn with_hint(error: &anyhow::Error, hint: impl Into<Hint>) -> anyhow::Error {
    rebuild_chain(error, Some(hint.into()))
}

/// Copies the kind, the hint and the messages of an error.
pub fn clone_error(error: &anyhow::Error) -> anyhow::Error {
    rebuild_chain(error, failure::hint_of(error).cloned())
}

/// Borrows the value of a stored result, or copies its error.
pub fn borrow_result<T>(result: &anyhow::Result<T>) -> anyhow::Result<&T> {
    result.as_ref().map_err(clone_error)
}

fn rebuild_chain(error: &anyhow::Error, hint: Option<Hint>) -> anyhow::Error {
    let failure = Failure {
        kind: failure::kind_of(error),
        message: error.root_cause().to_string(),
        hint,
    };
    let contexts = error.chain().rev().skip(1).map(ToString::to_string);
    contexts.fold(failure.into(), anyhow::Error::context)
}

/// Converts the error of an optional step, such as posting a comment, into a failure to show beside
/// the report.
pub fn to_external_failure(error: &anyhow::Error) -> Failure {
    Failure {
        hint: failure::hint_of(error).cloned(),
        ..failure::external(error_messages(error).join(": "))
    }
}
