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
mod compat;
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

pub use command_output::{CommandOutput, SCREEN_END};
pub use compat::{adapt_hint, apply_settings, has_repository, run};
pub use complete::complete;
#[doc(hidden)]
pub use dispatch::{execute, is_in_repository, load_settings};
#[doc(hidden)]
pub use error_advice::ErrorAdvice;
#[doc(hidden)]
pub use hidden_settings::unknown_source_note;
