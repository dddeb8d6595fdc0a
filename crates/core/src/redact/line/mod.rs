//! Redacts log lines by pattern, when the secret values are not known.
//!
//! The patterns cover values after sensitive names, request signatures, credentials in URLs, and
//! arguments of clients. Messages that say a secret is missing are kept, because they help with the
//! diagnosis.

mod multiline;
mod rule;
#[cfg(test)]
mod tests;
mod userinfo;
mod value;

use std::ops::{Range, RangeInclusive};
use std::sync::{LazyLock, OnceLock};

use memchr::memchr;
use regex::{Regex, bytes};

use super::REDACTED;
use super::names::{self, is_descriptive, may_be_secret};
pub(crate) use multiline::MultilineRedactor;
use rule::{PASSWORD_CLIENTS, RULES, SecretExtent};
use value::value_end;

/// The most bytes between the name of a database client and its `-p` option.
const MAX_CLIENT_DISTANCE: usize = 300;
/// Shorter unquoted values are taken for words of a sentence.
const MIN_UNQUOTED_CHARS: usize = 4;
/// Shorter values of `-p` are not taken for a password.
const MIN_CLIENT_PASSWORD_BYTES: usize = 3;
/// A longer value after a sensitive name is redacted, whatever it looks like.
const MAX_HARMLESS_BYTES: usize = 4096;
/// A number of this length after a name such as `max_seeks_for_key` is taken for a setting.
const MAX_AMOUNT_BYTES: usize = 5;
/// A word with fewer bytes for each slash is taken for a path. Random base64 averages 64.
const MIN_KEY_BYTES_PER_SLASH: usize = 12;

/// A word of this length with upper and lower case letters looks generated.
const MIN_GENERATED_MIXED_CASE_BYTES: usize = 32;
/// A word of this length with a digit looks generated.
const MIN_GENERATED_WITH_DIGIT_BYTES: usize = 6;
/// Base64 ends with at most this many `=`.
const MAX_BASE64_PADDING: usize = 2;

/// The cache size of the combined automaton. With a smaller one, it keeps rebuilding its states.
const DFA_CACHE_BYTES: usize = 32 << 20;

/// All rules combined, to find those that match a line in one pass.
static RULE_SET: LazyLock<bytes::RegexSet> = LazyLock::new(|| {
    let mut builder = bytes::RegexSetBuilder::new(RULES.iter().map(|(pattern, _)| pattern));
    let set = builder
        .unicode(false)
        .dfa_size_limit(DFA_CACHE_BYTES)
        .build();
    set.expect("the rules are constants that the tests compile")
});
/// The individual rules, compiled on first use.
static COMPILED_RULES: LazyLock<Vec<OnceLock<bytes::Regex>>> =
    LazyLock::new(|| RULES.iter().map(|_| OnceLock::new()).collect());
/// Error messages that follow the name of an unset variable.
static UNSET_MESSAGE: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"^(?:unbound variable|parameter (?:null or )?not set|(?:is )?not set\b|should not be |must (?:not )?be |readonly variable|(?:command )?not found|is (?:required|empty|missing)\b|no such |newline characters and |required environment |<set to the key )",
    )
});
/// ANSI escape sequences, such as colours and window titles.
pub(crate) static ANSI_ESCAPES: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"\x1b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])")
});
/// The possible lengths of a line that consists of a base64-encoded key.
const ENCODED_KEY_LENGTHS: RangeInclusive<usize> = 40..=4096;

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is a constant that the tests compile")
}

/// Redacts everything in a single line that looks like a secret.
pub fn redact_line(line: &str) -> String {
    replace_ranges(line, &find_secret_ranges(line))
}

