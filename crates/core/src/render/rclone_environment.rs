//! Refuses the environment variables that could change what a script deletes or copies.
//!
//! rclone reads each of its flags from a variable too. For example, `RCLONE_INCLUDE` adds to the objects
//! that a step selects, and with `RCLONE_DRY_RUN` a Backup would be deleted without its data.

use crate::failure::{Failure, refused};
use crate::suggestion::SuggestedCommand;

/// The settings that affect only how rclone reaches a server, without `RCLONE_`.
const CONNECTION_SETTINGS: [&str; 14] = [
    "BWLIMIT",
    "CA_CERT",
    "CHECKERS",
    "CLIENT_CERT",
    "CLIENT_KEY",
    "CONFIG",
    "CONTIMEOUT",
    "HTTP_PROXY",
    "LOW_LEVEL_RETRIES",
    "NO_CHECK_CERTIFICATE",
    "RETRIES",
    "TIMEOUT",
    "TPSLIMIT",
    "TRANSFERS",
];

/// The prefixes of the settings of named remotes and of the S3 backend.
const CONNECTION_PREFIXES: [&str; 2] = ["CONFIG_", "S3_"];

/// Returns the shell pattern that matches the variables of rclone which [`check`] accepts.
pub(super) fn accepted_pattern() -> String {
    let settings = CONNECTION_SETTINGS.map(|setting| format!("RCLONE_{setting}"));
    let prefixes = CONNECTION_PREFIXES.map(|prefix| format!("RCLONE_{prefix}*"));
    [&settings[..], &prefixes[..]].concat().join("|")
}

/// Refuses each variable of rclone that is not known to be a connection setting.
pub(super) fn check(variable_names: &[String]) -> Result<(), Failure> {
    let mut names: Vec<&str> = variable_names
        .iter()
        .map(String::as_str)
        .filter(|name| may_change_deletion(name))
        .collect();
    if names.is_empty() {
        return Ok(());
    }

    names.sort_unstable();
    let message = format!(
        "the deletion script has no dry run, and accepts only the variables of rclone that configure a connection: {} could change what it deletes",
        names.join(", ")
    );
    let unset = SuggestedCommand::program("unset");
    Err(refused(message).hint(names.into_iter().fold(unset, SuggestedCommand::operand)))
}

fn may_change_deletion(name: &str) -> bool {
    name.strip_prefix("RCLONE_").is_some_and(|setting| {
        let mut prefixes = CONNECTION_PREFIXES.iter();
        !CONNECTION_SETTINGS.contains(&setting)
            && !prefixes.any(|prefix| setting.starts_with(prefix))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_connection_settings_of_rclone_are_accepted() {
        let accepted = ["HOME", "RCLONE_CA_CERT", "RCLONE_S3_FORCE_PATH_STYLE"].map(String::from);
        assert!(check(&accepted).is_ok());

        let others = ["RCLONE_INCLUDE", "RCLONE_FUTURE_FLAG"].map(String::from);
        let refusal = check(&[&accepted[..], &others[..]].concat()).unwrap_err();
        assert_eq!(
            refusal.hint_text().unwrap(),
            "unset RCLONE_FUTURE_FLAG RCLONE_INCLUDE"
        );
    }
}
