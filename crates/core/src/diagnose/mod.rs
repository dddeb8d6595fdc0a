//! Finds out why a backup, a restore or another job of the operator fails.
//!
//! The caller collects [`Evidence`]: logs read with a [`Scanner`], probes of the storages, and
//! Kubernetes objects. [`diagnose`] returns the most likely [`Cause`], a confidence, and the log
//! lines that support it. The cause determines the remedy, so a wrong key must not be mistaken for
//! an unreachable storage.
//!
//! The evidence passes through the folders in this order:
//!
//! 1. `objects` and `probe` turn Kubernetes objects and test requests into logs.
//! 2. `text` splits a log into lines, and `scan` selects the lines that matter. `kubectl` reads
//!    pasted tables and descriptions.
//! 3. `parse` finds the job, the peer and the parts of an error, and `classify` assigns a signature.
//! 4. `weigh` ranks the causes, and `context` adds what else blocks backups.
//! 5. `settings` decides whether the storage ever worked, and `remedy` chooses the next step.
//!
//! [`clock`] estimates how much data is at risk in the meantime.
//!
//! This module does no I/O and does not depend on [`crate::plan`].

mod classify;
pub mod clock;
mod context;
mod diagnosis;
mod evidence;
mod kubectl;
mod objects;
mod parse;
mod probe;
mod remedy;
mod scan;
mod settings;
#[cfg(test)]
mod tests;
mod text;
mod weigh;

pub(crate) use context::failure_context::{
    FailureContext, FailurePeriod, LastGoodBackup, PendingDeletion,
};
pub use diagnosis::{Diagnosis, diagnose, diagnose_probe, failing_storage};
pub(crate) use evidence::LogOrigin;
pub use evidence::{ContainerLogId, Evidence, Log, LogContext, PodRole};
pub(crate) use kubectl::{Inspection, InspectionTarget};
pub use objects::log_selection::OperatorLogFilter;
pub use objects::observed::{
    BACKUPS_LABEL, ClusterSnapshot, FailedRead, JOBS_LABEL, LEASE_LABEL, Observed,
};
pub(crate) use parse::Peer;
pub use probe::comparison::ProbeSummary;
pub(crate) use probe::comparison::{Contradiction, Mismatch};
pub(crate) use probe::results::probe_notes;
pub use probe::results::{PROBE_LOG_NAME, error_lines, is_probe, probe_log_name, scan_probe};
pub(crate) use remedy::advice::Check;
pub use remedy::decision::{Decision, Intent, NextStep, decide_remedy};
pub use remedy::recovery_groups::{DeclaredEndpoints, RecoveryNeed, group_recoveries};
pub use scan::scanner::Scanner;
pub use settings::failing_storage::live_storage_name;
pub use settings::settings_evidence::{
    CommitSummary, DeclaredStorage, EarlierSettings, SettingsEvidence, SettingsHistory,
};
pub use settings::storage_settings::{StorageSettings, is_same_server};
pub(crate) use settings::worked_before::WorkedBefore;
pub use settings::worked_before::{TrackRecord, needs_git_history};
pub use text::encoding_check::EncodingCheck;
pub use text::masker::Masker;
pub(crate) use weigh::suspect::Citation;
pub use weigh::suspect::Suspect;

pub use crate::model::cause::{Cause, Confidence, Remedy, Side};