/// Redacts everything in a text that looks like a secret, including secrets that span lines.
pub fn redact_lines(text: &str) -> String {
    let mut redactor = MultilineRedactor::default();
    text.split('\n')
        .map(|line| redactor.redact_next(line))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the parts of a text that [`redact_lines`] would redact.
pub(super) fn find_secrets(text: &str) -> Vec<&str> {
    let mut redactor = MultilineRedactor::default();
    let mut secrets = Vec::new();
    for line in text.lines() {
        let ranges = find_secret_ranges(line);
        let is_inside_construct = !redactor.is_idle();
        let is_redacted = redactor.redact_next(line) != line;
        if is_inside_construct && is_redacted && ranges.is_empty() {
            let value = line.split_once(": ").map_or(line, |(_, value)| value);
            secrets.push(value.trim());
        }
        secrets.extend(ranges.into_iter().map(|range| &line[range]));
    }
    secrets
}

/// Decodes a log line, and strips ANSI escapes and trailing whitespace.
pub(crate) fn decode_log_line(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(line);
    let text = if memchr(b'\x1b', line).is_none() {
        text
    } else {
        ANSI_ESCAPES.replace_all(&text, "").into_owned().into()
    };
    text.trim_end().to_owned()
}

/// Redacts the `user:password` part of every URL.
pub(super) fn redact_userinfo(text: &str) -> String {
    let mut ranges = Vec::new();
    userinfo::find_userinfo(text, &mut ranges);
    replace_ranges(text, &ranges)
}

/// Returns the byte ranges of possible secrets, sorted and without overlaps.
fn find_secret_ranges(line: &str) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    if looks_like_encoded_key(line.trim()) {
        ranges.push(line.len() - line.trim_start().len()..line.trim_end().len());
    }

    for index in RULE_SET.matches(line.as_bytes()) {
        let (pattern, extent) = &RULES[index];
        let rule = COMPILED_RULES[index].get_or_init(|| names::compile(pattern));
        let first_range = ranges.len();
        for captures in rule.captures_iter(line.as_bytes()) {
            // Searching a long value again for each name in it would take quadratic time.
            let is_inside_long_value = ranges[first_range..].last().is_some_and(|last| {
                last.len() > MAX_HARMLESS_BYTES && captures.get_match().end() < last.end
            });
            if !is_inside_long_value {
                add_secret_range(line, &captures, *extent, &mut ranges);
            }
        }
    }

    userinfo::find_userinfo(line, &mut ranges);
    ranges.retain(|range| !range.is_empty());
    ranges.sort_by_key(|range| (range.start, range.end));
    // Merge overlapping ranges: extend the earlier one, and let `dedup_by` drop the later one.
    ranges.dedup_by(|next, last| {
        let overlaps = next.start < last.end;
        if overlaps {
            last.end = last.end.max(next.end);
        }
        overlaps
    });

    ranges
}

/// Returns whether a value is already redacted. Only closing punctuation may follow the placeholder,
/// because a generated password can start with the same characters.
fn is_placeholder(value: &str) -> bool {
    // Ignore the text from the first quote on, because in JSON the next field follows without a
    // space. Generated passwords contain no quotes.
    let before_quote = value.split(['"', '\'', '\\']).next().unwrap_or_default();
    before_quote.trim_end_matches([',', ';', ':', '.', ')', ']', '}']) == REDACTED
}

/// Replaces each range with the placeholder.
fn replace_ranges(line: &str, ranges: &[Range<usize>]) -> String {
    let mut output = String::with_capacity(line.len());
    let mut copied_to = 0;
    for range in ranges {
        output.extend([&line[copied_to..range.start], REDACTED]);
        copied_to = range.end;
    }
    output + &line[copied_to..]
}

