//! The forge room against servers that check every request against the published APIs, and that fail in every way.
//! Must never reach a real network: everything is on 127.0.0.1.

mod children;
mod comments;
mod failures;
mod gitea;
mod github;
mod gitlab;
mod hub;
mod hygiene;
mod keeping;
mod known;
mod lab;
mod limits;
pub(crate) mod model;
mod pipeline;
mod program;
mod races;
pub(crate) mod server;
pub(crate) mod setting;
pub(crate) mod site;
mod tea;
mod verbose;
mod withdraw;
