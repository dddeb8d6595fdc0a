//! Finds out why backups fail.
//!
//! The caller collects [`Evidence`]: logs read with a [`Scanner`], probes of the storages, and
//! Kubernetes objects. [`diagnose`] returns the most likely [`Cause`], a confidence, and the log
//! lines that support it. The cause determines the remedy, so a wrong key must not be mistaken for
//! an unreachable storage.
//!
//! This module does no I/O and does not depend on [`crate::plan`].

mod advice;
mod cause;
mod chronology;
mod classify;
pub mod clock;
mod clue_advice;
mod decision;
mod diagnosis;
mod endpoint_mistakes;
mod evidence;
mod failing_storage;
mod failure_context;
mod history;
mod judge;
mod line_decoder;
mod line_match;
mod line_subject;
mod line_text;
mod log_metadata;
#[cfg(test)]
mod log_properties;
mod log_selection;
mod log_time;
mod masker;
mod meaning;
mod object_logs;
mod observed;
mod obstacle;
mod outcome;
mod parse;
mod paste;
mod probe;
mod probe_comparison;
#[cfg(test)]
mod properties;
mod quote;
mod ranking;
mod recovery_groups;
mod redact_object;
mod repair;
mod scanner;
mod settings_evidence;
mod signature;
mod storage_settings;
mod suspect;
#[cfg(test)]
mod tests;
mod triggers;
mod unrestorable;
mod unused_storages;
mod uploads;
mod waiting;
mod worked_before;

pub use advice::{Advice, Check};
pub use cause::{Cause, Confidence, Remedy, Side};
pub use decision::{Decision, Intent, NextStep, decide};
pub use diagnosis::{Diagnosis, OtherFailure, diagnose, diagnose_probe, failing_storage};
pub use evidence::{ContainerLogId, Evidence, Log, LogContext, LogOrigin, PodRole};
pub use failing_storage::live_storage_name;
pub use failure_context::{FailureContext, FailurePeriod, LastGoodBackup, PendingDeletion};
pub use log_selection::OperatorLogFilter;
pub use masker::Masker;
pub use observed::{BACKUPS_LABEL, ClusterSnapshot, FailedRead, JOBS_LABEL, LEASE_LABEL, Observed};
pub use parse::{Client, ErrorFields, Step};
pub use probe::{PROBE_LOG_NAME, error_lines, is_probe, probe_log_name, scan_probe};
pub use probe_comparison::{Contradiction, Mismatch, ProbeSummary};
pub use recovery_groups::{DeclaredEndpoints, RecoveryGroup, RecoveryNeed, group_recoveries};
pub use scanner::Scanner;
pub use settings_evidence::{
    CommitSummary, DeclaredStorage, EarlierSettings, SettingsEvidence, SettingsHistory,
};
pub use storage_settings::{SettingChange, StorageSettings, is_same_server};
pub use suspect::{Citation, Suspect};
pub use worked_before::{TrackRecord, WorkedBefore, needs_git_history};
