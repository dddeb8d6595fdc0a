//! Compares what each command prints and changes with a recording.
//!
//! Other tests check single facts. These show that a refactoring changed nothing else. Each scenario
//! has one recording in `snapshots/`. To rewrite them, run the tests with `INSTA_UPDATE=always`.
//!
//! A reviewer has to read the recordings. So they have one text report of each command and one whole
//! JSON document of each kind, and only a [summary] of every other run.

mod faults;
mod git_only;
mod incidents;
mod keys;
mod masks;
mod stored_backups;
mod summary;
mod transcript;
mod verdicts;
mod world;
