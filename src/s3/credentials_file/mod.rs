//! Finds S3 credentials in a file written by a user or by a tool such as `aws`, `mc` or `kubectl`.
//!
//! JSON, YAML, CSV, INI and shell syntax are all reduced to *profiles*: the names and values of one
//! account. Commands and variables are rejected instead of evaluated, and errors never contain a
//! key.

mod documents;
mod profile;
mod shell;

use std::sync::LazyLock;

use regex::Regex;

use super::credentials::decode_base64;
use crate::failure::{Failure, refused};
use documents::{parse_csv, parse_json_or_yaml};
use shell::parse_shell_or_ini;

/// The number of account names that an error lists.
const MAX_LISTED_ACCOUNTS: usize = 9;
/// Settings with which the aws CLI obtains keys from elsewhere.
const INDIRECT_KEY_SETTINGS: [&str; 4] = [
    "credential_process",
    "role_arn",
    "sso_session",
    "sso_start_url",
];

pub(super) struct Keys {
    pub(super) access_key: String,
    pub(super) secret_key: String,
    /// The session token.
    pub(super) token: Option<String>,
}

/// A profile that has keys.
struct Account {
    name: String,
    keys: Keys,
}

/// Returns the keys in a file. If it has several accounts, `wanted_name` selects one. That defaults
/// to `default`.
///
/// # Errors
/// Fails if the file has no keys, if no single account is selected, or if a key is not a literal
/// value.
pub(super) fn parse(text: &str, wanted_name: Option<&str>) -> Result<Keys, Failure> {
    let mut accounts = find_accounts(text);
    let account = match accounts.len() {
        0 => return Err(no_keys_error(text)),
        1 => accounts.remove(0),
        _ => select_account(accounts, wanted_name.unwrap_or("default"))?,
    };

    require_literals(&account.keys)?;
    Ok(decode_if_base64(account.keys))
}

/// Returns the accounts of the first format in which the file has any.
fn find_accounts(text: &str) -> Vec<Account> {
    let mut accounts = Vec::new();
    for parser in [parse_json_or_yaml, parse_csv, parse_shell_or_ini] {
        for profile in parser(text) {
            if let Some(keys) = profile.keys() {
                let name = profile.name().to_owned();
                accounts.push(Account { name, keys });
            }
        }
        if !accounts.is_empty() {
            break;
        }
    }

    accounts
}

/// Returns the only account that is called `wanted_name`.
fn select_account(mut accounts: Vec<Account>, wanted_name: &str) -> Result<Account, Failure> {
    let matching_indices: Vec<usize> = (0..accounts.len())
        .filter(|index| accounts[*index].name == wanted_name)
        .collect();
    if let [index] = matching_indices[..] {
        return Ok(accounts.remove(index));
    }

    let names: Vec<_> = accounts
        .iter()
        .take(MAX_LISTED_ACCOUNTS)
        .map(|account| format!("`{}`", account.name))
        .collect();
    let message = format!(
        "it has {} accounts, and none is `{wanted_name}`: {}",
        accounts.len(),
        names.join(", ")
    );
    Err(refused(message).hint("export AWS_PROFILE=NAME"))
}

/// Values copied from a Secret's `data` are base64, and the file may give no other sign of that. So
/// the keys count as encoded if both decode to printable text.
fn decode_if_base64(keys: Keys) -> Keys {
    let decode = |value: &str| {
        decode_base64(value).filter(|text| !text.contains(|c: char| c.is_control() && c != '\n'))
    };
    match (decode(&keys.access_key), decode(&keys.secret_key)) {
        (Some(access_key), Some(secret_key)) => Keys {
            access_key,
            secret_key,
            token: keys.token.as_deref().and_then(decode),
        },
        _ => keys,
    }
}

fn no_keys_error(text: &str) -> Failure {
    if INDIRECT_KEY_SETTINGS
        .iter()
        .any(|setting_name| text.contains(setting_name))
    {
        let hint = "aws configure export-credentials --format env > FILE";
        return refused("it says how the aws CLI gets keys, but has none").hint(hint);
    }

    let hint = "write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… on a line each";
    refused("it has no access key with a secret key").hint(hint)
}

/// Rejects commands, variables, placeholders and encrypted values.
fn require_literals(keys: &Keys) -> Result<(), Failure> {
    static NON_LITERAL: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
            r"\x00",        // contains `profile::NOT_LITERAL`
            r"^\$[({]",     // $(command) or ${variable}
            r"^\$[A-Z_]+$", // $VARIABLE
            r"^\(",         // (command) in fish
            r"^`",          // a command in backticks
            r"^%\w+%$",     // %VARIABLE% on Windows
            r"^\{\{",       // {{ template }}
            r"^<.*>$",      // <placeholder>
            r"^ENC\[",      // encrypted by SOPS
            r"^\d+ bytes$", // printed by `kubectl describe secret`
        ];
        Regex::new(&patterns.join("|")).expect("the pattern is valid")
    });
    for (part, value) in [
        ("access key", Some(&keys.access_key)),
        ("secret key", Some(&keys.secret_key)),
        ("session token", keys.token.as_ref()),
    ] {
        if value.is_some_and(|value| NON_LITERAL.is_match(value)) {
            let message = format!(
                "its {part} is not written out: it is a command, a variable, encrypted, or a number"
            );
            return Err(refused(message).hint("write the key itself, in single quotes"));
        }
    }

    Ok(())
}

#[cfg(test)]
mod tests;
