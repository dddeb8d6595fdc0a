//! The main story and the main refusals of each command, and the tests of the adapters. They use
//! real `git`, and fake API servers, forges and storages.
//!
//! `cargo test` runs them, and must end within five minutes on two cores. Further cases belong in
//! `tests/long`. `cargo test --test fast plan::` runs the tests of one folder.

mod advance;
mod backups;
mod build;
mod check;
mod cli;
mod demo;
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
mod secrets;
mod setup;
mod status;
#[path = "../support/mod.rs"]
mod support;
mod verify;
mod withdraw;
