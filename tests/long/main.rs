//! Tests with many inputs: generated repositories, fuzzed files, public corpora and every operator
//! version.
//!
//! By default each test runs a few fixed seeds. Each module names the environment variables for a
//! longer run.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a panic in a helper fails the test"
)]

mod corpus;
mod corpus_edit;
mod fuzz;
mod helm;
mod mutation;
mod properties;
mod reference_build;
#[path = "../support/mod.rs"]
mod support;
mod versions;

use std::process::Command;

use crate::support::repo::Run;

/// Runs leeward without also running the commands that it suggests. Use it when another run has
/// already checked them.
fn run_without_suggestion_check(command: &mut Command) -> Run {
    Run::from_output(command.output().unwrap())
}
