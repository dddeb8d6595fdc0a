//! Repeats the flags of the current run in a suggested command.

use leeward_core::redact;
use leeward_core::suggestion::{Arguments, Subcommand, placeholder};
use serde::Serialize;
use serde_json::Value;

use super::command_line::PROGRAM;

/// Returns the flags in `args` that `subcommand` also accepts, without default values and with
/// secrets redacted.
///
/// `args` is a struct of parsed flags. Its serialized field names have to match clap's argument
/// ids.
pub(crate) fn repeat_flags(subcommand: Subcommand, args: &impl Serialize) -> Arguments {
    // Serializing fails for a path that is not UTF-8. A placeholder shows that flags are missing.
    let Ok(fields) = serde_json::to_value(args) else {
        return Arguments::new().operand(placeholder("..."));
    };

    let accepted_args = PROGRAM
        .find_subcommand(subcommand.name())
        .into_iter()
        .flat_map(clap::Command::get_arguments);

    let mut flags = Arguments::new();
    for arg in accepted_args {
        let name = format!("--{}", arg.get_long().unwrap_or_default());
        // Indexing gives `Null` for a flag that `args` does not have.
        let values = match &fields[arg.get_id().as_str()] {
            Value::Array(values) => values.as_slice(),
            value => std::slice::from_ref(value),
        };

        for value in values {
            let text = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            let is_default = arg
                .get_default_values()
                .iter()
                .any(|default| *default == *text);

            flags = match value {
                Value::Null => flags,
                Value::Bool(is_set) => flags.switch_if(&name, *is_set),
                _ if is_default => flags,
                _ => flags.flag(&name, text),
            };
        }
    }

    flags.redact(&redact::redact_url_credentials);
    flags
}
