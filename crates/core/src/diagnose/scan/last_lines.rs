//! Keeps the last lines of a log, for a diagnosis that finds no cause.

use crate::diagnose::evidence::MatchedLine;
use crate::diagnose::parse::ErrorFields;
use crate::diagnose::text::line_decoder::truncate_overlong;
use crate::redact::line::{MultilineRedactor, decode_log_line};

const MAX_LINES: usize = 3;

/// Returns the last lines of `tail`, which follows `earlier_count` lines that `redactor` has seen.
///
/// A line with a single word is left out, because nothing shows whether that word is a secret.
pub(super) fn redact_last_lines(
    tail: &[u8],
    earlier_count: u64,
    mut redactor: MultilineRedactor,
) -> Vec<MatchedLine> {
    let lines: Vec<&[u8]> = tail.split_inclusive(|byte| *byte == b'\n').collect();
    let has_words = |line: &[u8]| line.trim_ascii().iter().any(u8::is_ascii_whitespace);
    let chosen = (0..lines.len())
        .rev()
        .filter(|index| has_words(lines[*index]));
    let Some(first) = chosen.take(MAX_LINES).last() else {
        return Vec::new();
    };

    let skipped_bytes = lines[..first].iter().map(|line| line.len()).sum();
    redactor.skip(&tail[..skipped_bytes]);

    let mut last_lines = Vec::new();
    for (number, line) in (earlier_count + 1..).zip(lines).skip(first) {
        let text =
            redactor.redact_next(&decode_log_line(&truncate_overlong(line.trim_ascii_end())));
        if has_words(line) {
            last_lines.push(MatchedLine {
                number,
                text,
                fields: ErrorFields::default(),
            });
        }
    }
    last_lines
}
