//! Finds leeward's own words in its messages, and the words of a schema in the paths of fields.
//!
//! A password can be an ordinary word such as "change". To mask it in "will not change" would garble
//! the warning, and give the password away. leeward quotes the names and values in its messages, and
//! the text of another program is redacted before it becomes a part of one.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

/// Matches quoted text, or a run of other characters between spaces.
static TOKEN: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#"`[^`]*`?|"[^"]*"?|[^\s`"]+"#).expect("the pattern is valid"));
/// Matches a word of a sentence with its punctuation. A longer word is more likely a password.
static WORD: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^\(?[A-Za-z][a-z]{0,13}('s)?[),.:;]*$").expect("the pattern is valid")
});
/// Matches a name in the path of a field.
static NAME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[A-Za-z0-9]+").expect("the pattern is valid"));

/// Returns the byte ranges of the names in `path` that a schema declares. Any other name may be the
/// key of a map, and so a password.
pub(super) fn find_schema_names(path: &str, is_field_name: fn(&str) -> bool) -> Vec<Range<usize>> {
    NAME.find_iter(path)
        .filter(|name| is_field_name(name.as_str()))
        .map(|name| name.range())
        .collect()
}

/// Returns the byte ranges of the runs of ordinary words outside quotes.
pub(super) fn find_prose(message: &str) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for token in TOKEN.find_iter(message) {
        if !WORD.is_match(token.as_str()) {
            continue;
        }
        match runs.last_mut() {
            Some(run) if run.end + 1 == token.start() => run.end = token.end(),
            _ => runs.push(token.range()),
        }
    }
    runs
}
