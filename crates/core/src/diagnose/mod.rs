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
mod diagnosis;
mod endpoint_mistakes;
mod evidence;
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
mod ranking;
mod redact_object;
mod scanner;
mod signature;
mod suspect;
#[cfg(test)]
mod tests;
mod triggers;
mod unrestorable;
mod unused_storages;
mod uploads;

pub use advice::{Advice, Check};
pub use cause::{Cause, Confidence, Remedy, Side};
pub use diagnosis::{Diagnosis, OtherFailure, diagnose, failing_storage};
pub use evidence::{ContainerLogId, Evidence, Log, LogContext, LogOrigin, PodRole};
pub use failure_context::{FailureContext, FailurePeriod, LastGoodBackup, PendingDeletion};
pub use log_selection::OperatorLogFilter;
pub use masker::Masker;
pub use observed::{BACKUPS_LABEL, ClusterSnapshot, FailedRead, Observed};
pub use parse::{Client, ErrorFields, Step};
pub use probe::{PROBE_LOG_NAME, error_lines, is_probe, probe_log_name, scan_probe};
pub use probe_comparison::{Contradiction, Mismatch, ProbeSummary};
pub use scanner::Scanner;
pub use suspect::{Citation, Suspect};
