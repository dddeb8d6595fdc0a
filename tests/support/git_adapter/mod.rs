//! Repositories and remotes for the tests of `leeward_adapters::git`.

pub(crate) mod fixture;
pub(crate) mod push_server;
pub(crate) mod push_setup;
