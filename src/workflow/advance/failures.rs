//! Turns the failure of another workflow into the state of a cluster.

use leeward_adapters::errors::to_failure;
use leeward_core::advance::{Progress, Reason};
use leeward_core::failure::{Failure, FailureKind, external};
use leeward_core::model::live::RequestError;
use leeward_core::suggestion::{Hint, SuggestedCommand};

pub(super) fn request_failure(error: RequestError) -> Failure {
    external(error.message).optional_hint(error.hint)
}

/// Reports that another workflow has failed for a cluster. `command` repeats what was tried.
pub(super) fn report_error(error: &anyhow::Error, command: &SuggestedCommand) -> Progress {
    report_failure(&to_failure(error), command)
}

pub(super) fn report_failure(failure: &Failure, command: &SuggestedCommand) -> Progress {
    let reason = match failure.kind {
        FailureKind::External => Reason::RequestFailed,
        FailureKind::Refused | FailureKind::Usage => Reason::Refused,
    };
    Progress::new(reason, &failure.message).hint(complete_hint(failure.hint.as_ref(), command))
}

/// Makes the hint of another command usable in the output of `advance`. A hint that has only flags
/// is meant for `command`, not for `advance`, so it becomes `command` with these flags.
pub(super) fn complete_hint(hint: Option<&Hint>, command: &SuggestedCommand) -> Hint {
    match hint {
        Some(Hint::Flags(flags)) => command.clone().replace_flags(flags).into(),
        Some(hint) => hint.clone(),
        None => command.clone().into(),
    }
}

/// Returns the hint of `failure`, unless it has only flags. Such flags work only with the command
/// that made the proposal.
pub(super) fn standalone_hint(failure: &Failure) -> Option<Hint> {
    failure
        .hint
        .clone()
        .filter(|hint| !matches!(hint, Hint::Flags(_)))
}
