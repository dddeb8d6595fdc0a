//! Further tests of the builders, with external programs, remote bases and public repositories.

mod corpus;
mod external;
mod remote;

use leeward_adapters::builder::{Builder, BuilderChoice};

use crate::support::repo;

/// Returns a builder that runs the `kustomize` or `kubectl` in `PATH`.
fn external_builder() -> Builder {
    Builder::new(BuilderChoice::Binary, Some(repo::search_path().as_os_str()))
}
