//! The state that the checks of one Restore share, and the ways in which they report a result.

use super::evidence::RestoreEvidence;
use super::pending::PendingRestore;
use crate::integrity::RestoreVersions;
use crate::model::finding::{Finding, ids};
use crate::model::live::{ErrorReason, LiveData, RequestError};
use crate::suggestion::Hint;

/// The input of the checks of one Restore, and their findings so far.
pub(super) struct Review<'a> {
    pub(super) restore: &'a PendingRestore,
    pub(super) live: &'a LiveData,
    pub(super) evidence: &'a RestoreEvidence,
    pub(super) versions: RestoreVersions,
    pub(super) findings: Vec<Finding>,
    /// The required conditions that could not be checked, each with the reason.
    pub(super) open_conditions: Vec<RequestError>,
}

impl<'a> Review<'a> {
    pub(super) fn new(
        restore: &'a PendingRestore,
        live: &'a LiveData,
        evidence: &'a RestoreEvidence,
    ) -> Self {
        Self {
            restore,
            live,
            evidence,
            versions: restore.versions(live, evidence.operator_version),
            findings: Vec::new(),
            open_conditions: Vec::new(),
        }
    }

    pub(super) fn refuse(
        &mut self,
        id: &'static str,
        message: impl Into<String>,
        hint: impl Into<Hint>,
    ) {
        self.findings.push(Finding::refuse(id, message).hint(hint));
    }

    pub(super) fn warn(
        &mut self,
        id: &'static str,
        message: impl Into<String>,
        hint: impl Into<Hint>,
    ) {
        self.findings.push(Finding::warn(id, message).hint(hint));
    }

    /// Reports that the Restore will fail or misbehave.
    pub(super) fn fail(&mut self, message: impl Into<String>, hint: impl Into<Hint>) {
        self.refuse(ids::RESTORE_FAILS, message, hint);
    }

    /// Reports a fault that is not proven, or a state that is usually temporary.
    pub(super) fn may_fail(&mut self, message: impl Into<String>, hint: impl Into<Hint>) {
        self.warn(ids::RESTORE_FAILS, message, hint);
    }

    /// Lists a condition as not checked.
    pub(super) fn skip(&mut self, condition: &str, reason: &str) {
        self.findings.push(Finding::note(
            ids::NOT_CHECKED,
            format!("{condition}: {reason}"),
        ));
    }

    /// Like [`Self::skip`], for a required condition. It is also added to `open_conditions`, which
    /// `leeward check` reports.
    pub(super) fn leave_open(&mut self, condition: &str, reason: &str) {
        self.skip(condition, reason);
        let message = format!("{condition}: {reason}");
        self.open_conditions
            .push(RequestError::new(ErrorReason::NotModelled, message));
    }

    /// Like `skip`, for a condition whose input was not read. If the read has failed, the condition
    /// is also added to `open_conditions`.
    pub(super) fn skip_unread(&mut self, condition: &str, error: &RequestError) {
        let message = format!("{condition}: {}", error.message);
        let note = Finding::note(ids::NOT_CHECKED, message.clone());
        self.findings.push(note.optional_hint(error.hint.as_ref()));
        if error.reason.is_failure() {
            self.open_conditions.push(RequestError {
                message,
                ..error.clone()
            });
        }
    }

    /// Returns whether the operator is known to be of this minor version or newer.
    pub(super) fn is_operator_at_least(&self, minor: u32) -> bool {
        let oldest = self.versions.operator.or(self.versions.cr_version);
        oldest.is_some_and(|version| version.minor >= minor)
    }
}
