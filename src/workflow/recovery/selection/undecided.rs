//! Questions about options that the request omits and that cannot be inferred from Git.
//!
//! On a terminal, the user picks an answer and the command runs again. Otherwise one error lists
//! all missing options.

use leeward_core::failure::{Failure, usage};
use leeward_core::plan::selection::RankedTarget;
use leeward_core::suggestion::{Arguments, Flag};

use crate::workflow::recovery::request::RecoveryRequest;

/// The option of the request that an answer sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MissingOption {
    Storage,
    Target,
    VolumeSize,
}

impl MissingOption {
    pub(crate) fn prompt(self) -> &'static str {
        match self {
            Self::Storage => "Which storage failed?",
            Self::Target | Self::VolumeSize => "Where should the backups go?",
        }
    }

    fn flag(self) -> &'static str {
        match self {
            Self::Storage => Flag::STORAGE,
            Self::Target => Flag::TO,
            Self::VolumeSize => Flag::SIZE,
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Question {
    pub(crate) option: MissingOption,
    /// The values found in Git, the most likely one first. May be empty.
    pub(crate) answers: Vec<PossibleAnswer>,
    /// The reason why the option cannot be inferred.
    pub(crate) reason: String,
    /// Flags that would answer the question.
    pub(crate) example: Arguments,
}

/// A value that the user can choose for an option that the request omits.
#[derive(Debug, Clone)]
pub(crate) struct PossibleAnswer {
    pub(crate) value: String,
    pub(crate) description: String,
}

impl PossibleAnswer {
    pub(super) fn from_target(target: &RankedTarget) -> Self {
        Self {
            value: target.name.clone(),
            description: target.description.clone(),
        }
    }
}

/// The error of a run with open questions.
#[derive(Debug, thiserror::Error)]
#[error("{failure}")]
pub(crate) struct Undecided {
    #[source]
    failure: Failure,
    /// Never empty.
    pub(crate) questions: Vec<Question>,
}

impl Undecided {
    pub(crate) fn new(request: &RecoveryRequest, questions: Vec<Question>) -> Self {
        // The example values are guesses, so the hint uses `plan`, which commits nothing.
        let mut command = request.plan_command(&request.repository);
        let mut messages = Vec::new();
        for question in &questions {
            messages.push(format!(
                "`{}` is missing: {}",
                question.option.flag(),
                question.reason
            ));

            // Only `--cluster` may be given several times.
            let example = &question.example;
            let is_given = |name: &&str| *name != Flag::CLUSTER.name() && command.has_flag(name);
            let given: Vec<&str> = example.flag_names().filter(is_given).collect();
            command = command.append(&example.clone().without(&given));
        }

        Self {
            failure: usage(messages.join("; ")).hint(command),
            questions,
        }
    }
}
