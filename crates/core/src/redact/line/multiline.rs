//! Redacts secrets that span lines: private keys, YAML block scalars, quoted values, and a `value:`
//! below its `name:`.
//!
//! A small state machine carries the context from line to line, so memory use does not depend on
//! the size of the log.

use std::sync::LazyLock;

use aho_corasick::AhoCorasick;
use memchr::{memchr, memrchr};
use regex::Regex;

use super::{REDACTED, compile, decode_log_line, find_secret_ranges, redact_line};
use crate::redact::names::VARIABLE_KEYWORDS;

/// A private key without an end marker is assumed to end after this many lines.
const MAX_PRIVATE_KEY_LINES: usize = 400;

/// The first line of a private key.
static PRIVATE_KEY_START: LazyLock<Regex> =
    LazyLock::new(|| compile("-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----"));
/// The last line of a private key.
static PRIVATE_KEY_END: LazyLock<Regex> =
    LazyLock::new(|| compile("-----END [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----"));
/// A line such as `- name: DB_PASSWORD`, whose value follows on the next line.
static VARIABLE_NAME: LazyLock<Regex> = LazyLock::new(|| {
    compile(&format!(
        r#"(?i)^[^\w]*(?:name|key)\\*["']?\s*:\s*\\*["']?[\w.-]*{VARIABLE_KEYWORDS}[\w.-]*\\*["']?\s*,?\s*$"#
    ))
});
/// The start of a `value:` line.
static VALUE: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?i)^\s*\\*["']?value\\*["']?\s*:\s*"#));
/// A sensitive YAML key that starts a block scalar, such as `password: |`.
static BLOCK: LazyLock<Regex> = LazyLock::new(|| {
    compile(&format!(
        r#"(?i)^\s*(?:-\s+)?["']?[\w.-]*(?:{VARIABLE_KEYWORDS})[\w.-]*["']?\s*:[ ]{{0,2}}[|>][-+\d]*\s*$"#
    ))
});
/// A `value:` that starts a block scalar.
static VALUE_BLOCK: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?i)^\s*["']?value["']?\s*:[ ]{0,2}[|>][-+\d]*\s*$"#));
/// A fast prefilter for lines that may start a private key or a block scalar.
static OPENERS: LazyLock<AhoCorasick> = LazyLock::new(|| {
    let texts = ["-----begin ", ": |", ": >", ":|", ":>", ":  |", ":  >"];
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .build(texts)
        .expect("the texts are constants")
});

/// The construct that the previous line left open.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum OpenConstruct {
    #[default]
    Nothing,
    /// A private key, with the number of lines since its start.
    PrivateKey(usize),
    /// A sensitive variable whose value is expected next.
    Variable,
    /// A block scalar, with the indentation of its YAML key.
    Block(usize),
    /// A quoted value, with its quote character.
    Quote(char),
}

/// Redacts consecutive lines of a text, taking the previous lines into account.
#[derive(Debug, Default)]
pub(crate) struct MultilineRedactor {
    state: OpenConstruct,
}

impl MultilineRedactor {
    /// Returns a redactor that continues from the same line, without affecting this one.
    pub(crate) fn fork(&self) -> Self {
        Self { state: self.state }
    }

    /// Redacts the next line.
    pub(crate) fn redact_next(&mut self, line: &str) -> String {
        let previous_state = self.state;
        self.advance(line);
        let indent = line.len() - line.trim_start().len();
        match previous_state {
            OpenConstruct::PrivateKey(_) if !PRIVATE_KEY_END.is_match(line) => REDACTED.to_owned(),
            OpenConstruct::Block(key_indent) if indent > key_indent => {
                format!("{}{REDACTED}", &line[..indent])
            }
            OpenConstruct::Variable if !VALUE_BLOCK.is_match(line) => match VALUE.find(line) {
                Some(value) if value.end() < line.len() => {
                    format!("{}{REDACTED}", &line[..value.end()])
                }
                _ => redact_line(line),
            },
            OpenConstruct::Quote(quote) => match line.split_once(quote) {
                Some((_, rest)) => format!("{REDACTED}{quote}{}", redact_line(rest)),
                None => redact_line(line),
            },
            _ => redact_line(line),
        }
    }

    /// Returns whether the next line can be redacted without knowing the previous ones.
    pub(crate) fn is_idle(&self) -> bool {
        self.state == OpenConstruct::Nothing
    }

    /// Updates the state for lines that will not be displayed. This is faster than redacting them.
    pub(crate) fn skip(&mut self, lines: &[u8]) {
        let mut offset = 0;
        let mut processed_to = 0;
        while offset < lines.len() {
            // Inside a private key or a block, any line can end it. Elsewhere, jump to the next
            // line that may open one.
            if !matches!(
                self.state,
                OpenConstruct::PrivateKey(_) | OpenConstruct::Block(_)
            ) {
                let Some(opener) = OPENERS.find(&lines[offset..]) else {
                    break;
                };

                let opener_offset = offset + opener.start();
                let start = memrchr(b'\n', &lines[offset..opener_offset])
                    .map_or(offset, |end| offset + end + 1);

                // The previous line may hold the name for a `value: |`.
                if start > offset {
                    self.advance(&decode_log_line(last_line(&lines[offset..start])));
                }

                offset = start;
            }

            let end = memchr(b'\n', &lines[offset..]).map_or(lines.len(), |end| offset + end);
            self.advance(&decode_log_line(&lines[offset..end]));
            offset = end + 1;
            processed_to = offset;
        }

        // A variable name or an open quote only affects the next line, so only the last line
        // matters.
        if processed_to < lines.len() {
            self.advance(&decode_log_line(last_line(&lines[processed_to..])));
        }
    }

