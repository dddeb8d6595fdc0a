//! Runs `leeward propose` on the sample cluster of every supported operator version.
//!
//! The real kustomize builds each proposal. The result must be valid for the CRD of that version,
//! and must satisfy the invariants from docs/operator.md 0. The samples and CRDs come from the data
//! set `pxc-operator`.

#![expect(clippy::print_stderr, reason = "the tests print how much they checked")]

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
