//! Describes the circumstances of a failure: since when it lasts, and what else blocks backups.

pub(super) mod failure_context;
mod obstacle;
pub(super) mod waiting;
