//! What can end a build, and the file that it happened in.
//!
//! Code that works on trees leaves the file empty; the stage that knows it adds it with `at`.

use super::files::ReadError;

/// How a base that kustomize would fetch is named in `BuildError::Unsupported`.
const REMOTE: &str = "the remote `";

/// Why a build gave no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BuildError {
    /// The build needs something this builder does not do.
    #[error("`{file}` uses {}, which the built-in builder does not support", quoted(field))]
    Unsupported {
        /// The file that asks for it.
        file: String,
        /// The field, directive or form.
        field: String,
    },
    /// The input is wrong: kustomize fails on it too.
    #[error("`{file}` is invalid: {reason}")]
    Invalid {
        /// The file that is wrong.
        file: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A read failed.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The input passes a limit that guards memory and time.
    #[error("`{file}` passes the limit of {limit}")]
    Limit {
        /// The file in which the limit was met.
        file: String,
        limit: String,
    },
}

/// What a stage of a build gives.
pub(super) type Result<T, E = BuildError> = std::result::Result<T, E>;

/// Puts a field in backticks; a phrase has its own.
fn quoted(field: &str) -> String {
    if field.contains(char::is_whitespace) { field.to_owned() } else { format!("`{field}`") }
}

impl serde::de::Error for BuildError {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        invalid(message.to_string())
    }
}

impl BuildError {
    /// Returns the remote base that the build would have to fetch, if that is why it stopped.
    pub fn remote_base(&self) -> Option<&str> {
        let Self::Unsupported { field, .. } = self else { return None };
        field.strip_prefix(REMOTE)?.strip_suffix('`')
    }

    /// Adds the file, unless it is known; the top of the tree is `.`.
    #[must_use]
    pub(super) fn at(mut self, path: &str) -> Self {
        if let Self::Unsupported { file, .. } | Self::Invalid { file, .. } | Self::Limit { file, .. } = &mut self
            && file.is_empty()
        {
            if path.is_empty() { "." } else { path }.clone_into(file);
        }
        self
    }
}

/// Returns the error for something that this builder does not do.
pub(super) fn unsupported(field: impl Into<String>) -> BuildError {
    BuildError::Unsupported { file: String::new(), field: field.into() }
}

/// Returns the error for a base that kustomize would fetch.
pub(super) fn remote(base: &str) -> BuildError {
    unsupported(format!("{REMOTE}{base}`"))
}

/// Returns the error for something that kustomize fails on too.
pub(super) fn invalid(reason: impl Into<String>) -> BuildError {
    BuildError::Invalid { file: String::new(), reason: reason.into() }
}

/// Returns the error for a limit that is passed.
pub(super) fn over_limit(limit: impl Into<String>) -> BuildError {
    BuildError::Limit { file: String::new(), limit: limit.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_top_and_nests_no_backticks() {
        let end = "which the built-in builder does not support";
        let said = |error: BuildError| error.at("").at("other").to_string();
        assert_eq!(said(unsupported("helmCharts")), format!("`.` uses `helmCharts`, {end}"));
        assert_eq!(said(remote("gh:a/b")), format!("`.` uses the remote `gh:a/b`, {end}"));
    }

    #[test]
    fn knows_a_remote_base_from_other_forms() {
        assert_eq!(remote("gh:a/b").remote_base(), Some("gh:a/b"));
        assert_eq!(unsupported("helmCharts").remote_base(), None);
    }
}
