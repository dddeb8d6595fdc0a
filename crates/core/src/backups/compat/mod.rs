//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items: it decides with [`DeletionReview`](super::DeletionReview), and prints a script.

mod commands;
mod request;

pub use commands::{BackupDeletion, DeletionBlocker, deletion_hint, plan_deletions};
pub use request::{DeletionDecision, DeletionRequest, KeptRestorePoints};

#[cfg(test)]
mod tests;
