//! One module per command. Each turns flags into a request, calls a workflow, and formats its
//! report.
//!
//! `dispatch` calls the module of the parsed command. Commands return their output, and `main` prints it.

mod advance;
mod backups;
mod build;
mod check;
mod command_output;
mod comment;
mod complete;
mod context;
mod demo;
mod diagnose;
mod diagnosed_recovery;
mod dispatch;
mod drill;
mod error_advice;
mod hidden_settings;
mod init;
mod key;
mod live_diagnosis;
mod monitoring;
mod outputs;
mod plan;
mod preview;
mod propose;
mod rbac;
mod recovery;
mod recovery_output;
mod reference;
mod repair;
mod session;
mod status;
mod verify;
mod withdraw;

pub(crate) use command_output::{CommandOutput, SCREEN_END};
pub(crate) use complete::complete;
pub(crate) use dispatch::{execute, is_in_repository, load_settings};
pub(crate) use error_advice::ErrorAdvice;
pub(crate) use hidden_settings::unknown_source_note;
