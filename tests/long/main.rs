//! The tests without real components that `.ci/run all` adds to those of `cargo test`.
//!
//! A folder that also exists in `tests/fast` has the further cases of that command or adapter.
//! The others run whole incidents, recordings, generated repositories, fuzzed files, public corpora
//! and every operator version.
//!
//! `cargo test --test long plan::` runs the tests of one folder. A test that generates its input
//! runs a few fixed seeds, and its module names the environment variables for a longer run.

mod advance;
mod backups;
mod build;
mod check;
mod cli;
mod corpus;
mod corpus_edit;
mod demo;
mod deployers;
mod diagnose;
mod follow;
mod forge;
mod fuzz;
mod git;
mod helm;
mod key;
mod mutation;
mod plan;
mod preview;
mod project;
mod properties;
mod propose;
mod provenance;
mod reads;
mod recorded;
mod reference_build;
mod released;
mod secrets;
mod setup;
mod status;
#[path = "../support/mod.rs"]
mod support;
mod verify;
mod versions;

use std::process::Command;

use crate::support::repo::Run;

/// Runs leeward without also running the commands that it suggests. Use it when another run has
/// already checked them.
fn run_without_suggestion_check(command: &mut Command) -> Run {
    Run::from_output(command.output().unwrap())
}
