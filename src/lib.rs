//! leeward moves the backups of Percona XtraDB Cluster to another storage by pull request when
//! their storage fails.
//!
//! This crate is the program. It connects the decisions in [`leeward_core`] with the external
//! systems in [`leeward_adapters`], and exports only what `main` and the tests need.
//!
//! - `program` is one run: `cli` parses the command line, `commands` calls a workflow, and
//!   `console` prints the result.
//! - `workflow` combines the state with the decisions.
//! - `state` reads the repository and connects to the clusters, once for each command.
//! - `verbose` logs each request.
//! - `stand_ins` has the servers of the demo.

mod cli;
mod commands;
mod console;
mod program;
mod stand_ins;
mod state;
mod verbose;
mod workflow;

pub use cli::{command_definition, validate_arguments};
pub use program::run;
