//! Finds S3 credentials in a file written by a user or by a tool such as `aws`, `mc` or `kubectl`.
//!
//! JSON, YAML, CSV, INI and shell syntax are all reduced to *profiles*: the names and values of one
//! account. Commands and variables are rejected instead of evaluated, and errors never contain a
//! key.

mod alias_list;
mod assignments;
mod documents;
mod ini;
mod profile;
mod shell;
mod table;
mod validation;

use leeward_core::failure::{Failure, refused};

use super::key_text::decode_base64;
use alias_list::parse_alias_list;
use assignments::parse_assignments;
use documents::parse_json_or_yaml;
use profile::{Keys, Profile, Setting, key_names, lines_naming};
use table::parse_csv;
use validation::{describe_position, validate};

const FORMAT_HINT: &str = "write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… on a line each";
/// The number of account names that an error lists.
const MAX_LISTED_ACCOUNTS: usize = 9;
/// Settings with which the aws CLI obtains keys from elsewhere.
const INDIRECT_KEY_SETTINGS: [&str; 4] = [
    "credential_process",
    "role_arn",
    "sso_session",
    "sso_start_url",
];

/// A profile that has keys.
struct Account {
    name: String,
    keys: Keys<Setting>,
}

/// Returns the keys in a file. If it has several accounts, `wanted_name` selects one. That defaults
/// to `default`.
///
/// # Errors
/// Fails if the file has no keys, if no single account is selected, or if a key is not a literal
/// value.
pub(super) fn parse(text: &str, wanted_name: Option<&str>) -> Result<Keys, Failure> {
    let text = &text.replace("\r\n", "\n").replace('\r', "\n");
    let wanted_name = wanted_name.unwrap_or("default");
    let profiles = find_profiles(text);

    let mut accounts = Vec::new();
    for profile in &profiles {
        if let Some(keys) = profile.keys() {
            let name = profile.name().to_owned();
            accounts.push(Account { name, keys });
        }
    }

    // Refuse if the wanted profile has only one of its two keys, instead of falling back to another
    // account. If the file has no complete account, report an unpaired key of any profile.
    let has_wanted = accounts.iter().any(|account| account.name == wanted_name);
    let unpaired = profiles
        .iter()
        .filter(|profile| accounts.is_empty() || profile.name() == wanted_name)
        .find_map(Profile::unpaired_key);
    if !has_wanted && let Some(key) = unpaired {
        let position = describe_position(key, text);
        let message = format!("it has only one of an access key and a secret key{position}");
        return Err(refused(message).hint(FORMAT_HINT));
    }

    let account = match accounts.len() {
        0 => return Err(no_keys_error(text)),
        1 => accounts.remove(0),
        _ => select_account(accounts, wanted_name, text)?,
    };
    let keys = decode_if_base64(account.keys);
    validate(&keys, text)?;

    Ok(Keys {
        access_key: keys.access_key.value,
        secret_key: keys.secret_key.value,
        token: keys.token.map(|token| token.value),
    })
}

/// Returns the profiles of the first format in which the file has an account, or else those of all
/// formats.
fn find_profiles(text: &str) -> Vec<Profile> {
    let mut incomplete = Vec::new();
    for parser in [
        parse_json_or_yaml,
        parse_assignments,
        parse_csv,
        parse_alias_list,
    ] {
        let profiles = parser(text);
        if profiles.iter().any(|profile| profile.keys().is_some()) {
            return profiles;
        }
        incomplete.extend(profiles);
    }

    incomplete
}

/// Returns the only account that is called `wanted_name`.
fn select_account(
    mut accounts: Vec<Account>,
    wanted_name: &str,
    text: &str,
) -> Result<Account, Failure> {
    let matching_indices: Vec<usize> = (0..accounts.len())
        .filter(|index| accounts[*index].name == wanted_name)
        .collect();
    if let [index] = matching_indices[..] {
        return Ok(accounts.remove(index));
    }

    if !matching_indices.is_empty() {
        let positions: Vec<String> = matching_indices
            .iter()
            .take(2)
            .map(|index| describe_position(&accounts[*index].keys.access_key, text))
            .collect();
        let message = format!(
            "it has several accounts `{wanted_name}`, with keys{}",
            positions.join(" and")
        );
        return Err(refused(message).hint("keep one of them"));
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
fn decode_if_base64(keys: Keys<Setting>) -> Keys<Setting> {
    let decode = |setting: &Setting| {
        let value = decode_base64(&setting.value)
            .filter(|text| !text.contains(|c: char| c.is_control() && c != '\n'))?;
        Some(Setting {
            value,
            ..setting.clone()
        })
    };
    match (decode(&keys.access_key), decode(&keys.secret_key)) {
        (Some(access_key), Some(secret_key)) => Keys {
            access_key,
            secret_key,
            token: keys.token.as_ref().and_then(decode),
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

    let first_mention = key_names()
        .filter_map(|name| lines_naming(text, name).next())
        .min();
    let message = match first_mention {
        Some(number) => format!(
            "line {number} names a key, but its value is missing or the file's syntax is not understood"
        ),
        None => "it has no access key with a secret key".to_owned(),
    };
    refused(message).hint(FORMAT_HINT)
}

#[cfg(test)]
mod tests;
