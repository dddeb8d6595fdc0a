//! Escapes control characters and bidirectional marks.
//!
//! Names in a repository are untrusted. Unescaped, they could move a terminal's cursor or reorder
//! the text on a page.

/// Replaces unsafe characters, including line breaks, with escapes such as `\u{1b}`.
pub fn escaped(text: &str) -> String {
    text.chars()
        .map(|c| {
            if is_unsafe(c) {
                c.escape_unicode().to_string().replace("\\u{a}", "\\n")
            } else {
                c.into()
            }
        })
        .collect()
}

/// Replaces unsafe characters in pretty-printed JSON with JSON escapes. The line breaks between
/// values stay.
pub(super) fn escaped_json(text: String) -> String {
    let needs_escape = |c: char| c != '\n' && is_unsafe(c);
    if !text.contains(needs_escape) {
        return text;
    }

    let escape = |c: char| {
        if needs_escape(c) {
            format!("\\u{:04x}", u32::from(c))
        } else {
            c.into()
        }
    };

    text.chars().map(escape).collect()
}

/// Returns whether `c` is a control character, a line separator or a bidirectional mark.
fn is_unsafe(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_control_characters_and_bidirectional_marks() {
        assert_eq!(
            escaped("a\u{1b}[2J\nb\u{9b}\u{202e}ö💥"),
            "a\\u{1b}[2J\\nb\\u{9b}\\u{202e}ö💥"
        );
        assert_eq!(
            escaped_json("\"a\u{9b}\u{202e}\"\n".to_owned()),
            "\"a\\u009b\\u202e\"\n"
        );
    }
}
