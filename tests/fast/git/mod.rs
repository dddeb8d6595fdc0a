//! Tests of the Git adapter, `leeward_adapters::git`. The `git` program sets up the repositories and checks
//! the results.

mod base;
mod child_process;
mod commit;
mod manual_commits;
mod merge_history;
mod open;
mod propose;
mod push;
mod signing;
mod tree;
mod write_failures;
