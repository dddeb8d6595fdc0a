//! Shortens a long error for a report without losing its reason, which is usually near its end.

use crate::diagnose::parse::without_stack_trace;
use crate::diagnose::scan::triggers::find_last_known_phrase;

/// How many bytes are kept of the start of a line, which has its time and its program.
const START_BYTES: usize = 60;
/// How many bytes are kept around the reason.
const REASON_BYTES: usize = 260;
/// How many of those follow the last known phrase.
const BYTES_AFTER_PHRASE: usize = 120;

/// Returns a line for display. `…` marks each omission.
pub(super) fn quote_error(line: &str) -> String {
    let line = line.trim();
    if line.len() <= START_BYTES + REASON_BYTES {
        return line.to_owned();
    }

    let error = without_stack_trace(line);
    // Search only from the operator's `error` field on. The fields before it contain ids, which can
    // look like an HTTP status.
    let field_start = error.rfind("\"error\":").unwrap_or_default();
    let reason_end = find_last_known_phrase(&error[field_start..])
        .map_or(error.len(), |end| field_start + end + BYTES_AFTER_PHRASE);
    let end = error.floor_char_boundary(reason_end.max(START_BYTES + REASON_BYTES));
    let start = error.ceil_char_boundary(end.saturating_sub(REASON_BYTES));
    let suffix = if end < line.len() { "…" } else { "" };

    if start <= START_BYTES {
        return format!("{}{suffix}", &error[..end]);
    }
    let line_start = &error[..error.floor_char_boundary(START_BYTES)];
    format!("{line_start} … {}{suffix}", &error[start..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_survives_wherever_it_is() {
        let filler = "ä ".repeat(400);
        for (line, reason) in [
            (
                format!("ERROR: {filler}: context deadline exceeded"),
                "context deadline exceeded",
            ),
            (format!("ERROR: Access Denied. {filler}"), "Access Denied."),
            (
                format!("ERROR: {filler} no such host {filler}"),
                "no such host",
            ),
            (format!("ERROR: {filler}: something new"), "something new"),
            (
                format!(r#"ERROR {{"error": "{filler} something new", "stacktrace": "{filler}"}}"#),
                "something new",
            ),
        ] {
            let quoted = quote_error(&line);
            assert!(
                quoted.starts_with("ERROR") && quoted.contains(reason),
                "{quoted}"
            );
            assert!(quoted.len() < 340 && quoted.contains('…'), "{quoted}");
        }
    }
}
