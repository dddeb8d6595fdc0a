//! The result of providing or revoking a key.

use leeward_core::failure::{Failure, external, refused};
use leeward_core::report::KeyReport;

use crate::workflow::recovery::RecoveryOutcome;

pub(crate) struct KeyOutcome {
    pub(crate) report: KeyReport,
    /// Remarks for the user, for example about the key file or a changed policy.
    pub(crate) notes: Vec<String>,
    /// The result of proposing the key, if that was requested and the key works.
    pub(crate) rotation: Option<RecoveryOutcome>,
}

impl KeyOutcome {
    /// Describes a key that has not passed its test.
    pub(crate) fn into_failure(self) -> Failure {
        let message = [vec![self.report.describe_verdict()], self.notes]
            .concat()
            .join("; ");
        let is_certain = self.report.works.is_some();
        if is_certain {
            refused(message)
        } else {
            external(message)
        }
    }
}
