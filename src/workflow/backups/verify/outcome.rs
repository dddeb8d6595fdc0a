//! The result of a verification, which is the same for live clusters and for a URL.

use leeward_core::report::BackupVerificationReport;

pub(crate) struct VerificationOutcome {
    pub(crate) report: BackupVerificationReport,
    /// Remarks for the user, such as the binlogs that belong to no backup.
    pub(crate) notes: Vec<String>,
}
