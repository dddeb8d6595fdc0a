//! Guesses from its name whether a field, a variable or an option holds a secret. Objects and logs
//! use the same words.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};

/// The endings of names whose value is a secret in any context.
pub(super) const SENSITIVE_NAMES: &str = "(?:secret[_.-]?(?:access[_.-]?)?key|access[_.-]?key(?:[_-]?id)?\
    |(?:account|api|private|(?:en|de)crypt(?:ion)?|transition|signing|master|shared|customer|server|sse-c)[_.-]?key\
    |(?:\\b|_|-)secret|clientSecret|password|passwd|passphrase|passcode|pwd|(?:\\b|_|-)pass|(?-i:[a-z]Pass)|token|credential)\
    (?:[_-]?(?:hash|base64|b64|value|md5))?";
/// Words that mark a secret anywhere in the name of a variable or an option. In a field or a
/// sentence, they are too common.
pub(super) const VARIABLE_KEYWORDS: &str =
    "(?:key|secret|token|pass|pwd|_pw|credential|auth|private|webhook)";
/// The endings of names that locate or describe a secret, such as `secretName`.
const DESCRIPTIVE_SUFFIXES: &str =
    "name ref path file dir type policy plugin method mode seconds size length";
/// Values that are never treated as secrets.
const TRIVIAL_VALUES: [&str; 8] = ["true", "false", "yes", "no", "on", "off", "null", "none"];

/// Returns whether a field name suggests that its value is a secret or refers to one.
pub(crate) fn is_sensitive_key(key: &str) -> bool {
    static SENSITIVE: LazyLock<Regex> =
        LazyLock::new(|| compile(&format!("(?i){SENSITIVE_NAMES}|authorization|bearer")));
    let names_secret_object = ["secret", "secretName", "secretsName", "secretRef"].contains(&key);
    !names_secret_object && SENSITIVE.is_match(key.as_bytes())
}

/// Returns whether the name of a variable or an option suggests that its value is a secret.
pub(super) fn is_sensitive_variable(name: &str) -> bool {
    static SENSITIVE: LazyLock<Regex> =
        LazyLock::new(|| compile(&format!("(?i){VARIABLE_KEYWORDS}")));
    SENSITIVE.is_match(name.as_bytes()) && !is_descriptive(name)
}

/// Returns whether a name is that of a setting about a secret, as in `key_buffer_size`.
pub(super) fn is_descriptive(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    (DESCRIPTIVE_SUFFIXES.split(' ')).any(|suffix| name.ends_with(suffix))
}

/// Rules out empty values, booleans, the paths of files, and references such as `$(NAME)`.
pub(super) fn may_be_secret(value: &str) -> bool {
    let is_variable_name = |name: &str| {
        name.chars()
            .all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
    };
    let is_reference = value
        .strip_prefix('$')
        .is_some_and(|rest| rest.ends_with([')', '}']) || is_variable_name(rest));
    // A key in base64 can start with a slash too, but it has capital letters and no dots.
    let is_path = value.starts_with('/')
        && !value.contains(char::is_whitespace)
        && (value.contains('.') || !value.contains(char::is_uppercase));

    !value.is_empty()
        && !is_reference
        && !is_path
        && !TRIVIAL_VALUES.contains(&value.to_ascii_lowercase().as_str())
}

/// Returns the part of a value that [may be a secret](may_be_secret): all of it, or the default in a
/// reference such as `${NAME:=DEFAULT}`.
pub(super) fn find_secret_part(value: &str) -> Option<&str> {
    let reference = value
        .strip_prefix("${")
        .and_then(|rest| rest.strip_suffix('}'));
    let default = reference.and_then(|reference| Some(reference.split_once(['=', '-'])?.1));
    Some(default.unwrap_or(value)).filter(|part| may_be_secret(part))
}

/// Compiles a pattern in ASCII mode, which is many times faster than Unicode.
pub(super) fn compile(pattern: &str) -> Regex {
    let regex = RegexBuilder::new(pattern).unicode(false).build();
    regex.expect("the patterns are constants that the tests compile")
}
