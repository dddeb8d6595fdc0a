//! Refuses a log whose text is not in the encoding that its first bytes announce.
//!
//! In text that is decoded wrongly, the rules would miss an error, and the mask a secret.

use std::sync::LazyLock;

use encoding_rs::{Encoding, UTF_8};
use memchr::memchr;
use regex::bytes::Regex;

use crate::failure::{Failure, refused};

/// Matches ASCII text in UTF-16. The NULs that a crash or a log rotation leaves do not match.
static UTF_16_TEXT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?:[ -~]\x00){8}").expect("the pattern is valid"));

/// Matches ASCII text in UTF-8: the end of a line, or a longer run of characters. In UTF-16, a line
/// break has a NUL beside it, and every second byte of Japanese kana is the digit zero.
static UTF_8_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)[ -~]{8}\r?(?:\n[^\x00]|\n?$)|[ -~&&[^0]]{16}").expect("the pattern is valid")
});

/// Checks the blocks of one log.
#[derive(Default)]
pub struct EncodingCheck {
    /// The encoding that the first block has announced.
    encoding: Option<&'static Encoding>,
}

impl EncodingCheck {
    /// Fails if the next block of the log has text in another encoding.
    pub fn check(&mut self, block: &[u8]) -> Result<(), Failure> {
        let announced = || Encoding::for_bom(block).map_or(UTF_8, |(encoding, _)| encoding);
        let is_utf_8 = *self.encoding.get_or_insert_with(announced) == UTF_8;

        let problem = if is_utf_8 && memchr(0, block).is_some() && UTF_16_TEXT.is_match(block) {
            "it has text in UTF-16, but does not start with a byte order mark"
        } else if !is_utf_8 && UTF_8_TEXT.is_match(block) {
            "it starts in UTF-16, but continues in another encoding"
        } else {
            return Ok(());
        };

        // A conversion of a whole mixed log would garble one part, and so hide its secrets from the mask.
        let hint = "convert the log to UTF-8; if it mixes encodings, convert each part separately";
        Err(refused(problem).hint(hint))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = "xtrabackup --password=€sesame おはようございます\n";

    fn accepts(blocks: &[&[u8]]) -> bool {
        let mut check = EncodingCheck::default();
        blocks.iter().all(|block| check.check(block).is_ok())
    }

    #[test]
    fn accepts_utf_16_only_after_its_mark_and_without_other_text() {
        let utf_8 = LINE.as_bytes();
        for encode_unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let mark = encode_unit(0xfeff);
            let utf_16: Vec<u8> = LINE.encode_utf16().flat_map(encode_unit).collect();

            assert!(accepts(&[&mark, &utf_16, &utf_16]));
            assert!(!accepts(&[&utf_16]));
            assert!(!accepts(&[utf_8, &mark, &utf_16]));
            for appended in ["PWD=sesame\n", "PWD=sesame", LINE] {
                assert!(!accepts(&[&mark, &utf_16, appended.as_bytes()]));
            }
        }
    }

    #[test]
    fn accepts_the_nuls_of_a_rotated_or_damaged_log() {
        assert!(accepts(&[&[0; 4096], LINE.as_bytes(), b"a\0b\0c\n"]));
    }
}
