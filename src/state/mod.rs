//! Reads the repository and connects to the clusters, once for each command.
//!
//! - A [`Workspace`] is where a command starts. It hands out the other values.
//! - A [`Deployment`] has the roots, clusters and settings of one commit.
//! - [`incidents::Incidents`] has the merged and the proposed incidents.
//! - [`Sites`] connects to the API servers, and observes the clusters there.
//!
//! No other layer opens a repository, creates a builder or connects to an API server. What cannot be
//! read stays in the value, and the caller decides whether that ends the command.

pub(crate) mod changes;
pub(crate) mod config;
pub(crate) mod credentials_file;
pub(crate) mod deployment;
pub(crate) mod files;
pub(crate) mod incidents;
mod live_clusters;
mod options;
mod probe_cache;
mod remotes;
pub(crate) mod settings;
mod shared_repository;
pub(crate) mod sites;
pub(crate) mod source_proof;
pub(crate) mod unread;
mod workspace;

pub(crate) use deployment::Deployment;
pub(crate) use live_clusters::Declared;
pub(crate) use options::{BuildOptions, RepositoryOptions};
pub(crate) use probe_cache::ProbeCache;
pub(crate) use sites::Sites;
pub(crate) use workspace::Workspace;