/// Adds the range of the secret that a rule's match points to.
fn add_secret_range(
    line: &str,
    captures: &bytes::Captures<'_>,
    extent: SecretExtent,
    ranges: &mut Vec<Range<usize>>,
) {
    let matched = captures.get_match().range();
    let range = match extent {
        SecretExtent::Value
        | SecretExtent::Variable
        | SecretExtent::ValueUnlessProse
        | SecretExtent::ClientPassword
        | SecretExtent::Generated
        | SecretExtent::UserAndPassword => matched.end..value_end(line, matched.end),
        SecretExtent::Parameter => {
            let is_delimiter = |c: char| c.is_whitespace() || ",;&\"'<>".contains(c);
            let rest = &line[matched.end..];
            matched.end..matched.end + rest.find(is_delimiter).unwrap_or(rest.len())
        }
        SecretExtent::XmlText => matched.end..element_end(line, matched.end),
        SecretExtent::Rest => {
            matched.end
                ..line[matched.end..]
                    .find("-----END")
                    .map_or(line.len(), |offset| matched.end + offset)
        }
        SecretExtent::Group => captures
            .get(1)
            .map_or(matched.end..matched.end, |group| group.range()),
        SecretExtent::TwoArguments => return add_two_arguments(line, &matched, ranges),
    };

    if range.len() > MAX_HARMLESS_BYTES || !is_false_positive(line, &matched, &range, extent) {
        ranges.push(range);
    }
}

/// Returns whether `text` ends with the name of an S3 header that only selects how an object is stored.
fn is_public_header(text: &str) -> bool {
    const PUBLIC_HEADERS: [&str; 6] = [
        "x-amz-acl",
        "x-amz-server-side-encryption",
        "x-amz-server-side-encryption-aws-kms-key-id",
        "x-amz-server-side-encryption-bucket-key-enabled",
        "x-amz-server-side-encryption-customer-algorithm",
        "x-amz-storage-class",
    ];

    let name = text
        .trim_end()
        .strip_suffix(':')
        .and_then(|text| text.rsplit([' ', '\t', '=', '"', '\'']).next());
    name.is_some_and(|name| PUBLIC_HEADERS.contains(&name.to_ascii_lowercase().as_str()))
}

/// Returns the offset of the next XML tag, which may be escaped.
fn element_end(line: &str, from: usize) -> usize {
    let ends = ["<", "&lt;", "\\u003c", "\\u003C"];
    let first = ends.iter().filter_map(|end| line[from..].find(end)).min();
    first.map_or(line.len(), |offset| from + offset)
}

/// Adds the two arguments after a match, stopping at an option or at the end of the command.
fn add_two_arguments(line: &str, matched: &Range<usize>, ranges: &mut Vec<Range<usize>>) {
    let mut from = matched.end;
    for _ in 0..2 {
        let text = &line[from..];
        let start = from
            + text
                .find(|c: char| !c.is_whitespace() && !",\\".contains(c))
                .unwrap_or(text.len());
        let end = value_end(line, start);
        let word = &line[start..end];
        if word.is_empty() || word.starts_with(['-', '|', ';', '&', ']']) {
            return;
        }
        if !is_placeholder(word) {
            ranges.push(start..end);
        }

        // In a JSON list, skip the closing quote so that it does not open the next argument.
        from = end + usize::from(line[end..].starts_with(['"', '\'']));
        if !line[from..].starts_with(|c: char| c.is_whitespace() || ",\\".contains(c)) {
            return;
        }
    }
}

