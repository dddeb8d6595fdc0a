//! Proves a backup by letting the operator restore it into a temporary *copy* of its cluster.
//!
//! The objects in the drill namespace are the only state. [`decide`] derives the next step from
//! them, so a run can stop at any point, and several can overlap:
//!
//! | Found | Step |
//! | --- | --- |
//! | nothing, and a cluster is due (`queue`) | Check its backup (`source`, `plan`), and create the copy (`copy`). |
//! | a ready copy | Plan again, and create the Restore, which stores the expectation. |
//! | a successful Restore | Create the Job that checks the data (`check_job`). |
//! | a verdict, a failure or a timeout | Find the cause (`obstacle`, `diagnosis`), and record the result. |
//! | a recorded result | Delete the objects (`objects`). |

mod cause;
mod check_job;
mod copy;
mod decision;
mod diagnosis;
mod dry_run;
mod objects;
mod obstacle;
mod operator;
mod plan;
mod queue;
mod source;
#[cfg(test)]
mod tests;

pub(crate) use cause::DrillCause;
pub use check_job::build_check_job;
pub use decision::{Action, Step, decide};
pub use diagnosis::{BackupAfterFailure, diagnose_restore};
pub use dry_run::{DeclaredSource, hide_in_restore};
pub use objects::{DrillObjects, Removal};
pub use operator::install_operator_command;
pub(crate) use plan::Expectation;
pub use plan::{BackupEvidence, DrillPlan};
pub use queue::Queue;
pub use source::{DrillSource, supports_drills};
