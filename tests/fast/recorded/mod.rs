//! Compares everything that each command prints and changes with a recording.
//!
//! Other tests check single facts. These show that a refactoring changed nothing else. Each scenario
//! has a recording of its text and one of its JSON in `snapshots/`. To rewrite them, run the tests
//! with `INSTA_UPDATE=always`.

mod faults;
mod git_only;
mod incidents;
mod keys;
mod masks;
mod stored_backups;
mod transcript;
mod verdicts;
mod world;
