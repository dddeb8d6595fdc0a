//! The tests of a working day: the built program over whole repositories, and the rooms against real `git`, played API
//! servers, forges and storages. `cargo test --test fast flow::` runs those of one folder.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail as tests do")]

mod action;
mod cluster;
mod flow;
mod forge;
mod it;
mod program;
mod push;
mod repo;
mod script;
mod skip;
mod two_sites;
mod verify;
mod world;
