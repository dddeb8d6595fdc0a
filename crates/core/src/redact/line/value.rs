//! Finds the end of a secret value in a log line. The value may be unquoted, quoted, or quoted and
//! escaped repeatedly.
//!
//! A value with an unclosed quote extends to the end of the line.

/// A quote ends an unquoted value only if one of these bytes follows. Otherwise the quote is part
/// of the value.
const AFTER_QUOTE: &[u8] = b" \t\r,;:}])>&|\\\"'`";

/// Returns the end of the value that starts at `offset`, including its closing quote.
pub(super) fn value_end(text: &str, offset: usize) -> usize {
    let bytes = text.as_bytes();
    // Bash quotes values with control characters as $'…'.
    let start = offset + usize::from(bytes[offset..].starts_with(b"$'"));
    let escapes = count_backslashes(bytes, start);
    match bytes.get(start + escapes) {
        Some(quote @ (b'"' | b'\'')) => quoted_end(bytes, start + escapes + 1, *quote, escapes),
        // A list of numbers, which is how Go prints a byte slice. A password can start like one.
        Some(b'[') if bytes.get(start + 1).is_some_and(u8::is_ascii_digit) => text[start..]
            .find(']')
            .map_or(text.len(), |end| start + end + 1)
            .max(unquoted_end(text, offset)),
        _ => unquoted_end(text, offset),
    }
}

/// Counts the consecutive backslashes at `offset`.
fn count_backslashes(bytes: &[u8], offset: usize) -> usize {
    bytes[offset..]
        .iter()
        .take_while(|byte| **byte == b'\\')
        .count()
}

/// Returns the end of a quoted value. `from` is just after the opening quote, which had `escapes`
/// backslashes.
///
/// Each round of escaping turns n backslashes before a quote into 2n + 1, so a quote inside the
/// value has more of them than the closing quote.
fn quoted_end(bytes: &[u8], from: usize, quote: u8, escapes: usize) -> usize {
    let mut offset = from;
    let mut backslashes = 0;
    while offset < bytes.len() {
        let byte = bytes[offset];
        offset += 1;
        if byte == b'\\' {
            backslashes += 1;
            continue;
        }

        // With fewer backslashes than the opening quote, this one closes an enclosing string.
        let closes_outer_string = backslashes < escapes;
        // Literal backslashes at the end of the value come before those of the closing quote. With
        // `escapes` = 0, a literal backslash is written as 2, so the quote closes after 0, 2, 4…
        // backslashes. With `escapes` = 1, it is written as 4, so the quote closes after 1, 5, 9…
        // backslashes.
        let literal_backslash_width = 2 * (escapes + 1);
        let closes_value = backslashes % literal_backslash_width == escapes;
        if byte == quote && (closes_outer_string || closes_value) {
            let is_value_empty = offset == from + 1;
            match quote_escape_length(&bytes[offset..], quote, is_value_empty) {
                Some(length) if escapes == 0 => offset += length,
                _ => return offset,
            }
        }

        backslashes = 0;
    }

    bytes.len()
}

/// Returns the number of bytes to skip if an apparent closing quote is really an escape.
/// SQL and YAML double the quote, and a shell writes `'\''`.
fn quote_escape_length(after: &[u8], quote: u8, is_value_empty: bool) -> Option<usize> {
    match after {
        [b'\\', b'\'' | b'"', open, ..] if *open == quote => Some(3),
        [double, ..] if *double == quote && !is_value_empty => Some(1),
        _ => None,
    }
}

/// Returns the end of an unquoted value: the next whitespace, or the closing quote of a string that
/// encloses it.
fn unquoted_end(text: &str, from: usize) -> usize {
    let bytes = text.as_bytes();
    for (index, c) in text[from..].char_indices() {
        let offset = from + index;
        if c.is_whitespace() {
            return offset;
        }

        let is_closing = || {
            bytes
                .get(offset + 1)
                .is_none_or(|next| AFTER_QUOTE.contains(next))
        };
        if matches!(c, '"' | '\'' | '`') && is_closing() {
            let escapes = bytes[from..offset]
                .iter()
                .rev()
                .take_while(|byte| **byte == b'\\')
                .count();
            return offset - escapes;
        }
    }

    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_end_of_a_value_in_every_quoting_style() {
        // Each text starts with a value. `rest` is what must follow the value's end.
        for (text, rest) in [
            ("abc def", " def"),
            ("abc\"} x", "\"} x"),
            ("ab\"cd ef", " ef"),
            ("abc\\\", x", "\\\", x"),
            ("\"a b\" c", " c"),
            ("\"a\\\"b c\" d", " d"),
            ("\"a\\\\\" d", " d"),
            ("'a b' c", " c"),
            ("'a''b' c", " c"),
            ("'a'\\''b c' d", " d"),
            ("$'a b' c", " c"),
            ("'' c", " c"),
            ("\"\", c", ", c"),
            ("\\\"a b\\\", c", ", c"),
            ("\\\"a\\\\\\\"b\\\", c", ", c"),
            ("\\\\\"a b\\\\\", c", ", c"),
            ("\\\\\\\"a b\\\\\\\", c", ", c"),
            ("\\\"a b\" c", " c"),
            ("[1 2 3] c", " c"),
            ("[0]]0Aa( c", " c"),
            ("\"a b c", ""),
            ("ä\u{a0}b", "\u{a0}b"),
        ] {
            assert_eq!(&text[value_end(text, 0)..], rest, "{text}");
        }
    }
}
