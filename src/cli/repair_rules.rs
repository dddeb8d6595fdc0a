//! The rules for the flags of a repair, which shares `--endpoint`, `--region` and `--ca-secret`
//! with the definition of a new storage.
//!
//! Pipelines set `LEEWARD_*` variables for the target of a failover. Those must not become the new
//! values of the existing storage.

use std::sync::LazyLock;

use clap::ArgMatches;
use clap::error::ErrorKind;
use leeward_core::model::incident::Action;
use leeward_core::model::setting::Setting;
use leeward_core::suggestion::{Arguments, Flag};

use super::matches::{find_on_command_line, is_on_command_line, is_set, long_name};

const SHARED_FLAGS: &[&str] = &["endpoint", "region", "ca_secret"];
/// The flags that only the other actions use.
const TARGET_FLAGS: &[&str] = &[
    "to",
    "bucket",
    "prefix",
    "size",
    "storage_class",
    "credentials_secret",
    "key_expires",
    "retention",
];

/// Returns the ids of the flags that only a repair uses.
fn repair_flags() -> Vec<&'static str> {
    static IDS: LazyLock<Vec<String>> = LazyLock::new(|| {
        Setting::all()
            .filter(|setting| !setting.has_shared_flag())
            .map(|setting| setting.flag().0.trim_start_matches('-').replace('-', "_"))
            .collect()
    });
    IDS.iter().map(String::as_str).collect()
}

/// Returns whether the flags ask for a repair: by `--action`, or by a diagnosis and a new value.
pub(super) fn is_repair(command: &str, matches: &ArgMatches) -> bool {
    let has_typed_value = || {
        find_on_command_line(matches, SHARED_FLAGS).is_some()
            || find_on_command_line(matches, &repair_flags()).is_some()
    };
    may_repair(command, matches) && (is_set(matches, "action") || has_typed_value())
}

/// Like [`is_repair`], but also true if only the content of the diagnosis can tell.
fn may_repair(command: &str, matches: &ArgMatches) -> bool {
    if !matches!(command, "plan" | "propose") {
        return false;
    }

    if let Some(action) = matches.get_one::<Action>("action") {
        return *action == Action::Repair;
    }
    is_set(matches, "diagnosis") && !has_target(matches)
}

fn has_target(matches: &ArgMatches) -> bool {
    ["to", "bucket", "size", "credentials_secret"]
        .iter()
        .any(|flag| is_set(matches, flag))
}

/// Returns how to correct a command line that has flags of a repair, but does not ask for one.
pub(super) fn find_correction(command: &str, matches: &ArgMatches) -> Option<Arguments> {
    if !matches!(command, "plan" | "propose") || is_repair(command, matches) {
        return None;
    }
    find_on_command_line(matches, &repair_flags())?;

    if !is_set(matches, "action") && !has_target(matches) {
        return Some(Flag::ACTION.with(Action::Repair.as_str()));
    }
    let names = repair_flags().into_iter().map(long_name);
    Some(names.fold(Arguments::new(), |flags, name| flags.omit(&name)))
}

/// Returns a flag whose variable is meant for another action.
///
/// # Errors
/// Fails if a flag of a repair is typed for another action, or if a variable would turn off TLS or
/// the verification of certificates.
pub(super) fn find_variable_to_ignore(
    command: &str,
    matches: &ArgMatches,
) -> Result<Option<&'static str>, clap::Error> {
    if !matches!(command, "plan" | "propose") {
        return Ok(None);
    }
    let find_variable = |flags: &[&'static str]| {
        let mut flags = flags.iter().copied();
        flags.find(|flag| is_set(matches, flag) && !is_on_command_line(matches, flag))
    };

    if !is_repair(command, matches) {
        if let Some(flag) = find_on_command_line(matches, &repair_flags()) {
            let message = format!("the argument '{}' needs '--action repair'", long_name(flag));
            return Err(clap::Error::raw(
                ErrorKind::MissingRequiredArgument,
                message,
            ));
        }
        return Ok(find_variable(&repair_flags()));
    }

    let turns_off_tls = matches
        .get_one::<String>("verify_tls")
        .is_some_and(|value| value.eq_ignore_ascii_case("false"));
    if turns_off_tls && !is_on_command_line(matches, "verify_tls") {
        let message = "LEEWARD_VERIFY_TLS cannot turn verification off: use '--verify-tls false'";
        return Err(clap::Error::raw(ErrorKind::InvalidValue, message));
    }

    // With `LEEWARD_ACTION=repair`, the other variables describe that repair too.
    let is_action_from_variable = find_variable(&["action"]).is_some();
    if is_action_from_variable {
        let is_plain_http = (matches.get_one::<String>("endpoint"))
            .is_some_and(|url| url.to_ascii_lowercase().starts_with("http:"));
        if is_plain_http && !is_on_command_line(matches, "endpoint") {
            let message =
                "LEEWARD_ENDPOINT cannot select plain http for a repair: use '--endpoint'";
            return Err(clap::Error::raw(ErrorKind::InvalidValue, message));
        }
        return Ok(None);
    }
    Ok(find_variable(SHARED_FLAGS).or_else(|| find_variable(TARGET_FLAGS)))
}
