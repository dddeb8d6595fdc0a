//! Masks a log: redacts the secrets in all of its lines, so that it can be saved and diagnosed
//! later.
//!
//! The log is streamed line by line, so memory use does not grow with its size. The output is UTF-8
//! without terminal colour codes.

use super::line_decoder::{LineDecoder, truncate_overlong};
use crate::redact::line::{MultilineRedactor, decode_log_line};

#[cfg(test)]
mod properties;

/// Masks one log.
#[derive(Default)]
pub struct Masker {
    decoder: LineDecoder,
    /// Remembers earlier lines, because a secret can span several.
    redactor: MultilineRedactor,
}

impl Masker {
    /// Creates a masker for a new log.
    pub fn new() -> Self {
        Self::default()
    }

    /// Also undoes copy-and-paste damage, such as wrapped lines.
    #[must_use]
    pub fn with_paste_cleanup(self) -> Self {
        Self {
            decoder: LineDecoder::with_paste_cleanup(),
            ..self
        }
    }

    /// Consumes the next block of the log and returns the lines that it completes, masked.
    pub fn feed(&mut self, block: &[u8]) -> Vec<u8> {
        let lines = self.decoder.feed(block);
        self.mask_lines(&lines)
    }

    /// Returns the remaining buffered input, masked.
    pub fn finish(mut self) -> Vec<u8> {
        // `LineDecoder::finish` consumes the decoder, but `self` is still needed.
        let rest = std::mem::take(&mut self.decoder).finish();
        self.mask_lines(&rest)
    }

    fn mask_lines(&mut self, lines: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(lines.len());
        for line in lines.split_inclusive(|byte| *byte == b'\n') {
            let text = line.strip_suffix(b"\n").unwrap_or(line);
            out.extend(
                self.redactor
                    .redact_next(&decode_log_line(&truncate_overlong(text)))
                    .into_bytes(),
            );
            // Restore the line break, if there was one.
            out.extend(&line[text.len()..]);
        }

        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnose::text::line_decoder::MAX_LINE_BYTES;

    /// Masks `log`, feeding it in blocks of `size` bytes.
    fn mask_in_blocks(log: &[u8], size: usize) -> String {
        let mut masker = Masker::new();
        let mut out: Vec<u8> = log
            .chunks(size)
            .flat_map(|block| masker.feed(block))
            .collect();
        out.extend(masker.finish());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn masks_secrets_and_keeps_all_lines_for_any_block_size() {
        let log = b"one\n\n{\"secretKey\\\": \\\"sesame-street\\\"}\n\xff MYSQL_PWD=sesame-street\r\nlast";
        for size in [1, 2, 5, 1000] {
            let text = mask_in_blocks(log, size);
            assert!(!text.contains("sesame"), "{text}");
            assert_eq!(
                (text.lines().count(), text.lines().last()),
                (5, Some("last")),
                "{text}"
            );
        }
    }

    #[test]
    fn masks_a_multiline_private_key_but_not_the_text_after_it() {
        let log =
            b"one\n-----BEGIN EC PRIVATE KEY-----\nsesame\nse==\n-----END EC PRIVATE KEY-----\ntwo";
        let text =
            "one\n-----BEGIN EC PRIVATE KEY-----\n***\n***\n-----END EC PRIVATE KEY-----\ntwo";
        for size in [1, 7, 1000] {
            assert_eq!(mask_in_blocks(log, size), text);
        }
    }

    #[test]
    fn keeps_a_long_line_that_spans_many_blocks() {
        let log = [
            b"a ".repeat(100_000),
            b"MYSQL_PWD=sesame x\nnext\n".to_vec(),
        ]
        .concat();
        let expected = format!("{}MYSQL_PWD=*** x\nnext\n", "a ".repeat(100_000));
        for size in [999, 70_000, 1 << 20] {
            assert!(mask_in_blocks(&log, size) == expected, "{size}");
        }
    }

    #[test]
    fn truncates_an_overlong_line_before_its_secret() {
        let log = [
            b"a b password=".to_vec(),
            b"x".repeat(MAX_LINE_BYTES),
            b" y\nnext".to_vec(),
        ]
        .concat();
        for size in [4096, 1 << 20] {
            assert_eq!(mask_in_blocks(&log, size), "a b \u{2026}\nnext");
        }
    }
}
