//! Failures: their kinds, the hint that mends them, the exit codes that scripts depend on.
//! Any room may make one; only `main` and `report` print one.

use crate::suggestion::Hint;

/// Who has to act, and so the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The command line cannot be used as typed: exit 2.
    Usage,
    /// The input is refused (config, repository, unsafe plan): exit 3.
    Refused,
    /// An outside system failed or could not be read (git, a program, a forge): exit 4.
    Outside,
}

impl Kind {
    /// Returns the exit code of docs/architecture.md "Errors".
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Usage => 2,
            Self::Refused => 3,
            Self::Outside => 4,
        }
    }
}

words!(Kind: Usage "usage", Refused "refused", Outside "outside");

/// A failure that a person can mend: the fact, and at most one hint that can be typed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{fact}")]
pub struct Failure {
    /// Decides the exit code.
    pub kind: Kind,
    /// The fact: lower case, the thing in backticks, no final stop.
    pub fact: String,
    /// A command or a field that mends it.
    pub hint: Option<Hint>,
}

impl Failure {
    /// Returns the hint as it is printed.
    pub fn hint_text(&self) -> Option<String> {
        self.hint.as_ref().map(Hint::to_string)
    }

    /// Returns the failure with its hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}

/// Returns a refusal of the input (exit 3).
pub fn refused(fact: impl Into<String>) -> Failure {
    Failure { kind: Kind::Refused, fact: fact.into(), hint: None }
}

/// Returns a failure of something outside (exit 4).
pub fn outside(fact: impl Into<String>) -> Failure {
    Failure { kind: Kind::Outside, fact: fact.into(), hint: None }
}

/// Returns a refusal of the command line (exit 2).
pub fn usage(fact: impl Into<String>) -> Failure {
    Failure { kind: Kind::Usage, fact: fact.into(), hint: None }
}

/// Returns the kind of an error: that of the outermost failure in its chain, else that something outside failed.
pub fn kind_of(error: &anyhow::Error) -> Kind {
    failures(error).next().map_or(Kind::Outside, |failure| failure.kind)
}

/// Returns the hint of the outermost failure in the chain that has one.
pub fn hint_of(error: &anyhow::Error) -> Option<&Hint> {
    failures(error).find_map(|failure| failure.hint.as_ref())
}

/// Returns the failures of a chain, the outermost first.
fn failures(error: &anyhow::Error) -> impl Iterator<Item = &Failure> {
    error.chain().filter_map(|cause| cause.downcast_ref())
}
