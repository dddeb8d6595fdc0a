//! leeward keeps the backups of Percona XtraDB Cluster flowing when the backup target is gone, by pull request.
//!
//! `leeward_core` decides. This package is what reaches outside: [`git`], [`builder`] (the builder that is a program), [`kubernetes`] (the
//! API server), [`forge`] (pull requests) and [`s3`] (probes).
//! [`workflow`] puts them together, from a request to a proven result; [`commands`] is the glue, one file a verb.

pub mod builder;
pub mod cli;
pub mod commands;
pub mod console;
pub mod forge;
pub mod git;
mod http_client;
pub mod kubernetes;
mod process;
pub mod s3;
pub mod verbose;
pub mod workflow;

pub use leeward_core::{
    backups, diagnose, discovery, failure, fleet, lifecycle, model, plan, preview, publish, redact, render, report,
    suggestion, verify,
};
/// The built-in builder.
pub use leeward_kustomize as kustomize;
