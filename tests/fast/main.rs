//! The tests of a working day: the built program over whole repositories, and the rooms against real `git`, played API
//! servers, forges and storages. `cargo test --test fast flow::` runs those of one folder.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "helpers of tests fail as tests do"
)]

mod backups;
mod build;
mod cli;
mod diagnose;
mod forge;
mod git;
mod key;
mod kubernetes;
mod plan;
mod preview;
mod project;
mod propose;
mod status;
#[path = "../support/mod.rs"]
mod support;
mod verify;
mod withdraw;
