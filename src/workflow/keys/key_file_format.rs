//! Checks the format of a key file before leeward prints shell commands that read it.
//!
//! Those commands use `grep` and `sed`, which understand only plain `NAME=VALUE` lines. leeward
//! accepts more formats, so the commands could otherwise store a different key than the tested one.

use std::path::Path;

use leeward_adapters::s3::S3Credentials;
use leeward_core::keys::delivery::KEY_FIELDS;
use secrecy::ExposeSecret as _;

/// Checks that the printed commands would store exactly `keys`. The error says what to change in
/// the file.
pub(super) fn check(file: &Path, keys: &S3Credentials) -> Result<(), String> {
    // A pipe is empty when it is read again, and `/dev/stdin` is another file for each process.
    let can_be_read_again = file.canonicalize().is_ok_and(|path| {
        path.is_file() && path.to_str().is_some() && !path.starts_with("/dev/fd")
    });
    if !can_be_read_again {
        return Err("write the key to a regular file".to_owned());
    }
    let text = std::fs::read_to_string(file)
        .ok()
        .filter(|text| !text.contains(['\0', '\u{feff}']));
    let text = text.ok_or("save it as UTF-8 without a byte order mark")?;

    // `KEY_FIELDS` has the variable names of these values, in the same order.
    let values = [
        Some(&keys.access_key),
        Some(&keys.secret_key),
        keys.token.as_ref(),
    ];
    for (field, value) in KEY_FIELDS.into_iter().zip(values) {
        let Some(value) = value else { continue };
        let value = value.expose_secret();

        // JSON, or Flux's variable substitution, would change these characters.
        let is_special = |c: char| !c.is_ascii_graphic() || matches!(c, '"' | '\\' | '$');
        if value.contains(is_special) {
            return Err(format!(
                "`{field}` has a space or a special character, so store the key yourself"
            ));
        }

        let lines: Vec<&str> = text
            .split('\n')
            .filter_map(|line| line.strip_prefix(field)?.strip_prefix('='))
            .collect();
        match lines[..] {
            [line] if line == value => {}
            [line] if line.ends_with('\r') => {
                return Err("change its line ends from CRLF to LF".to_owned());
            }
            [_, _, ..] => return Err(format!("keep only one line with `{field}`")),
            _ => {
                return Err(format!(
                    "write `{field}=VALUE` on a line of its own, without quotes, comments or Base64"
                ));
            }
        }
    }

    Ok(())
}
