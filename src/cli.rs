//! Defines and parses the command line. [`crate::commands`] acts on the result.
//!
//! clap turns the doc comments of commands, flags and values into help text. Scripts depend on the
//! names of flags and variables (see `docs/reference/command-line.md`). Field names are clap's
//! argument ids, which other modules refer to.

mod advance;
mod api_server;
mod backups;
mod build;
mod check;
mod command_line;
mod demo;
mod diagnose;
mod drill;
mod dry_run;
mod duration;
mod flag_rules;
mod help;
mod init;
mod key;
mod matches;
mod output;
mod parse;
mod preview;
mod probe;
mod publish;
mod recovery;
mod repair_rules;
mod repeat;
mod rotation_rules;
mod schema;
mod settings;
mod shared_variables;
mod status;
mod typed_flags;
mod verify;
mod withdraw;

#[cfg(test)]
mod tests;

pub(crate) use advance::AdvanceArgs;
pub(crate) use api_server::ApiServerArgs;
pub(crate) use backups::BackupsArgs;
pub(crate) use build::BuildArgs;
pub(crate) use check::CheckArgs;
pub use command_line::command_definition;
pub(crate) use command_line::{CommandArgs, CommandLine};
pub(crate) use demo::DemoArgs;
pub(crate) use diagnose::DiagnoseArgs;
pub(crate) use drill::DrillArgs;
pub(crate) use dry_run::is_dry_run_requested;
pub(crate) use init::{InitArgs, RbacArgs};
pub(crate) use key::KeyArgs;
pub(crate) use output::{Color, Format};
pub use parse::validate_arguments;
pub(crate) use preview::{PreviewArgs, SecretsArg};
pub(crate) use probe::ProbeArgs;
pub(crate) use publish::{CommentArgs, PipelineArgs};
pub(crate) use recovery::{
    Activation, IncidentArgs, PlanArgs, ProposeArgs, RecoveryArgs, TargetArgs,
};
pub(crate) use repeat::repeat_flags;
pub(crate) use schema::SchemaArg;
pub(crate) use status::StatusArgs;
pub(crate) use typed_flags::TypedCommand;
pub(crate) use verify::{VerifyArgs, VerifySecretsArg};
pub(crate) use withdraw::WithdrawArgs;
