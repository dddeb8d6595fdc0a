//! Defines and parses the command line. [`crate::commands`] acts on the result.
//!
//! clap turns the doc comments of commands, flags and values into help text. Scripts depend on the
//! names of flags and variables (see `docs/reference/command-line.md`). Field names are clap's
//! argument ids, which other modules refer to.
//!
//! The program parses a `CommandLine`. [`Cli`] is its released form, which has only the commands and
//! flags of version 0.4.0.

mod advance;
mod api_server;
mod backups;
mod build;
mod check;
mod command_line;
mod compat;
mod demo;
mod diagnose;
mod drill;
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
mod renamed_flags;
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

pub use advance::AdvanceArgs;
pub use api_server::ApiServerArgs;
#[doc(hidden)]
pub use backups::BackupsFlags;
pub use build::{BuildArgs, BuilderArgs, LoadRestrictor};
pub use check::CheckArgs;
#[doc(hidden)]
pub use command_line::{CommandArgs, CommandLine};
pub use compat::{BackupsArgs, Cli, CliCommand, PreviewArgs};
pub use demo::DemoArgs;
pub use diagnose::{AccessArgs, DiagnoseArgs, EvidenceArgs, SubjectArgs};
#[doc(hidden)]
pub use drill::DrillArgs;
pub use init::{InitArgs, RbacArgs, SetupArgs};
pub use key::KeyArgs;
pub use output::{Color, Format};
#[doc(hidden)]
pub use preview::PreviewFlags;
pub use preview::{ChangeArgs, DryRunArg, LiveArgs, SecretsArg};
pub use probe::ProbeArgs;
pub use publish::{CommentArgs, PipelineArgs, PullArgs, PushArgs};
pub use recovery::{
    Activation, IncidentArgs, PlanArgs, ProposeArgs, RecoveryArgs, RepairArgs, RepositoryArgs,
    SelectionArgs, TargetArgs,
};
pub use repeat::repeat_flags;
pub use schema::SchemaArg;
pub use status::{ClockArgs, IncidentFilterArgs, StatusArgs, StatusForgeArgs};
#[doc(hidden)]
pub use typed_flags::TypedCommand;
pub use verify::{
    BackupArgs, ProposalArgs, VerifyArgs, VerifyLiveArgs, VerifySecretsArg, WaitArgs,
};
pub use withdraw::WithdrawArgs;
