//! Makes untrusted text safe to put into messages and commits.

use super::line::redact_lines;

/// Returns `text` on one line with secrets redacted. Control, zero-width and bidirectional
/// characters become spaces.
pub fn sanitize_line(text: &str) -> String {
    redact_lines(text)
        .replace(is_invisible, " ")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

fn is_invisible(c: char) -> bool {
    let is_zero_width = matches!(c, '\u{200b}'..='\u{200f}' | '\u{feff}');
    let is_line_separator = matches!(c, '\u{2028}' | '\u{2029}');
    let is_bidirectional = matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    c.is_control() || is_zero_width || is_line_separator || is_bidirectional
}
