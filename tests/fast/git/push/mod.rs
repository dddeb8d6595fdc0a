//! Tests of pushing to real Git remotes, in a local folder or behind an HTTP server on loopback.

mod environment;
mod manual_changes;
mod network_errors;
mod push_to;
mod rejections;
mod remotes;
mod success;
