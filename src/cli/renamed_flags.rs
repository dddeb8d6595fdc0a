//! Flags that have a new name, because the older one means something else in another command.
//!
//! A clap alias has no variable of its own, so each name is a separate argument. Commands read
//! only the field of the older name.

use clap::ArgMatches;
use serde_json::Value;

use super::matches::{is_from_variable, is_on_command_line, long_name};

/// Returns the argument ids of the new and the older name of each renamed flag.
fn renamed_flags(command: &str) -> &'static [(&'static str, &'static str)] {
    match command {
        "backups" => &[("copy_endpoint", "endpoint")],
        "key" => &[("local_endpoint", "endpoint")],
        "preview" => &[("server_dry_run", "dry_run")],
        "status" => &[("show_pr", "pr")],
        "verify" => &[("wait_timeout", "timeout"), ("test_storage", "storage")],
        _ => &[],
    }
}

/// Returns the older names of the flags for which `is_given` holds.
pub(super) fn older_names(command: &str, is_given: impl Fn(&str) -> bool) -> Vec<String> {
    let flags = renamed_flags(command).iter();
    flags
        .filter(|(new, _)| is_given(&long_name(new)))
        .map(|(_, older)| long_name(older))
        .collect()
}

/// Returns a flag whose variable is overridden under the flag's other name. The command line takes
/// precedence, and then the variable of the new name.
pub(super) fn find_variable_to_ignore(command: &str, matches: &ArgMatches) -> Option<&'static str> {
    for &(new, older) in renamed_flags(command) {
        if is_from_variable(matches, new) && is_on_command_line(matches, older) {
            return Some(new);
        }
        let has_new_name = is_from_variable(matches, new) || is_on_command_line(matches, new);
        if has_new_name && is_from_variable(matches, older) {
            return Some(older);
        }
    }

    None
}

/// Moves each value to its new name in the serialized `fields` of a command, so that a suggested
/// command has the names that the help shows.
pub(super) fn use_new_names(command: &str, fields: &mut Value) {
    // With `--bucket`, the `--endpoint` of `key` defines a storage, and is not an older name.
    if command == "key" && !fields["bucket"].is_null() {
        return;
    }

    for &(new, older) in renamed_flags(command) {
        if let Some(value) = fields.get_mut(older).map(Value::take) {
            fields[new] = value;
        }
    }
}
