//! Splits the bytes of a log into complete lines, with bounded memory.
//!
//! UTF-16 with a byte order mark, which some shells write on redirection, is converted to UTF-8.
//! Input that is small enough to have been pasted can be buffered and cleaned up as a whole.

use std::borrow::Cow;

use encoding_rs::{Decoder, UTF_8};
use memchr::{memchr, memrchr};

use super::paste::restore_pasted;

/// Larger input is assumed not to have been pasted.
pub(crate) const MAX_PASTE_BYTES: usize = 256 << 10;
/// The longest line that is read whole.
pub(crate) const MAX_LINE_BYTES: usize = 256 << 10;
/// How much of a longer line is kept. Redaction can lengthen a line, and the result must stay below
/// `MAX_LINE_BYTES`.
const TRUNCATED_LINE_BYTES: usize = MAX_LINE_BYTES / 2;

/// Turns blocks into whole lines.
pub(crate) struct LineDecoder {
    decoder: Decoder,
    /// Decoded bytes that have not been returned yet.
    pending: Vec<u8>,
    /// Whether the input is still being buffered as a possible paste.
    may_be_pasted: bool,
    /// Whether a buffered line exceeded `MAX_LINE_BYTES`, so that a part of it may be missing.
    pub(crate) has_overlong_line: bool,
}

impl Default for LineDecoder {
    fn default() -> Self {
        Self {
            decoder: UTF_8.new_decoder(),
            pending: Vec::new(),
            may_be_pasted: false,
            has_overlong_line: false,
        }
    }
}

impl LineDecoder {
    /// Creates a decoder that also undoes copy-and-paste damage, if the input is small enough.
    pub(crate) fn with_paste_cleanup() -> Self {
        Self {
            may_be_pasted: true,
            ..Self::default()
        }
    }

    /// Consumes a block and returns the lines that it completes.
    pub(crate) fn feed(&mut self, block: &[u8]) -> Vec<u8> {
        let previous_length = self.pending.len();
        self.decode(block, false);
        if self.may_be_pasted && self.pending.len() <= MAX_PASTE_BYTES {
            return Vec::new();
        }

        // The input is too large for a paste, or never was one. Bytes that were held back as a
        // possible paste may contain line breaks. Otherwise, only the new bytes can.
        let search_start = if std::mem::take(&mut self.may_be_pasted) {
            0
        } else {
            previous_length
        };
        self.has_overlong_line |=
            memchr(b'\n', &self.pending).unwrap_or(self.pending.len()) > MAX_LINE_BYTES;

        if let Some(end) = memrchr(b'\n', &self.pending[search_start..]) {
            let rest = self.pending.split_off(search_start + end + 1);
            std::mem::replace(&mut self.pending, rest)
        } else {
            // Keep one byte over the limit, so that the line is still recognized as overlong.
            self.pending.truncate(MAX_LINE_BYTES + 1);
            Vec::new()
        }
    }

    /// Returns the buffered input at the end of the log.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.decode(&[], true);
        if self.may_be_pasted {
            restore_pasted(&String::from_utf8_lossy(&self.pending)).into_bytes()
        } else {
            self.pending
        }
    }

    /// Decodes a block and appends it to `pending`.
    fn decode(&mut self, block: &[u8], is_last: bool) {
        let capacity = self.decoder.max_utf8_buffer_length(block.len());
        let mut text = String::with_capacity(capacity.expect("a block is small"));
        // With this capacity, the decoder consumes the whole block.
        let _progress = self.decoder.decode_to_string(block, &mut text, is_last);

        // NULs between its characters would hide an error from the rules, and a secret from the mask.
        for part in text.split('\0') {
            self.pending.extend_from_slice(part.as_bytes());
        }
    }
}

/// Truncates an overlong line. The cut is at a space, because a partial secret might not be
/// recognized and redacted.
pub(crate) fn truncate_overlong(line: &[u8]) -> Cow<'_, [u8]> {
    if line.len() <= MAX_LINE_BYTES {
        return Cow::Borrowed(line);
    }
    let end = memrchr(b' ', &line[..TRUNCATED_LINE_BYTES]).unwrap_or_default();
    Cow::Owned([&line[..end], " …".as_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decodes `bytes`, feeding them in blocks of `size`.
    fn decoded(bytes: &[u8], size: usize) -> Vec<u8> {
        let mut decoder = LineDecoder::default();
        let mut out: Vec<u8> = bytes
            .chunks(size)
            .flat_map(|block| decoder.feed(block))
            .collect();
        out.extend(decoder.finish());
        out
    }

    #[test]
    fn decodes_utf_16_for_any_block_size() {
        let text = "error: ä💥\nnext\n";
        for (byte_order_mark, encode_unit) in [
            (
                0xfeff_u16.to_le_bytes(),
                u16::to_le_bytes as fn(u16) -> [u8; 2],
            ),
            (0xfeff_u16.to_be_bytes(), u16::to_be_bytes),
        ] {
            let bare: Vec<u8> = text.encode_utf16().flat_map(encode_unit).collect();
            let marked: Vec<u8> = byte_order_mark.into_iter().chain(bare).collect();
            for size in 1..7 {
                assert_eq!(decoded(&marked, size), text.as_bytes(), "{size}");
            }
        }
    }

    #[test]
    fn drops_the_nuls_of_utf_16_that_was_appended_to_a_log() {
        assert_eq!(decoded(b"ok\nk\0e\0y\0\n\0", 3), b"ok\nkey\n");
    }

    #[test]
    fn replaces_only_invalid_bytes() {
        for bytes in [&b"plain\n"[..], b"\xff", b"\xe9t\xe9\n", b"", b"x"] {
            let expected = String::from_utf8_lossy(bytes);
            for size in 1..3 {
                assert_eq!(decoded(bytes, size), expected.as_bytes());
            }
        }
    }
}
