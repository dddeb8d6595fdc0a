//! Turns a recovery plan into files: the overlay, and the smallest edit of the user's files that
//! activates it.
//!
//! [`proof`] then checks that the build of these files matches the plan. Nothing here uses Git, the
//! network, the clock or the terminal.

pub mod copy;
pub mod deletion;
pub mod json_patch;
pub mod manual;
pub mod manual_findings;
pub mod merge_patch;
pub mod overlay;
pub mod patch;
pub mod proof;
pub mod rbac;
mod rclone_environment;
pub mod rebase;
pub mod restore;
pub mod restore_steps;
pub mod setup;
pub(crate) mod template;
pub mod values_edit;
pub mod values_text;
pub mod variables;
pub mod yaml_edit;
