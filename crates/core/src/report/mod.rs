//! The results of commands, and their text, Markdown and JSON forms.
//!
//! This module does not write to a terminal. It marks text with a [`Style`], and the caller picks
//! the colours.

mod advance;
mod backup_verification;
mod backups;
mod clock;
mod cluster_row;
mod comment;
mod diagnosis;
pub mod drill;
mod escape;
mod finding;
mod gauge;
mod init;
mod json;
mod key;
mod manual_steps;
mod markdown;
mod next_advice;
mod next_step;
mod overview;
mod phrases;
mod plan;
mod preview;
mod pull;
mod readiness;
mod revision;
mod status;
mod styled;
mod user_steps;
mod verdict;
mod withdrawal;
mod writer;

use serde::Serialize;

pub use advance::{
    AdvanceOutcome, AdvanceReport, AdvanceStep, ClusterProgress, ClusterProtection, StepKind,
};
pub use backup_verification::{
    BackupVerificationReport, CheckedCluster, ClusterVerification, SkippedBackup, VerifiedBackup,
};
pub use backups::{
    BackupsList, BackupsReport, ClusterBackups, DeletionsReport, RetainedBackupReport,
    StorageSummary,
};
pub use clock::{ClockReport, format_duration};
pub use cluster_row::ClusterRow;
pub use diagnosis::{
    DiagnosedCluster, DiagnosisFilter, DiagnosisList, DiagnosisReport, SuggestedRecovery,
    select_supporting,
};
pub use escape::escaped;
pub use finding::FindingReport;
pub use init::{
    FileOutcome, InitFile, InitReport, Requirement, RequirementKind, SetupStep, SourceReport,
};
pub use json::{failure_json, failure_json_with_report};
pub use key::{KeyCall, KeyFolder, KeyOperation, KeyReport};
pub use manual_steps::list_manual_steps;
pub use next_advice::suggest_after_verify;
pub use overview::{Overview, OverviewError, render_overview};
pub use phrases::abbreviate_list;
pub use plan::{
    BuildProof, ChangedFileReport, ClusterOutcome, ClusterReport, ManualChange, ManualForm,
    PlanReport, ProposalReport, PullRequestResult, RefusalReport, changed_lines, unified_diff,
};
pub(crate) use plan::{Destination, ManualStep};
pub use preview::{PreviewReport, PreviewSummary};
pub use pull::{
    FollowUp, PullRequestBody, SavedEvidence, failed_destination_comment, hold_comment,
    new_plan_comment, obstacle_comment, recovery_comment, reminder_comment,
};
pub use readiness::{
    BackupHistory, BackupSummary, CheckReport, ClusterDrills, ClusterIdentity, ClusterReadiness,
    IncidentSummary, ReadinessReport,
};
pub use revision::NamedCommit;
pub(crate) use status::Advice;
pub use status::{
    IncidentGitState, IncidentStatus, LiveBackup, LiveStatus, ProposalStatus, PullRequestStatus,
    StatusReport,
};
pub use styled::{Style, StyledText};
pub use user_steps::render_user_steps;
pub use verdict::{
    CheckedBackup, ClusterVerdict, VerdictListReport, VerdictReport, VerifiedCluster,
    parse_verdicts,
};
pub(crate) use verdict::{LaterCommand, NextAdvice};
pub use withdrawal::{RemoteRemoval, Removal, WithdrawalReport};

/// The result of a command, in every output format.
pub trait Report: Serialize + Sized {
    /// The value of `kind` in the JSON form.
    const KIND: &'static str;

    /// Returns the heading of the Markdown form, as plain text.
    fn heading(&self) -> String;

    /// Names the clusters and sites in the heading of a comment. It can be any text.
    fn subject(&self) -> Option<String> {
        None
    }

    /// Returns the terminal output. Without details, it has the next decision and every refusal and
    /// warning.
    fn styled_text(&self, with_details: bool) -> StyledText;

    /// Returns the terminal output without styles.
    fn text(&self, with_details: bool) -> String {
        self.styled_text(with_details).to_string()
    }

    fn json(&self) -> String {
        json::to_document(Self::KIND, self)
    }

    fn markdown(&self, max_bytes: usize) -> String {
        markdown::page(
            &self.heading(),
            &self.text(false),
            &self.text(true),
            max_bytes,
        )
    }

    /// Returns the report as pull request comments of at most `max_bytes` each, marked with the
    /// name of `command`.
    fn comments(&self, command: &str, max_bytes: usize) -> Vec<String> {
        comment::from_text(self, command, max_bytes)
    }
}
