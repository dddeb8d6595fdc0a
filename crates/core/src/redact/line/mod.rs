//! What in a line of a log could be a secret becomes `***` before the line goes anywhere (law 4): keys beside their names,
//! signatures of requests, users of URLs, arguments of clients that take keys. Errs on the side of secrets, and leaves what
//! says that one is missing.

mod across;
mod rule;
#[cfg(test)]
mod tests;
mod user;
mod value;

pub use across::Before;

use std::ops::{Range, RangeInclusive};
use std::sync::{LazyLock, OnceLock};

use memchr::memchr;
use regex::Regex;
use regex::bytes;

use super::REDACTED;
use rule::{CLIENTS, RULES, Takes};
use value::value_end;

/// How far before its option a client may be named.
const NEAR: usize = 300;
/// The fewest signs of a bare value that may be a word of a sentence.
const SAID_MIN: usize = 4;

/// How much the automaton of all rules may hold: with less it starts over again and again.
const ROOM: usize = 32 << 20;

/// Tells which rules need a look.
static ANY: LazyLock<bytes::RegexSet> = LazyLock::new(|| {
    let mut builder = bytes::RegexSetBuilder::new(RULES.iter().map(|(pattern, _)| pattern));
    let set = builder.unicode(false).dfa_size_limit(ROOM).build();
    set.expect("the rules are constants that the tests compile")
});
/// The rules, each by itself once it is needed. All that they tell apart is ASCII, which is many times faster.
static EACH: LazyLock<Vec<OnceLock<bytes::Regex>>> = LazyLock::new(|| RULES.iter().map(|_| OnceLock::new()).collect());
/// What a shell and others say behind the name of a variable that is not there.
static MISSING: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"^(?:unbound variable|parameter (?:null or )?not set|(?:is )?not set\b|should not be |must (?:not )?be |readonly variable|(?:command )?not found|is (?:required|empty|missing)\b|no such |required environment |<set to the key )",
    )
});
/// What a terminal takes for a colour or a title.
static COLOURS: LazyLock<Regex> =
    LazyLock::new(|| constant(r"\x1b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])"));
/// How long a line can be that is nothing but an encoded key.
const ENCODED: RangeInclusive<usize> = 40..=4096;

/// Compiles a rule.
fn rule(pattern: &str) -> bytes::Regex {
    let rule = bytes::RegexBuilder::new(pattern).unicode(false).build();
    rule.expect("the rules are constants that the tests compile")
}

/// Compiles a pattern.
fn constant(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is a constant that the tests compile")
}

/// Returns a line without what could be a secret.
pub fn masked_line(line: &str) -> String {
    without(line, &secrets(line))
}

/// Returns a text without what could be a secret in its lines.
pub fn masked_lines(text: &str) -> String {
    let mut before = Before::default();
    text.split('\n').map(|line| before.line(line)).collect::<Vec<_>>().join("\n")
}

/// Returns a line of a log as text without colours and white space at its end.
pub fn bare(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(line);
    let text = if memchr(b'\x1b', line).is_none() { text } else { COLOURS.replace_all(&text, "").into_owned().into() };
    text.trim_end().to_owned()
}

/// Returns a text without the users of its URLs.
pub(super) fn without_users(text: &str) -> String {
    let mut found = Vec::new();
    user::users(text, &mut found);
    without(text, &found)
}

/// Returns where in a line something could be a secret, in order and apart from each other.
fn secrets(line: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    if is_encoded(line.trim()) {
        found.push(line.len() - line.trim_start().len()..line.trim_end().len());
    }
    for index in ANY.matches(line.as_bytes()) {
        let (pattern, takes) = &RULES[index];
        for told in EACH[index].get_or_init(|| rule(pattern)).captures_iter(line.as_bytes()) {
            taken(line, &told, *takes, &mut found);
        }
    }
    user::users(line, &mut found);
    found.retain(|at| !at.is_empty());
    found.sort_by_key(|at| (at.start, at.end));
    found.dedup_by(|next, last| {
        let overlaps = next.start < last.end;
        last.end = if overlaps { last.end.max(next.end) } else { last.end };
        overlaps
    });
    found
}

/// Returns a line without secrets that were found in it.
fn without(line: &str, secrets: &[Range<usize>]) -> String {
    let mut out = String::with_capacity(line.len());
    let mut done = 0;
    for secret in secrets {
        out.extend([&line[done..secret.start], REDACTED]);
        done = secret.end;
    }
    out + &line[done..]
}

