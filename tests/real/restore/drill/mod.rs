//! Runs `leeward drill` with a read-only key, under the account that `leeward rbac` prints.
//!
//! The real operator restores into the copy, whose data is in a second MySQL server. Site `us` has
//! a cluster with the same name, and no operator.
//!
//! The tests reset the passwords in place of the prepare Job, turn off the retries of a failed Job,
//! and reach timeouts with `LEEWARD_NOW`.

pub(crate) mod bad_backups;
pub(crate) mod bad_setup;
mod commands;
mod environment;
pub(crate) mod interruptions;
pub(crate) mod passing;
mod pods;
mod proxy;
pub(crate) mod sql_checks;
