//! The cluster room against an API server that plays a script, and that fails in every way there is.
//! Must never reach a real network: everything is on 127.0.0.1.

mod access;
mod bodies;
mod diagnosed;
mod dry_runs;
mod environment;
pub(crate) mod incident;
mod listing;
mod lists;
mod logs;
mod many;
mod probed;
mod proof;
mod revoked;
mod saved;
pub(crate) mod server;
pub(crate) mod setting;
pub(crate) mod static_api;
mod status;
mod unseen;
mod words;
mod writing;
