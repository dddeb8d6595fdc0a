//! Tests of the two ways to build a kustomization: the built-in builder, and an external `kustomize` or `kubectl`.

mod builtin;
mod command;
mod comparison;
mod corpus;
mod external;

use leeward::builder::{Builder, Choice};

use crate::support::repo;

/// Returns a builder that runs the `kustomize` or `kubectl` in `PATH`.
fn external_builder() -> Builder {
    Builder::new(Choice::Binary, Some(repo::path().as_os_str()))
}
