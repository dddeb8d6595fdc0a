//! Chooses how a string is quoted in the output.
//!
//! go-yaml first picks a preferred form. Its emitter then falls back to a safer one if the content
//! requires that.

use std::sync::LazyLock;

use regex::Regex;

use super::resolve::{Dialect, ResolvedScalar, resolve};

/// The forms of a scalar in the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ScalarForm {
    Plain,
    SingleQuoted,
    DoubleQuoted,
    /// A literal block.
    Literal,
}

/// Whether a scalar is the key of a mapping, which has to stay on one line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ScalarRole {
    Key,
    Value,
}

/// Returns go-yaml's preferred form for a single-line string: plain, unless a parser could read it
/// as another type.
pub(super) fn preferred_form(text: &str, dialect: Dialect) -> ScalarForm {
    // YAML 1.1 reads `1:30` as a number in base 60.
    static BASE_60: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$")
            .expect("the pattern is constant")
    });
    let is_base_60 = || text.contains(':') && BASE_60.is_match(text);
    let is_string = |dialect| resolve(text, dialect) == ResolvedScalar::Str;

    // v3 also quotes the booleans of YAML 1.1, such as `yes`.
    let is_plain = text != "<<" && is_string(dialect) && is_string(Dialect::V2) && !is_base_60();
    if is_plain {
        ScalarForm::Plain
    } else {
        ScalarForm::DoubleQuoted
    }
}

/// Returns `preferred` if `text` can be written in that form, and otherwise a quoted form.
pub(super) fn choose_form(text: &str, preferred: ScalarForm, role: ScalarRole) -> ScalarForm {
    // Only double quotes have escapes. Other forms could lose a space next to a line break.
    let needs_escapes = text.contains(" \n") || !text.chars().all(is_printable);
    if needs_escapes {
        return ScalarForm::DoubleQuoted;
    }

    match preferred {
        ScalarForm::Plain if !needs_quotes(text) => ScalarForm::Plain,
        ScalarForm::Plain | ScalarForm::SingleQuoted if !text.contains("\n ") => {
            ScalarForm::SingleQuoted
        }
        ScalarForm::Literal
            if !text.is_empty() && !text.ends_with(' ') && role == ScalarRole::Value =>
        {
            ScalarForm::Literal
        }
        _ => ScalarForm::DoubleQuoted,
    }
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty()
        || text.starts_with(' ')
        || text.ends_with(' ')
        || text.contains('\n')
        || has_indicator(text)
}

/// Whether go-yaml v3 can write a string as a block scalar. Unlike v2, it allows tabs there.
pub(super) fn allows_block(text: &str) -> bool {
    // `choose_form` follows v2, so hide the tabs behind an ordinary letter.
    let without_tabs = text.replace('\t', "x");
    choose_form(&without_tabs, ScalarForm::Literal, ScalarRole::Value) == ScalarForm::Literal
}

/// Whether a character can be written without an escape.
pub(super) fn is_printable(character: char) -> bool {
    // The gaps are control characters, surrogates, the byte order mark, and all above U+FFFD.
    matches!(
        character,
        '\n' | ' '..='~' | '\u{A0}'..='\u{D7FF}' | '\u{E000}'..='\u{FEFE}' | '\u{FF00}'..='\u{FFFD}'
    )
}

/// Whether the text contains YAML syntax that an unquoted scalar in block style must not contain.
fn has_indicator(text: &str) -> bool {
    let bytes = text.as_bytes();
    let is_blank = |index: usize| {
        bytes
            .get(index)
            .is_none_or(|byte| b" \t\n\r".contains(byte))
    };

    text.starts_with("---")
        || text.starts_with("...")
        || text.starts_with([
            '#', ',', '[', ']', '{', '}', '&', '*', '!', '|', '>', '\'', '"', '%', '@', '`',
        ])
        || (text.starts_with(['?', ':', '-']) && is_blank(1))
        || (1..bytes.len()).any(|index| {
            (bytes[index] == b':' && is_blank(index + 1))
                || (bytes[index] == b'#' && is_blank(index - 1))
        })
}
