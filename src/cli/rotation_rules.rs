//! The rule for the flags of a key rotation, which shares `--credentials-secret` with the definition
//! of a new storage.
//!
//! Pipelines set `LEEWARD_*` variables for the target of a failover. A rotation refuses a target, so
//! those variables have to give way.

use clap::ArgMatches;
use leeward_core::model::incident::Action;

use super::matches::{find_on_command_line, is_from_variable, is_on_command_line, is_set};

/// The flags that name or define a target. The other parts of a definition require one of them.
const TARGET_FLAGS: &[&str] = &["endpoint", "size", "to"];

/// Returns a flag whose variable is meant for another action.
pub(super) fn find_variable_to_ignore(command: &str, matches: &ArgMatches) -> Option<&'static str> {
    if !matches!(command, "plan" | "propose") || !is_rotation(matches) {
        return None;
    }
    let mut flags = TARGET_FLAGS.iter().copied();
    flags.find(|flag| is_from_variable(matches, flag))
}

/// Returns whether the flags ask for a rotation: by `--action`, or by another Secret for an incident.
fn is_rotation(matches: &ArgMatches) -> bool {
    if find_on_command_line(matches, TARGET_FLAGS).is_some() {
        return false;
    }
    if let Some(action) = matches.get_one::<Action>("action") {
        return *action == Action::Rotate;
    }

    let defines_storage = is_set(matches, "endpoint") || is_set(matches, "size");
    is_set(matches, "incident")
        && is_on_command_line(matches, "credentials_secret")
        && !defines_storage
}
