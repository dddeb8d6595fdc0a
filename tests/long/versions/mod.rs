//! Runs `leeward propose` on a cluster of every supported operator version.
//!
//! The real kustomize builds each proposal. The result must be valid for the schema of that version,
//! and must satisfy the invariants from docs/internals/operator.md 0. Most tests use a small
//! cluster and the embedded schemas. Only the comparisons with upstream samples and CRDs need
//! optional test data.

mod built_root;
mod embedded_fields;
mod existing_storage;
mod invariants;
mod matrix;
mod repository;
mod samples;
mod scenario;
mod second_incident;
mod tables;
mod templates;
mod validator;
mod version_pairs;
