//! Tests `leeward preview` against a real API server. No GitOps controller runs here: see
//! `fidelity` for that.

pub(crate) mod benchmark;
pub(crate) mod connection_loss;
pub(crate) mod dry_run;
pub(crate) mod environment;
pub(crate) mod errors;
pub(crate) mod rbac;
pub(crate) mod repository;
pub(crate) mod schemas;
pub(crate) mod secrets;
mod tcp_proxy;
