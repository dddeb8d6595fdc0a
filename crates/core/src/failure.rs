//! Errors that the user can fix, with their hints and exit codes.

use crate::suggestion::Hint;

/// The category of a failure, which decides the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The command line is invalid.
    Usage,
    /// The configuration or the repository is invalid, or the plan is unsafe.
    Refused,
    /// An external system failed, such as Git, the API server or the forge.
    External,
}

impl FailureKind {
    /// Returns the exit code, as listed in `docs/reference/command-line.md`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Usage => 2,
            Self::Refused => 3,
            Self::External => 4,
        }
    }
}

impl_as_str!(pub FailureKind: Usage "usage", Refused "refused", External "outside");

/// An error with an exit code and an optional hint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    pub kind: FailureKind,
    /// The message, in lower case, with names in backticks and no full stop.
    pub message: String,
    pub hint: Option<Hint>,
}

impl Failure {
    /// Returns the hint as it is printed.
    pub fn hint_text(&self) -> Option<String> {
        self.hint.as_ref().map(Hint::to_string)
    }

    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the hint if there is one.
    #[must_use]
    pub fn optional_hint(self, hint: Option<impl Into<Hint>>) -> Self {
        match hint {
            Some(hint) => self.hint(hint),
            None => self,
        }
    }
}

pub fn refused(message: impl Into<String>) -> Failure {
    Failure {
        kind: FailureKind::Refused,
        message: message.into(),
        hint: None,
    }
}

pub fn external(message: impl Into<String>) -> Failure {
    Failure {
        kind: FailureKind::External,
        message: message.into(),
        hint: None,
    }
}

pub fn usage(message: impl Into<String>) -> Failure {
    Failure {
        kind: FailureKind::Usage,
        message: message.into(),
        hint: None,
    }
}

/// Returns the kind of the outermost [`Failure`] in the chain. Any other error counts as external.
pub fn kind_of(error: &anyhow::Error) -> FailureKind {
    failures(error)
        .next()
        .map_or(FailureKind::External, |failure| failure.kind)
}

/// Returns the hint of the outermost failure in the chain that has one.
pub fn hint_of(error: &anyhow::Error) -> Option<&Hint> {
    failures(error).find_map(|failure| failure.hint.as_ref())
}

/// Returns the failures of a chain, the outermost first.
fn failures(error: &anyhow::Error) -> impl Iterator<Item = &Failure> {
    error.chain().filter_map(|cause| cause.downcast_ref())
}
