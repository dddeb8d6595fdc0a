//! Which form a scalar takes: the one go-yaml wishes for, and libyaml's analysis of what its text allows.

use std::sync::LazyLock;

use regex::Regex;

use super::resolve::{Dialect, Resolved, resolve};

/// The forms of a scalar in the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Plain,
    SingleQuoted,
    DoubleQuoted,
    /// A literal block.
    Literal,
}

/// The form go-yaml wants for a one-line string: plain if it reads back as a string there and to older readers.
pub(super) fn plain_wish(text: &str, dialect: Dialect) -> Form {
    static BASE_60: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$").expect("the pattern is constant")
    });
    let is_base_60 = || text.contains(':') && BASE_60.is_match(text);
    let is_string = |dialect| resolve(text, dialect) == Resolved::Str;
    // Version 3 resolves by its own rules but avoids the old booleans as well.
    let is_plain = text != "<<" && is_string(dialect) && is_string(Dialect::V2) && !is_base_60();
    if is_plain { Form::Plain } else { Form::DoubleQuoted }
}

/// Returns the form for `text` when `wish` is what the value asks for.
pub(super) fn choose(text: &str, wish: Form, is_simple_key: bool) -> Form {
    let is_special = text.contains(" \n") || !text.chars().all(is_printable);
    let has_blank_end = text.starts_with(' ') || text.ends_with(' ');
    match wish {
        _ if is_special => Form::DoubleQuoted,
        Form::Plain if !(text.is_empty() || has_blank_end || text.contains('\n') || has_indicator(text)) => Form::Plain,
        Form::Plain | Form::SingleQuoted if !text.contains("\n ") => Form::SingleQuoted,
        Form::Literal if !text.is_empty() && !text.ends_with(' ') && !is_simple_key => Form::Literal,
        _ => Form::DoubleQuoted,
    }
}

/// Whether go-yaml v3 writes a text as a block: tabs keep only the last writer of a build from that.
pub(super) fn allows_block(text: &str) -> bool {
    choose(&text.replace('\t', "x"), Form::Literal, false) == Form::Literal
}

/// Whether a character is written as it is.
pub(super) fn is_printable(letter: char) -> bool {
    matches!(letter, '\n' | ' '..='~' | '\u{A0}'..='\u{D7FF}' | '\u{E000}'..='\u{FEFE}' | '\u{FF00}'..='\u{FFFD}')
}

/// Whether the text holds a mark that plain text outside brackets must not hold.
fn has_indicator(text: &str) -> bool {
    let bytes = text.as_bytes();
    let is_blank = |at: usize| bytes.get(at).is_none_or(|byte| b" \t\n\r".contains(byte));
    text.starts_with("---")
        || text.starts_with("...")
        || text.starts_with(['#', ',', '[', ']', '{', '}', '&', '*', '!', '|', '>', '\'', '"', '%', '@', '`'])
        || (text.starts_with(['?', ':', '-']) && is_blank(1))
        || (1..bytes.len()).any(|at| (bytes[at] == b':' && is_blank(at + 1)) || (bytes[at] == b'#' && is_blank(at - 1)))
}
