//! Turns untrusted text into inline Markdown.
//!
//! Forges find mentions, references and links even in text that is escaped with backslashes. So
//! every word that could be more than text goes into a code span.

use crate::report::escape::escaped;

/// Longer texts are truncated, which bounds the size of the first screen.
const MAX_TEXT_BYTES: usize = 500;

/// Returns `text` on one line, truncated after `max_bytes`.
pub(super) fn single_line(text: &str, max_bytes: usize) -> String {
    let mut line = escaped(text);
    if line.len() > max_bytes {
        line.truncate(line.floor_char_boundary(max_bytes));
        line.push('…');
    }
    line
}

/// Returns a code span.
pub(in crate::report) fn code(text: &str) -> String {
    span(&single_line(text, MAX_TEXT_BYTES))
}

/// Returns a code span, or `None` if the text would be truncated.
pub(in crate::report) fn whole_code(text: &str) -> Option<String> {
    let line = escaped(text);
    (line.len() <= MAX_TEXT_BYTES).then(|| span(&line))
}

/// Like [`code`], inside an HTML element, where Markdown has no effect.
pub(in crate::report) fn html_code(text: &str) -> String {
    let line = single_line(text, MAX_TEXT_BYTES);
    let escaped = (line.replace('&', "&amp;").replace('<', "&lt;")).replace('>', "&gt;");
    format!("<code>{escaped}</code>")
}

/// Returns a user's text as it is if that is safe, and otherwise as one code span.
pub(super) fn literal(text: &str) -> String {
    let line = single_line(text, MAX_TEXT_BYTES);
    let is_safe = |word| is_plain(split_punctuation(word).1);
    if line.split(' ').all(is_safe) {
        line
    } else {
        span(&line)
    }
}

/// Converts one of leeward's messages, which have names in backticks.
pub(in crate::report) fn prose(message: &str) -> String {
    let line = single_line(message, MAX_TEXT_BYTES);
    let mut output = String::new();
    for (index, part) in line.split('`').enumerate() {
        if index % 2 == 1 {
            push_span(&mut output, part);
            continue;
        }

        for (index, word) in part.split(' ').enumerate() {
            if index > 0 {
                output.push(' ');
            }
            let (opening, core, closing) = split_punctuation(word);
            output.push_str(opening);
            if is_plain(core) {
                output.push_str(core);
            } else {
                push_span(&mut output, core);
            }
            output.push_str(closing);
        }
    }
    output
}

/// Like [`prose`], with a capital letter and a full stop.
pub(in crate::report) fn sentence(message: &str) -> String {
    let mut text = prose(message);
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    if !text.ends_with('.') {
        text.push('.');
    }
    text
}

/// Returns a row of a table. A pipe ends a cell even inside a code span.
pub(super) fn table_row(cells: &[String]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    format!("| {} |", cells.join(" | "))
}

fn push_span(output: &mut String, text: &str) {
    if text.is_empty() {
        return;
    }
    // The delimiters of two adjacent spans would form one run.
    if output.ends_with('`') {
        output.push(' ');
    }
    output.push_str(&span(text));
}

fn span(line: &str) -> String {
    let longest_run = line.split(|c| c != '`').map(str::len).max();
    let delimiter = "`".repeat(longest_run.unwrap_or_default() + 1);
    let padding = if line.is_empty() || line.contains('`') {
        " "
    } else {
        ""
    };
    format!("{delimiter}{padding}{line}{padding}{delimiter}")
}

/// Splits a word into its leading punctuation, the word itself, and its trailing punctuation.
fn split_punctuation(word: &str) -> (&str, &str, &str) {
    let rest = word.trim_start_matches('(');
    let core = rest.trim_end_matches(['.', ',', ';', ':', ')', '?']);
    (&word[..word.len() - rest.len()], core, &rest[core.len()..])
}

fn is_plain(word: &str) -> bool {
    let is_number = (word.chars()).all(|c| c.is_ascii_digit() || matches!(c, '.' | ':' | ','));
    is_number
        || (word.chars()).all(|c| {
            !c.is_ascii() || c.is_ascii_alphanumeric() || matches!(c, '-' | '\'' | '"' | '/')
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_a_forge_would_interpret_become_code() {
        for (message, expected) in [
            (
                "Secret `a_b` is gone (1.20.0).",
                "Secret `a_b` is gone (1.20.0).",
            ),
            ("ask @ann, see #12", "ask `@ann`, see `#12`"),
            ("<img src=x> [a](b)", "`<img` `src=x>` `[a](b`)"),
            ("www.example.com :smile:", "`www.example.com` `:smile`:"),
            ("`a`*b*`c", "`a` `*b*` `c`"),
            ("two\nlines", "`two\\nlines`"),
        ] {
            assert_eq!(prose(message), expected);
        }
    }

    #[test]
    fn a_users_text_is_kept_in_one_piece() {
        assert_eq!(literal("It burns, again."), "It burns, again.");
        assert_eq!(literal("ask @ann"), "`ask @ann`");
        assert_eq!(literal("`a` b"), "`` `a` b ``");
    }

    #[test]
    fn a_pipe_does_not_end_a_cell() {
        assert_eq!(table_row(&[code("a|b"), code("c")]), "| `a\\|b` | `c` |");
    }
}
