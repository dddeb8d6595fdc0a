//! The work behind the commands. A workflow takes a request, reads Git, Kubernetes and S3 through
//! the adapters, lets `leeward_core` decide, and returns a report. Workflows know no command-line
//! types and can call each other.

pub(crate) mod advance;
pub(crate) mod all_clusters;
pub(crate) mod backups;
pub(crate) mod build;
pub(crate) mod check;
pub(crate) mod cluster_lookup;
pub(crate) mod comments;
pub(crate) mod completion;
pub(crate) mod declared_clusters;
pub(crate) mod diagnose;
pub mod errors;
pub(crate) mod files;
pub(crate) mod forges;
pub(crate) mod incidents;
pub(crate) mod integrity;
pub(crate) mod keys;
pub(crate) mod live_cluster;
mod memo;
mod options;
mod output_files;
pub mod plan;
pub mod preview;
mod probes;
pub mod propose;
pub mod recovery;
pub(crate) mod reverted;
pub(crate) mod roots;
pub mod settings;
pub(crate) mod setup;
pub mod sites;
pub(crate) mod status;
pub(crate) mod unread;
pub(crate) mod verify;
pub(crate) mod withdraw;

pub use options::{BuildOptions, RepositoryOptions};
