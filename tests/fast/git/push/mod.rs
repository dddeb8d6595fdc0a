//! Tests of pushing to real Git remotes, in a local folder or behind an HTTP server on loopback.
//!
//! For a long run of the races: `LEEWARD_PUSH_ROUNDS=200 cargo test --test fast push::races`.

mod environment;
mod manual_changes;
mod network_errors;
mod push_to;
mod races;
mod rejections;
mod remotes;
mod server;
pub(super) mod setup;
mod success;
