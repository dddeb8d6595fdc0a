//! The everyday test suite. It runs the leeward binary on whole repositories, and its adapters
//! against real `git` and against fake API servers, forges and storages.
//!
//! `cargo test --test fast plan::` runs the tests of one folder.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "test helpers panic on failure, as tests do"
)]

mod advance;
mod backups;
mod build;
mod check;
mod cli;
mod demo;
mod deployers;
mod diagnose;
mod drill;
mod forge;
mod git;
mod key;
mod kubernetes;
mod plan;
mod preview;
mod project;
mod propose;
mod provenance;
mod reads;
mod recorded;
mod released;
mod secrets;
mod setup;
mod status;
#[path = "../support/mod.rs"]
mod support;
mod verify;
mod withdraw;