/// Adds what is hidden of what a rule found.
fn taken(line: &str, told: &bytes::Captures<'_>, takes: Takes, found: &mut Vec<Range<usize>>) {
    let whole = told.get_match().range();
    let end = |ends: fn(char) -> bool| line[whole.end..].find(ends).map_or(line.len(), |at| whole.end + at);
    let at = match takes {
        Takes::Value | Takes::Said | Takes::Client | Takes::Generated | Takes::Pair => {
            whole.end..value_end(line, whole.end)
        }
        Takes::Parameter => whole.end..end(|c| c.is_whitespace() || ",;&\"'<>".contains(c)),
        Takes::Element => whole.end..element_end(line, whole.end),
        Takes::Rest => whole.end..line[whole.end..].find("-----END").map_or(line.len(), |at| whole.end + at),
        Takes::Group => told.get(1).map_or(whole.end..whole.end, |group| group.range()),
        Takes::TwoWords => return words(line, &whole, found),
    };
    if !spares(line, &whole, &at, takes) {
        found.push(at);
    }
}

fn element_end(line: &str, from: usize) -> usize {
    let ends = ["<", "&lt;", "\\u003c", "\\u003C"];
    let first = ends.iter().filter_map(|end| line[from..].find(end)).min();
    first.map_or(line.len(), |at| from + at)
}

/// Adds two words of a command, unless they are options or its end.
fn words(line: &str, told: &Range<usize>, found: &mut Vec<Range<usize>>) {
    let mut from = told.end;
    for _ in 0..2 {
        let text = &line[from..];
        let start = from + text.find(|c: char| !c.is_whitespace() && !",\\".contains(c)).unwrap_or(text.len());
        let end = value_end(line, start);
        let word = &line[start..end];
        if word.is_empty() || word.starts_with(['-', '|', ';', '&', ']']) {
            return;
        }
        if !word.starts_with(REDACTED) {
            found.push(start..end);
        }
        // The quote that ends a word of a list starts no other.
        from = end + usize::from(line[end..].starts_with(['"', '\'']));
        if !line[from..].starts_with(|c: char| c.is_whitespace() || ",\\".contains(c)) {
            return;
        }
    }
}

/// Returns whether what a rule found is no secret.
fn spares(line: &str, told: &Range<usize>, at: &Range<usize>, takes: Takes) -> bool {
    let value = &line[at.clone()];
    let bare = value.trim_matches(['"', '\'', '\\', '$']);
    if value.starts_with(REDACTED) || (!value.is_empty() && bare.is_empty()) || is_object(value) {
        return true;
    }
    let is_bare = bare.len() == value.len();
    match takes {
        Takes::Said => {
            let is_short = is_bare && !value.is_empty() && value.chars().count() < SAID_MIN;
            is_short
                || MISSING.is_match(&line[at.start..])
                || ["YES)", "NO)"].contains(&value)
                || is_prose(line, told, at)
        }
        Takes::Client => {
            let near = line[line.floor_char_boundary(told.start.saturating_sub(NEAR))..told.start].to_ascii_lowercase();
            value.len() < 3 || value.starts_with('-') || !CLIENTS.iter().any(|client| near.contains(client))
        }
        Takes::Generated => !is_generated(bare),
        Takes::Pair => {
            !value.contains(':') || ["http://", "https://", "+", "-"].iter().any(|start| bare.starts_with(start))
        }
        _ => false,
    }
}

/// Returns whether a value is an object of JSON, whose fields have names of their own.
fn is_object(value: &str) -> bool {
    value.strip_prefix('{').is_some_and(|rest| rest.trim_start_matches('\\').starts_with('"'))
}

/// Returns whether a word goes on with a sentence: `failed to get secret: secrets "x" not found`.
fn is_prose(line: &str, told: &Range<usize>, at: &Range<usize>) -> bool {
    let name = line[told.start..told.end].trim_end();
    let is_plain =
        name.to_ascii_lowercase().trim_start_matches(['_', '-']) == "secret:" && line[..told.end].ends_with(' ');
    let goes_on = line[at.end..].trim_start().len() < line[at.end..].len() && !line[at.end..].trim().is_empty();
    is_plain && goes_on && line[at.clone()].chars().all(|c| c.is_ascii_alphabetic())
}

/// Returns whether a word is base64 of a key, most likely, and no path: what stands alone on its line is no evidence.
fn is_encoded(word: &str) -> bool {
    let body = word.trim_end_matches('=');
    let is_base64 = body.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/".contains(&byte));
    if !ENCODED.contains(&body.len()) || word.len() > body.len() + 2 || !is_base64 {
        return false;
    }
    let has = |is: fn(&u8) -> bool| word.bytes().any(|byte| is(&byte));
    let slashes = word.bytes().filter(|byte| *byte == b'/').count();
    has(u8::is_ascii_digit) && has(u8::is_ascii_lowercase) && has(u8::is_ascii_uppercase) && slashes * 12 <= word.len()
}

/// Returns whether a value looks as if a machine had made it: words of a sentence do not.
fn is_generated(value: &str) -> bool {
    let value = value.trim_end_matches(['.', ',', ';', ':', ')', '"', '\'']);
    let has = |is: fn(&char) -> bool| value.chars().any(|c| is(&c));
    let is_long = value.len() >= 32 && has(char::is_ascii_lowercase) && has(char::is_ascii_uppercase);
    !value.starts_with("AWS4-") && (is_long || value.len() >= 6 && has(char::is_ascii_digit))
}
