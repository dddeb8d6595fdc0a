//! Makes untrusted text safe to put into messages and commits.

use crate::redact::redact_lines;

/// Returns `text` on one line with secrets redacted. Control, zero-width and bidirectional characters become spaces.
pub(crate) fn sanitize_line(text: &str) -> String {
    let is_invisible = |c: char| {
        c.is_control()
            || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
    };
    redact_lines(text)
        .replace(is_invisible, " ")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}
