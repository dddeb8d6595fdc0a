//! Parses the options of the MySQL server in `spec.pxc.configuration`.

use std::collections::BTreeMap;

/// The option file groups that the server reads, in addition to versioned ones such as
/// `mysqld-8.0`.
const SERVER_GROUPS: [&str; 2] = ["mysqld", "server"];

/// Parses the server's options from a `my.cnf`. If an option is repeated, the last value wins.
pub(super) fn parse_server_options(text: &str) -> BTreeMap<String, &str> {
    let mut options = BTreeMap::new();
    let mut is_server_group = false;
    for line in text.lines().map(str::trim) {
        if let Some(group) = line
            .strip_prefix('[')
            .and_then(|rest| rest.split(']').next())
        {
            is_server_group = SERVER_GROUPS.contains(&group) || group.starts_with("mysqld-");
            continue;
        }

        // `#` and `;` start comments, and `!` starts a directive such as `!include`.
        if !is_server_group || line.starts_with(['#', ';', '!']) {
            continue;
        }

        let (name, value) = line.split_once('=').unwrap_or((line, ""));

        // MySQL treats `-` and `_` alike. The prefix `loose_` only makes an unknown option
        // harmless.
        let name = name.trim().replace('-', "_");
        options.insert(
            name.strip_prefix("loose_").unwrap_or(&name).to_owned(),
            strip_comment_and_quotes(value),
        );
    }

    options
}

fn strip_comment_and_quotes(value: &str) -> &str {
    let value = value.split(" #").next().unwrap_or_default().trim();
    let quoted = ['"', '\'']
        .iter()
        .find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
    quoted.unwrap_or(value)
}

pub(super) fn is_off(value: &str) -> bool {
    matches!(value.to_ascii_uppercase().as_str(), "OFF" | "0" | "FALSE")
}
