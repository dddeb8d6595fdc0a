//! A whole log as it may be handed on: line by line in UTF-8, colours off, secrets masked. Keeps the end of one
//! unfinished line, however long the log is. What is saved so is what a diagnosis of the saved evidence reads.

use super::lines::{Lines, readable};
use crate::redact::line::{Before, bare};

#[cfg(test)]
mod laws;

/// Masks one log.
pub struct Masker {
    lines: Lines,
    /// What the lines before say.
    before: Before,
}

impl Default for Masker {
    fn default() -> Self {
        Self::new()
    }
}

impl Masker {
    /// Returns a masker of a log that starts.
    pub fn new() -> Self {
        Self { lines: Lines::new(false), before: Before::default() }
    }

    /// Returns the masker for a log that may have been pasted.
    #[must_use]
    pub fn pasted(self) -> Self {
        Self { lines: Lines::new(true), ..self }
    }

    /// Returns the lines that end in a block.
    pub fn feed(&mut self, block: &[u8]) -> Vec<u8> {
        let lines = self.lines.feed(block);
        self.masked(&lines)
    }

    /// Returns the last line, where no break ended it.
    pub fn finish(mut self) -> Vec<u8> {
        let rest = std::mem::replace(&mut self.lines, Lines::new(false)).finish();
        self.masked(&rest)
    }

    /// Masks lines.
    fn masked(&mut self, lines: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(lines.len());
        for line in lines.split_inclusive(|byte| *byte == b'\n') {
            let text = line.strip_suffix(b"\n").unwrap_or(line);
            out.extend(self.before.line(&bare(&readable(text))).into_bytes());
            out.extend(&line[text.len()..]);
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::super::lines::LINE_MAX;
    use super::*;

    /// Returns a log masked in blocks of a size.
    fn masked(log: &[u8], size: usize) -> String {
        let mut masker = Masker::new();
        let mut out: Vec<u8> = log.chunks(size).flat_map(|block| masker.feed(block)).collect();
        out.extend(masker.finish());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn keeps_every_line_and_no_secret_however_it_is_cut() {
        let log = b"one\n\n{\"secretKey\\\": \\\"sesame-street\\\"}\n\xff MYSQL_PWD=sesame-street\r\nlast";
        for size in [1, 2, 5, 1000] {
            let text = masked(log, size);
            assert!(!text.contains("sesame"), "{text}");
            assert_eq!((text.lines().count(), text.lines().last()), (5, Some("last")), "{text}");
        }
    }

    #[test]
    fn hides_a_private_key_of_many_lines_and_what_follows_it_not() {
        let log = b"one\n-----BEGIN EC PRIVATE KEY-----\nsesame\nse==\n-----END EC PRIVATE KEY-----\ntwo";
        let text = "one\n-----BEGIN EC PRIVATE KEY-----\n***\n***\n-----END EC PRIVATE KEY-----\ntwo";
        for size in [1, 7, 1000] {
            assert_eq!(masked(log, size), text);
        }
    }

    #[test]
    fn keeps_a_line_without_end_whole() {
        let log = [b"a ".repeat(100_000), b"MYSQL_PWD=sesame x\nnext\n".to_vec()].concat();
        let want = format!("{}MYSQL_PWD=*** x\nnext\n", "a ".repeat(100_000));
        for size in [999, 70_000, 1 << 20] {
            assert!(masked(&log, size) == want, "{size}");
        }
    }

    #[test]
    fn of_a_line_that_is_too_long_the_start_is_kept_and_no_part_of_a_secret() {
        let log = [b"a b password=".to_vec(), b"x".repeat(LINE_MAX), b" y\nnext".to_vec()].concat();
        for size in [4096, 1 << 20] {
            assert_eq!(masked(&log, size), "a b \u{2026}\nnext");
        }
    }
}
