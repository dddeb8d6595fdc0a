//! What a folded block scalar becomes when kustomize writes it and reads it back.
//!
//! go-yaml v3 looks at the first line of the text, not at the next one, when it decides whether a break needs a second
//! one (`emitterc.go`, `yaml_emitter_write_folded_scalar`); a block with more-indented lines gains blank lines.

use super::scalar_form::allows_block;

/// Returns the text after one round trip.
pub(super) fn round_trip(text: &str) -> String {
    if !allows_block(text) {
        return text.to_owned();
    }
    let is_indented = |line: &str| line.starts_with([' ', '\t']);
    let starts_indented = is_indented(text.trim_start_matches('\n'));
    let mut out = String::new();
    // Whether the last line that is not empty began at the base indentation.
    let mut after_base = false;
    let mut breaks = 0;
    for line in text.split_inclusive('\n') {
        if let Some(line) = Some(line.trim_end_matches('\n')).filter(|line| !line.is_empty()) {
            let count = match (after_base, starts_indented, is_indented(line)) {
                (true, false, true) => breaks + 1,
                (true, true, false) => breaks - 1,
                _ => breaks,
            };
            out.push_str(if count < breaks && count == 0 { " " } else { "" });
            out.extend(std::iter::repeat_n('\n', count));
            out.push_str(line);
            after_base = !is_indented(line);
            breaks = 0;
        }
        breaks += usize::from(line.ends_with('\n'));
    }
    let is_doubled = breaks > 1 && after_base && !starts_indented;
    out.extend(std::iter::repeat_n('\n', breaks + usize::from(is_doubled)));
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_emitter_s_fault() {
        assert_eq!(round_trip("a b\n"), "a b\n");
        assert_eq!(round_trip("a\n  b\nc\n"), "a\n\n  b\nc\n");
        assert_eq!(round_trip("a\n\nb\n"), "a\n\nb\n");
        assert_eq!(round_trip("a\nb"), "a\nb");
        assert_eq!(round_trip("  a\nb\nc\n\n\nd\n"), "  a\nb c\n\nd\n");
        assert_eq!(round_trip("\na\n\n"), "\na\n\n\n");
        assert_eq!(round_trip("\n"), "\n");
    }
}
