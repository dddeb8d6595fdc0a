//! Reproduces a go-yaml v3 bug that changes a folded block scalar (`>`) when kustomize writes it
//! and reads it back.
//!
//! To decide whether to double a line break, the emitter checks the indentation of the first line
//! instead of the next line (`yaml_emitter_write_folded_scalar` in `emitterc.go`). So a block with
//! indented lines gains or loses line breaks.

use super::scalar_form::allows_block;

/// Returns the text after one round trip.
pub(super) fn round_trip(text: &str) -> String {
    // go-yaml quotes a text that cannot be a block, and the bug does not apply.
    if !allows_block(text) {
        return text.to_owned();
    }

    let is_indented = |line: &str| line.starts_with([' ', '\t']);
    let starts_indented = is_indented(text.trim_start_matches('\n'));
    let mut out = String::new();

    // Whether the last line that is not empty began at the base indentation.
    let mut after_unindented = false;
    // The line breaks since that line.
    let mut breaks = 0;
    for line in text.split_inclusive('\n') {
        let content = line.trim_end_matches('\n');
        if !content.is_empty() {
            let count = if after_unindented && !starts_indented && is_indented(content) {
                // The emitter adds a break, but a parser removes none before an indented line.
                breaks + 1
            } else if after_unindented && starts_indented && !is_indented(content) {
                // The emitter adds no break, but a parser removes one between unindented lines.
                breaks - 1
            } else {
                breaks
            };
            if breaks > 0 && count == 0 {
                // A single line break is folded into a space.
                out.push(' ');
            }

            out.extend(std::iter::repeat_n('\n', count));
            out.push_str(content);
            after_unindented = !is_indented(content);
            breaks = 0;
        }

        breaks += usize::from(line.ends_with('\n'));
    }

    // The emitter also adds a break after the last line. It survives if empty lines follow.
    if breaks > 1 && after_unindented && !starts_indented {
        breaks += 1;
    }
    out.extend(std::iter::repeat_n('\n', breaks));
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reproduces_the_line_break_bug_of_go_yaml() {
        assert_eq!(round_trip("a b\n"), "a b\n");
        assert_eq!(round_trip("a\n  b\nc\n"), "a\n\n  b\nc\n");
        assert_eq!(round_trip("a\n\nb\n"), "a\n\nb\n");
        assert_eq!(round_trip("a\nb"), "a\nb");
        assert_eq!(round_trip("  a\nb\nc\n\n\nd\n"), "  a\nb c\n\nd\n");
        assert_eq!(round_trip("\na\n\n"), "\na\n\n\n");
        assert_eq!(round_trip("\n"), "\n");
    }
}
