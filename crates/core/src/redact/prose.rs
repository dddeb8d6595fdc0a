//! Finds the ordinary words in leeward's messages and in the names of fields.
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
/// Matches the letters of a word, or of one part of a name in camel case.
static NAME_PART: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[A-Za-z][a-z]{0,13}").expect("the pattern is valid"));

/// Returns the byte ranges of the words in the name or the path of a field.
pub(super) fn find_name_parts(name: &str) -> Vec<Range<usize>> {
    NAME_PART.find_iter(name).map(|part| part.range()).collect()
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
