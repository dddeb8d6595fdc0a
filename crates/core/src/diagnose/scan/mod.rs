//! Finds the lines of a log that match a signature (a known message pattern).

mod jobs;
pub(super) mod line_match;
pub(super) mod line_subject;
pub(super) mod scanner;
pub(super) mod triggers;
pub(super) mod uploads;