/// Returns whether the text at `range` is harmless, although a rule `matched` in front of it.
fn is_false_positive(
    line: &str,
    matched: &Range<usize>,
    range: &Range<usize>,
    extent: SecretExtent,
) -> bool {
    let value = &line[range.clone()];
    let unquoted = value.trim_matches(['"', '\'', '\\', '$']);
    let is_only_quotes = !value.is_empty() && unquoted.is_empty();
    if is_placeholder(value) || is_only_quotes || is_object(value) {
        return true;
    }

    let is_unquoted = unquoted.len() == value.len();
    match extent {
        SecretExtent::ValueUnlessProse => {
            let is_short =
                is_unquoted && !value.is_empty() && value.chars().count() < MIN_UNQUOTED_CHARS;
            // MySQL ends a failed login with `(using password: YES)`.
            let is_mysql_login_error = ["YES)", "NO)"].contains(&value);
            is_short
                || UNSET_MESSAGE.is_match(&line[range.start..])
                || is_mysql_login_error
                || is_prose(line, matched, range)
        }
        SecretExtent::ClientPassword => {
            let search_start =
                line.floor_char_boundary(matched.start.saturating_sub(MAX_CLIENT_DISTANCE));
            let preceding = line[search_start..matched.start].to_ascii_lowercase();
            let follows_client = PASSWORD_CLIENTS
                .iter()
                .any(|client| preceding.contains(client));
            value.len() < MIN_CLIENT_PASSWORD_BYTES || value.starts_with('-') || !follows_client
        }
        SecretExtent::Variable => {
            let name = line[matched.clone()].trim_end_matches(['=', ' ', '\t']);
            let is_amount = value.len() <= MAX_AMOUNT_BYTES && value.parse::<u32>().is_ok();
            is_descriptive(name) || !may_be_secret(value) || is_amount
        }
        SecretExtent::Parameter if is_public_header(&line[matched.clone()]) => true,
        SecretExtent::Generated => !is_generated(unquoted),
        SecretExtent::UserAndPassword => {
            // Other programs follow `-u` with a URL, an option or a format, as in `date -u +%H:%M`.
            !value.contains(':')
                || ["http://", "https://", "+", "-"]
                    .iter()
                    .any(|start| unquoted.starts_with(start))
        }
        _ => false,
    }
}

/// Returns whether a value starts a JSON object. The rules check its fields individually.
fn is_object(value: &str) -> bool {
    value
        .strip_prefix('{')
        .is_some_and(|rest| rest.trim_start_matches('\\').starts_with('"'))
}

/// Returns whether the word after `secret:` continues a sentence:
/// `failed to get secret: secrets "x" not found`.
fn is_prose(line: &str, matched: &Range<usize>, range: &Range<usize>) -> bool {
    let name = line[matched.start..matched.end].trim_end();
    let follows_word_secret = name.to_ascii_lowercase().trim_start_matches(['_', '-']) == "secret:"
        && line[..matched.end].ends_with(' ');
    let rest = &line[range.end..];
    let has_more_words = rest.starts_with(char::is_whitespace) && !rest.trim().is_empty();
    follows_word_secret
        && has_more_words
        && line[range.clone()].chars().all(|c| c.is_ascii_alphabetic())
}

/// Returns whether a word looks like a base64-encoded key. A word with many slashes is more likely
/// a path.
fn looks_like_encoded_key(word: &str) -> bool {
    let body = word.trim_end_matches('=');
    let is_base64 = body
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"+/".contains(&byte));
    if !ENCODED_KEY_LENGTHS.contains(&body.len())
        || word.len() - body.len() > MAX_BASE64_PADDING
        || !is_base64
    {
        return false;
    }

    let has = |predicate: fn(&u8) -> bool| word.bytes().any(|byte| predicate(&byte));
    let slashes = word.bytes().filter(|byte| *byte == b'/').count();
    has(u8::is_ascii_digit)
        && has(u8::is_ascii_lowercase)
        && has(u8::is_ascii_uppercase)
        && slashes * MIN_KEY_BYTES_PER_SLASH <= word.len()
}

/// Returns whether a value looks machine-generated rather than like an ordinary word.
fn is_generated(value: &str) -> bool {
    let value = value.trim_end_matches(['.', ',', ';', ':', ')', '"', '\'']);
    let has = |predicate: fn(&char) -> bool| value.chars().any(|c| predicate(&c));
    let is_long_mixed_case = value.len() >= MIN_GENERATED_MIXED_CASE_BYTES
        && has(char::is_ascii_lowercase)
        && has(char::is_ascii_uppercase);
    let is_word_with_digit =
        value.len() >= MIN_GENERATED_WITH_DIGIT_BYTES && has(char::is_ascii_digit);
    // `AWS4-HMAC-SHA256` has digits, but only names the signing algorithm.
    !value.starts_with("AWS4-") && (is_long_mixed_case || is_word_with_digit)
}
