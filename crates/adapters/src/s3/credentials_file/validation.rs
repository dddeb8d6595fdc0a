//! Refuses values that cannot be the intended key. Errors name a line, but never its content.

use std::sync::LazyLock;

use leeward_core::failure::{Failure, refused};
use regex::Regex;

use super::profile::{Keys, NOT_BASE64, NOT_LITERAL, Setting, UNCLEAR, lines_naming};
use crate::s3::key_text::{is_header_safe, is_valid_secret_key};

const MAX_LISTED_LINES: usize = 9;

/// Checks the keys that were found in `text`.
pub(super) fn validate(keys: &Keys<Setting>, text: &str) -> Result<(), Failure> {
    let check = |part: &str, setting: &Setting, is_valid: fn(&str) -> bool| {
        if setting.value == NOT_BASE64 {
            let message = format!(
                "its {part}{} is not base64",
                describe_position(setting, text)
            );
            return Err(refused(message).hint("encode it, or move it from `data` to `stringData`"));
        }
        let Some(problem) = find_problem(&setting.value, is_valid) else {
            return Ok(());
        };
        let message = format!("its {part}{} {problem}", describe_position(setting, text));
        Err(refused(message).hint("write the key itself, in quotes: '…', or \"…\" in CSV and JSON"))
    };

    check("access key", &keys.access_key, is_valid_identifier)?;
    check("secret key", &keys.secret_key, is_valid_secret_key)?;
    match &keys.token {
        Some(token) => check("session token", token, is_valid_identifier),
        None => Ok(()),
    }
}

/// Returns a phrase such as ` in line 3`. The parsers of JSON and YAML give no positions, so there
/// it has each line with the setting's name.
pub(super) fn describe_position(setting: &Setting, text: &str) -> String {
    let numbers: Vec<String> = match setting.line {
        Some(number) => vec![number.to_string()],
        None => lines_naming(text, &setting.name)
            .take(MAX_LISTED_LINES)
            .map(|number| number.to_string())
            .collect(),
    };

    if numbers.is_empty() {
        return String::new();
    }
    format!(" in line {}", numbers.join(" or "))
}

/// Returns whether `value` can be an access key or a session token. Separators and stray quotes are
/// refused, because they are left over from a syntax that was not understood.
fn is_valid_identifier(value: &str) -> bool {
    is_header_safe(value)
        && !value.contains([',', '"'])
        && !value.starts_with(['\'', '='])
        && !value.ends_with(['\'', ';', '\\'])
}

fn find_problem(value: &str, is_valid: fn(&str) -> bool) -> Option<&'static str> {
    static NON_LITERAL: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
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

    if value.contains(NOT_LITERAL) || NON_LITERAL.is_match(value) {
        Some("is not written out: it is a command, a variable, encrypted, or a number")
    } else if value.contains(UNCLEAR) {
        Some(
            "is ambiguous: the line has an unmatched quote, or a space or separator outside of quotes",
        )
    } else if !is_valid(value) {
        Some(
            "has a line break, a stray space, quote or separator, or a character that is not ASCII",
        )
    } else {
        None
    }
}
