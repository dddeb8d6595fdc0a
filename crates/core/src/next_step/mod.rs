//! Chooses what the user should do after a command, and converts that into a command line.
//!
//! Each public module takes the results of one command as plain values, and chooses a step.
//! [`Invocation::command`] converts a [`Step`] into a command that repeats the flags of the current
//! run. [`crate::report`] adds the explanations.

pub mod by_hand;
mod command;
pub mod diagnose;
pub mod key;
pub mod manual;
pub mod recovery;
pub mod status;
mod step;
#[cfg(test)]
mod tests;
pub mod verify;

pub use command::{Invocation, full_backup_command};
pub(crate) use step::BackupProof;
pub use step::{BackupChoice, Keys, Proposal, Step, Verification};
