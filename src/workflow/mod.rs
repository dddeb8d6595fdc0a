//! The work behind the commands, with one module for each. A workflow takes values from `state`,
//! lets `leeward_core` decide, writes through the adapters, and returns a report.
//!
//! `recovery` is the planner that `plan`, `propose`, `advance` and `check` share, and `shared` has
//! the smaller steps of several commands. Workflows know no command-line types.

pub(crate) mod advance;
pub(crate) mod backups;
pub(crate) mod build;
pub(crate) mod check;
pub(crate) mod completion;
pub(crate) mod diagnose;
pub(crate) mod drill;
pub(crate) mod keys;
pub(crate) mod plan;
pub(crate) mod preview;
pub(crate) mod propose;
pub(crate) mod recovery;
pub(crate) mod setup;
pub(crate) mod shared;
pub(crate) mod status;
pub(crate) mod verify;
pub(crate) mod withdraw;
