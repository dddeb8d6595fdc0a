//! Variables whose values differ between commands.
//!
//! Pipelines set a variable once for all jobs. A value that is meant for one command must neither
//! stop another command, nor let it read or write more.

use clap::builder::Resettable;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};

use super::matches::is_from_variable;
use crate::state::credentials_file::CredentialsFile;

/// The flags that fall back to their default if only another command accepts their variable's
/// value. Do not add a flag that limits a run, such as `--cluster`.
const FLAGS_WITH_FALLBACK: [&str; 2] = ["secrets", "timeout"];

pub(super) fn ignore_variable(arg: Arg) -> Arg {
    arg.env(Resettable::Reset)
}

pub(super) fn ignore_all_variables(program: Command) -> Command {
    program
        .mut_args(ignore_variable)
        .mut_subcommands(|command| command.mut_args(ignore_variable))
}

/// Makes each command ignore the values that clap would reject, but that another command accepts.
/// A value that no command accepts remains an error.
pub(super) fn ignore_values_of_other_commands(mut program: Command) -> Command {
    for flag in FLAGS_WITH_FALLBACK {
        let is_valid_somewhere = program
            .get_subcommands()
            .flat_map(Command::get_arguments)
            .any(|arg| arg.get_id() == flag && accepts_variable(arg));
        if !is_valid_somewhere {
            continue;
        }

        program = program.mut_subcommands(|command| {
            command.mut_args(|arg| {
                if arg.get_id() == flag && !accepts_variable(&arg) {
                    ignore_variable(arg)
                } else {
                    arg
                }
            })
        });
    }

    program
}

/// Returns whether the variable of `arg` is unset or has a valid value.
fn accepts_variable(arg: &Arg) -> bool {
    Command::new("leeward")
        .arg(arg.clone())
        .try_get_matches_from(["leeward"])
        .is_ok()
}

/// Returns a flag whose variable has a value that parses, but is meant for another command.
pub(super) fn find_variable_to_ignore(command: &str, matches: &ArgMatches) -> Option<&'static str> {
    let variable = |flag| {
        let value = matches.get_raw(flag)?.next()?.to_str()?;
        is_from_variable(matches, flag).then_some(value)
    };
    let names_storage = |value| CredentialsFile::parse(value).storage.is_some();

    match command {
        // A preview runs for any pull request, so it must not inherit the permission of `verify`.
        "preview" if variable("secrets") == Some("values") => Some("secrets"),
        // These commands would take `STORAGE=FILE` for a path, and `key` would create that file.
        "backups" | "key" | "verify" if variable("credentials").is_some_and(names_storage) => {
            Some("credentials")
        }
        // A pipeline that sets this for `propose` uses `key` only to test the key of a file.
        "key"
            if variable("pr").is_some()
                && matches.value_source("credentials") != Some(ValueSource::DefaultValue) =>
        {
            Some("pr")
        }
        _ => None,
    }
}
