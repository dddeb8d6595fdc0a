//! The flags on the command line, without those that variables set. A suggested command has to repeat
//! only these, because it runs in the same environment.

use clap::{Arg, ArgMatches, Command};
use leeward_core::redact::{redact_url_credentials, sanitize_line};
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

use super::command_line::PROGRAM;
use super::flag_rules;
use super::matches::{is_on_command_line, long_name};

/// The ids of the flags that say where and with which rights leeward works. Each comes after those
/// that it needs.
const CARRIED_FLAGS: [&str; 9] = [
    "context",
    "kubeconfig",
    "read_secrets",
    "builder",
    "pr",
    "forge",
    "remote",
    "reviewer",
    "no_sign",
];

/// A command as the user has typed it, with secrets redacted and without the flags for its output.
#[derive(Debug, Clone, Default)]
pub(crate) struct TypedCommand {
    /// Empty if the caller has not parsed a command line.
    name: String,
    pub(crate) flags: Arguments,
    /// A sentence for each flag that the other flags leave without effect.
    pub(crate) warnings: Vec<String>,
}

impl TypedCommand {
    pub(super) fn from_matches(program: &Command, matches: &ArgMatches) -> Self {
        let Some((name, matches)) = matches.subcommand() else {
            return Self::default();
        };
        let command = program.find_subcommand(name).expect("clap matched it");

        let is_typed =
            |arg: &&Arg| !arg.is_global_set() && is_on_command_line(matches, arg.get_id().as_str());
        let mut typed: Vec<&Arg> = command.get_arguments().filter(is_typed).collect();
        typed.sort_by_key(|arg| matches.index_of(arg.get_id().as_str()));

        let mut flags = Arguments::new();
        for arg in typed {
            flags = flags.append(&repeat_argument(arg, matches));
        }
        flags.redact(&redact_url_credentials);

        Self {
            name: name.to_owned(),
            flags,
            warnings: flag_rules::describe_unused_flags(name, matches),
        }
    }

    /// Returns this command with `correction` in place of the flags that it replaces or excludes.
    pub(crate) fn corrected(&self, correction: &Arguments) -> Option<SuggestedCommand> {
        let command = match self.name.as_str() {
            "drill" => SuggestedCommand::drill(),
            name => {
                let mut subcommands = Subcommand::ALL.into_iter();
                SuggestedCommand::leeward(subcommands.find(|known| known.name() == name)?)
            }
        };

        let is_corrected = |name: &str| correction.has_flag(name);
        let excluded: Vec<&str> = self
            .flags
            .flag_names()
            .filter(|name| flag_rules::excludes(&self.name, name, is_corrected))
            .collect();
        Some(
            command
                .append(&self.flags)
                .without(&excluded)
                .replace_flags(correction),
        )
    }

    /// Adds the flags of [`CARRIED_FLAGS`] that `command` lacks and can use.
    pub(crate) fn carry_into(&self, mut command: SuggestedCommand) -> SuggestedCommand {
        let Some(subcommand) = command.subcommand() else {
            return command;
        };
        // A context would make these read a cluster instead of a file or an address.
        let sources = [Flag::LOG, Flag::EVIDENCE, Flag::PROBE, Flag::URL];
        if sources.iter().any(|flag| command.has_flag(flag)) {
            return command;
        }

        let definition = PROGRAM.find_subcommand(subcommand.name());
        for id in CARRIED_FLAGS {
            let name = long_name(id);
            let mut accepted = definition.into_iter().flat_map(Command::get_arguments);
            // In other commands, `--pr` means something else.
            let is_accepted = accepted.any(|arg| arg.get_id() == id)
                && (id != "pr" || (subcommand == Subcommand::Propose && self.name == "propose"));
            if is_accepted
                && !command.has_flag(&name)
                && flag_rules::allows(subcommand.name(), &name, |other| command.has_flag(other))
            {
                command = command.append(&self.flags.clone().only(&[&name]));
            }
        }
        command
    }
}

fn repeat_argument(arg: &Arg, matches: &ArgMatches) -> Arguments {
    let raw = matches.get_raw(arg.get_id().as_str()).into_iter().flatten();
    let values = raw.map(|value| value.to_string_lossy().into_owned());
    let Some(long) = arg.get_long() else {
        return values.fold(Arguments::new(), Arguments::operand);
    };

    let name = format!("--{long}");
    let mut values: Vec<String> = values.filter(|_| arg.get_action().takes_values()).collect();
    // The value of `--probe` and of `--delete-script` is optional.
    if arg
        .get_num_args()
        .is_some_and(|count| count.min_values() == 0)
    {
        values.retain(|value| !value.is_empty());
    }
    if values.is_empty() {
        return Arguments::new().switch(&name);
    }

    values.into_iter().fold(Arguments::new(), |flags, value| {
        if name == Flag::REASON.name() {
            flags.flag(&name, sanitize_line(&value))
        } else {
            flags.flag(&name, value)
        }
    })
}
