//! Reads one line of an INI file.
//!
//! The parser gets each line separately, because it does not say where it found a value, and
//! because key files mix INI with the syntax of shells.

use std::sync::LazyLock;

use configparser::ini::Ini;
use regex::Regex;

use super::profile::UNCLEAR;

/// Returns the name of the profile that a section header starts, or `None` if it is malformed.
pub(super) fn parse_header(line: &str) -> Option<String> {
    let header = line.split_inclusive(']').next()?;
    let sections = parser().read(header.to_owned()).ok()?;
    // A header on its own yields an empty section. The parser reads other text as a setting of its
    // default section, which must not be mistaken for a profile.
    let (name, _) = sections
        .into_iter()
        .find(|(_, settings)| settings.is_empty())?;
    Some(
        name.strip_prefix("profile ")
            .unwrap_or(&name)
            .trim()
            .to_owned(),
    )
}

/// Splits `name = value` or `name: value`. The value keeps its quotes and its comment.
pub(super) fn parse_setting(line: &str) -> Option<(String, String)> {
    let sections = parser().read(line.to_owned()).ok()?;
    let (name, value) = sections.into_values().flatten().next()?;
    Some((name, value?))
}

fn parser() -> Ini {
    let mut parser = Ini::new_cs();
    // Turn off inline comments. The parser would cut a value at any `#` or `;`, even between
    // quotes.
    parser.set_inline_comment_symbols(Some(&[]));
    parser
}

/// Removes the quotes and the trailing comment from a value.
///
/// Returns [`UNCLEAR`] if the quote is not closed, occurs inside the value, or is followed by
/// unexpected text. That sentinel is a control character that stands in for an ambiguous value, so
/// that the setting is still recorded but its value is not guessed.
pub(super) fn unquote(value: &str) -> &str {
    // Captures the text between double or single quotes. One of these may follow:
    // - `;`, which ends a shell statement.
    // - An optional `;`, whitespace, and a comment that starts with `#` or `;`.
    // - An optional `;` and, with no whitespace before it, a `#` comment that has no quotes.
    static QUOTED: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"^(?:"(.*?)"|'(.*?)')(?:;|;?\s+[#;].*|;?#[^"']*)?$"#)
            .expect("the pattern is valid")
    });
    // In an unquoted value, `#` or `;` starts a comment only at the start or after whitespace.
    static COMMENT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(^|\s+)[#;]").expect("the pattern is valid"));

    let Some(quote) = value.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        return COMMENT
            .find(value)
            .map_or(value, |comment| &value[..comment.start()]);
    };
    let Some(captures) = QUOTED.captures(value) else {
        return UNCLEAR;
    };

    // A quote inside the value is ambiguous, because programs disagree on how it is escaped.
    let (_, [content]) = captures.extract();
    if content.contains(quote) {
        UNCLEAR
    } else {
        content
    }
}
