//! The errors of a build.
//!
//! Code that works on parsed nodes leaves the file name empty. A caller that knows it adds it with
//! `in_file`.

use super::files::ReadError;

/// The start of `field` in the `Unsupported` error for a remote base.
const REMOTE_PREFIX: &str = "the remote `";
/// The start of `field` in the `Unsupported` error for a syntax error.
const SYNTAX_PREFIX: &str = "YAML that does not parse: ";

/// Why a build gave no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BuildError {
    /// The build needs something this builder does not do.
    #[error(
        "`{file}` uses {}, which the built-in builder does not support",
        quote_field(field)
    )]
    Unsupported {
        /// The file that uses the feature.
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
    /// The input exceeds a limit that bounds memory and time.
    #[error("`{file}` passes the limit of {limit}")]
    Limit {
        /// The file at which the limit was exceeded.
        file: String,
        limit: String,
    },
}

pub(super) type Result<T, E = BuildError> = std::result::Result<T, E>;

/// Puts a field name in backticks. A description of several words is left alone, since it may
/// contain backticks.
fn quote_field(field: &str) -> String {
    if field.contains(char::is_whitespace) {
        field.to_owned()
    } else {
        format!("`{field}`")
    }
}

impl serde::de::Error for BuildError {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        invalid(message.to_string())
    }
}

impl BuildError {
    /// Returns the remote base that the build would have to fetch, if that is why it stopped.
    pub fn remote_base(&self) -> Option<&str> {
        let Self::Unsupported { field, .. } = self else {
            return None;
        };
        field.strip_prefix(REMOTE_PREFIX)?.strip_suffix('`')
    }

    /// Describes the file and line at which the YAML does not parse, if that is why the build stopped.
    pub fn syntax_error(&self) -> Option<String> {
        let Self::Unsupported { file, field } = self else {
            return None;
        };
        let reason = field.strip_prefix(SYNTAX_PREFIX)?;
        Some(format!("`{file}` does not parse ({reason})"))
    }

    /// Sets the file unless the error already has one. An empty path is shown as `.`.
    #[must_use]
    pub(super) fn in_file(mut self, path: &str) -> Self {
        if let Self::Unsupported { file, .. }
        | Self::Invalid { file, .. }
        | Self::Limit { file, .. } = &mut self
            && file.is_empty()
        {
            let path = if path.is_empty() { "." } else { path };
            path.clone_into(file);
        }
        self
    }
}

/// Returns the error for something that this builder does not do.
pub(super) fn unsupported(field: impl Into<String>) -> BuildError {
    BuildError::Unsupported {
        file: String::new(),
        field: field.into(),
    }
}

/// Returns the error for YAML that this builder cannot parse. go-yaml accepts some of it.
pub(super) fn syntax(error: impl std::fmt::Display) -> BuildError {
    unsupported(format!("{SYNTAX_PREFIX}{error}"))
}

/// Returns the error for a base that kustomize would fetch.
pub(super) fn remote(base: &str) -> BuildError {
    unsupported(format!("{REMOTE_PREFIX}{base}`"))
}

/// Returns the error for something that kustomize fails on too.
pub(super) fn invalid(reason: impl Into<String>) -> BuildError {
    BuildError::Invalid {
        file: String::new(),
        reason: reason.into(),
    }
}

pub(super) fn over_limit(limit: impl Into<String>) -> BuildError {
    BuildError::Limit {
        file: String::new(),
        limit: limit.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_top_folder_as_a_dot_and_does_not_nest_backticks() {
        let end = "which the built-in builder does not support";
        let message = |error: BuildError| error.in_file("").in_file("other").to_string();
        assert_eq!(
            message(unsupported("helmCharts")),
            format!("`.` uses `helmCharts`, {end}")
        );
        assert_eq!(
            message(remote("gh:a/b")),
            format!("`.` uses the remote `gh:a/b`, {end}")
        );
    }

    #[test]
    fn only_a_remote_error_has_a_remote_base() {
        assert_eq!(remote("gh:a/b").remote_base(), Some("gh:a/b"));
        assert_eq!(unsupported("helmCharts").remote_base(), None);
    }
}
