//! What a run has to know and nothing in Git says. On a terminal a person picks an answer. Elsewhere the run fails, and one
//! error names everything that is missing.

use super::request::RecoveryRequest;
use crate::cli::RecoveryArgs;
use crate::failure::{Failure, usage};

/// A question that a flag answers.
#[derive(Debug, Clone)]
pub struct Question {
    /// The flag.
    pub flag: &'static str,
    /// Sets the flag.
    pub set: fn(&mut RecoveryArgs, String),
    /// The question, for a person at a terminal.
    pub text: &'static str,
    /// The answers that Git has, the most likely first: the value of the flag, and what it is.
    pub options: Vec<(String, String)>,
    /// Why the run cannot answer it.
    pub(super) fact: String,
    /// Flags that answer it, as an example.
    pub(super) example: String,
}

/// The failure of a run that leaves questions open.
#[derive(Debug, thiserror::Error)]
#[error("{failure}")]
pub struct Undecided {
    #[source]
    failure: Failure,
    /// The questions; at least one.
    pub questions: Vec<Question>,
}

impl Undecided {
    /// Returns the failure. Its hint is a plan: an example must not commit anything.
    pub(super) fn new(request: &RecoveryRequest, questions: Vec<Question>) -> Self {
        let facts: Vec<String> =
            questions.iter().map(|question| format!("`{}` is missing: {}", question.flag, question.fact)).collect();
        let examples = questions.iter().map(|question| question.example.as_str());
        let hint: Vec<&str> = std::iter::once(request.plan.as_str()).chain(examples).collect();
        Self { failure: usage(facts.join("; ")).hint(hint.join(" ")), questions }
    }
}