    /// Moves to the state that follows `line`.
    fn advance(&mut self, line: &str) {
        let indent = line.len() - line.trim_start().len();
        self.state = match self.state {
            OpenConstruct::PrivateKey(lines)
                if lines < MAX_PRIVATE_KEY_LINES && !PRIVATE_KEY_END.is_match(line) =>
            {
                OpenConstruct::PrivateKey(lines + 1)
            }
            OpenConstruct::Block(key_indent) if indent > key_indent || line.trim().is_empty() => {
                OpenConstruct::Block(key_indent)
            }
            OpenConstruct::Variable if VALUE_BLOCK.is_match(line) => OpenConstruct::Block(indent),
            _ if PRIVATE_KEY_START.is_match(line) && !PRIVATE_KEY_END.is_match(line) => {
                OpenConstruct::PrivateKey(0)
            }
            _ if BLOCK.is_match(line) => OpenConstruct::Block(indent),
            _ if VARIABLE_NAME.is_match(line) => OpenConstruct::Variable,
            _ => unclosed_quote(line).map_or(OpenConstruct::Nothing, OpenConstruct::Quote),
        };
    }
}

fn last_line(lines: &[u8]) -> &[u8] {
    let whole = lines.strip_suffix(b"\n").unwrap_or(lines);
    &whole[memrchr(b'\n', whole).map_or(0, |end| end + 1)..]
}

/// Returns the quote character if the line ends inside a quoted secret, as in a shell trace of a
/// multi-line value.
fn unclosed_quote(line: &str) -> Option<char> {
    if !line.contains("='") && !line.contains("=$'") && !line.contains("=\"") {
        return None;
    }
    let last_secret = find_secret_ranges(line)
        .pop()
        .filter(|last_secret| last_secret.end == line.len())?;
    let value = line[last_secret].trim_start_matches('$');
    let quote = value.chars().next().filter(|c| "\"'".contains(*c))?;
    let is_closed = value.len() > 1 && value.ends_with(quote);
    if is_closed { None } else { Some(quote) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redact_all(lines: &str) -> String {
        let mut redactor = MultilineRedactor::default();
        lines
            .split('\n')
            .map(|line| redactor.redact_next(line))
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn redacts_secrets_that_span_lines() {
        for (lines, expected) in [
            (
                "- name: AWS_SECRET_ACCESS_KEY\n  value: sesame street\nx",
                "- name: AWS_SECRET_ACCESS_KEY\n  value: ***\nx",
            ),
            (
                "  \"name\": \"DB_PASS\",\n  \"value\": \"x y\"\nx",
                "  \"name\": \"DB_PASS\",\n  \"value\": ***\nx",
            ),
            (
                "- name: HOME\n  value: /root",
                "- name: HOME\n  value: /root",
            ),
            (
                "- name: AWS_SECRET_ACCESS_KEY\n  valueFrom: x",
                "- name: AWS_SECRET_ACCESS_KEY\n  valueFrom: x",
            ),
            (
                "- name: A_TOKEN\n  value: |-\n    sesame\n\n    two\nx: y",
                "- name: A_TOKEN\n  value: |-\n    ***\n\n    ***\nx: y",
            ),
            ("password: >\n  sesame\nx", "password: >\n  ***\nx"),
            (
                "+ SECRET_KEY='sesame\nstreet' x",
                "+ SECRET_KEY=***\n***' x",
            ),
            (
                "-----BEGIN EC PRIVATE KEY-----\nses\nse==\n-----END EC PRIVATE KEY-----\nx",
                "-----BEGIN EC PRIVATE KEY-----\n***\n***\n-----END EC PRIVATE KEY-----\nx",
            ),
        ] {
            assert_eq!(redact_all(lines), expected);
            assert_eq!(redact_all(expected), expected, "redaction is idempotent");
        }
    }

    #[test]
    fn skipping_lines_gives_the_same_state_as_redacting_them() {
        let log = "a\n-----BEGIN RSA PRIVATE KEY-----\nb\nc\n-----END RSA PRIVATE KEY-----\nd\npassword: |\n  e\n  f\ng\n\
                   - name: A_KEY\n  value: h\n  value: i\nPASS=\"j\nk\" l\nm";
        let lines: Vec<&str> = log.split('\n').collect();
        let mut reference = MultilineRedactor::default();
        for (index, line) in lines.iter().enumerate() {
            let expected = reference.redact_next(line);
            // Skip the earlier lines in two calls, split at every possible line.
            for from in 0..=index {
                let mut redactor = MultilineRedactor::default();
                let part = |lines: &[&str]| {
                    lines
                        .iter()
                        .flat_map(|line| [line, "\n"])
                        .collect::<String>()
                };
                redactor.skip(part(&lines[..from]).as_bytes());
                redactor.skip(part(&lines[from..index]).as_bytes());
                assert_eq!(redactor.redact_next(line), expected, "{line} from {from}");
            }
        }
    }
}
