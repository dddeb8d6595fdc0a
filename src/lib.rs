//! leeward keeps the backups of Percona XtraDB Cluster flowing when the backup target is gone, by pull request.
//!
//! `leeward_core` decides. This package is what reaches outside: [`git`], [`build`] (the builder that is a program), [`cluster`] (the
//! API server), [`forge`] (pull requests) and [`s3`] (probes).
//! [`recovery`] puts them together, from a request to a proven result; [`commands`] is the glue, one file a verb.

pub mod build;
pub mod cli;
pub mod cluster;
pub mod commands;
pub mod console;
pub mod forge;
pub mod git;
mod http_client;
mod process;
pub mod recovery;
pub mod s3;
pub mod sites;
pub mod verbose;

pub use leeward_core::{
    backups, diagnose, failure, fleet, model, plan, preview, publish, redact, render, report, survey, verify,
};
/// The built-in builder.
pub use leeward_kustomize as kustomize;
