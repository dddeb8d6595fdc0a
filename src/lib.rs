//! leeward moves the backups of Percona XtraDB Cluster to another storage by pull request when
//! their storage fails.
//!
//! The pure decisions are in `leeward_core`, whose modules are re-exported here. This crate adds
//! the I/O:
//!
//! - The adapters [`git`], [`builder`], [`kubernetes`], [`forge`] and [`s3`] talk to external
//!   systems.
//! - `state` reads the repository and connects to the clusters, once for each command.
//! - [`workflow`] combines that state with the decisions.
//! - [`cli`] parses the command line, [`commands`] calls the workflows, and [`console`] prints the
//!   results.
//!
//! The other modules support these:
//!
//! - `net` sends HTTP requests, `system` writes files and runs other programs, and `threads` runs
//!   work in parallel.
//! - `errors` converts errors, and [`verbose`] logs each request.
//! - `stand_ins` has the servers of the demo.
//! - `compat` has the released items that leeward no longer uses.
//!
//! Items that are hidden from this documentation are not an interface, and can change in any release.

pub mod builder;
pub mod cli;
pub mod commands;
mod compat;
pub mod console;
mod errors;
pub mod forge;
pub mod git;
pub mod kubernetes;
mod net;
pub mod s3;
mod stand_ins;
mod state;
mod system;
mod threads;
pub mod verbose;
pub mod workflow;

pub use leeward_core::{
    advance, backups, diagnose, discovery, failure, fleet, integrity, lifecycle, model, plan,
    preview, publish, readiness, redact, render, report, setup, suggestion, verify,
};
use leeward_core::{
    backup_review, direct_script, drill, keys, next_step, source_proof, version_check,
};
/// The built-in implementation of kustomize.
pub use leeward_kustomize as kustomize;
