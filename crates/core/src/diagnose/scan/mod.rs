//! Finds the lines of a log that match a signature (a known message pattern).

mod jobs;
mod last_lines;
pub(super) mod line_match;
mod line_order;
pub(super) mod line_subject;
pub(super) mod reconciled;
pub(super) mod scanner;
mod successes;
pub(super) mod triggers;
pub(super) mod uploads;
