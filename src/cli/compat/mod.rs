//! The command line of version 0.4.0, for programs that use leeward as a library.
//!
//! These types are frozen, so they lack every newer command and flag. leeward itself uses
//! [`CommandLine`](super::CommandLine), which also does the work of the methods here.

mod conversions;
mod methods;
mod types;

pub use types::{BackupsArgs, Cli, CliCommand, PreviewArgs};
