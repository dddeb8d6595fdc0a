//! Pushing against real `git` servers: `git http-backend` behind a small HTTP server that can be told to fail in the middle,
//! and bare repositories in a folder. Must never reach a real network: everything is on 127.0.0.1.
//! `LEEWARD_PUSH_ROUNDS=200 cargo test --test fast push::races -- --nocapture` is the long run of the races.

mod broken;
mod environment;
mod first;
mod people;
mod races;
mod refusals;
mod remotes;
mod server;
mod straight;
mod worker;
pub(crate) mod world;
