//! Splits the bytes of a log into complete lines, with bounded memory.
//!
//! UTF-16, which some shells write on redirection, is converted to UTF-8. Input that is small
//! enough to have been pasted can be buffered and cleaned up as a whole.

use std::borrow::Cow;

use memchr::{memchr, memrchr};

use super::paste::restore_pasted;

/// Larger input is assumed not to have been pasted.
pub(crate) const MAX_PASTE_BYTES: usize = 256 << 10;
/// The longest line that is read whole.
pub(crate) const MAX_LINE_BYTES: usize = 256 << 10;
/// How much of a longer line is kept. Redaction can lengthen a line, and the result must stay below
/// `MAX_LINE_BYTES`.
const TRUNCATED_LINE_BYTES: usize = MAX_LINE_BYTES / 2;

#[derive(Clone, Copy, Default)]
enum Encoding {
    /// Too few bytes have arrived to detect the encoding.
    #[default]
    Unknown,
    /// ASCII or a superset, such as UTF-8.
    Bytes,
    /// UTF-16, with the function that decodes a code unit in the right byte order.
    Utf16(fn([u8; 2]) -> u16),
}

/// Turns blocks into whole lines.
#[derive(Default)]
pub(crate) struct LineDecoder {
    encoding: Encoding,
    /// Bytes that are not decoded yet.
    undecoded: Vec<u8>,
    /// Decoded bytes that have not been returned yet.
    pending: Vec<u8>,
    /// Whether the input is still being buffered as a possible paste.
    may_be_pasted: bool,
    /// Whether a buffered line exceeded `MAX_LINE_BYTES`, so that a part of it may be missing.
    pub(crate) has_overlong_line: bool,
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
        self.decode(block);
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
        self.pending.append(&mut self.undecoded);
        if self.may_be_pasted {
            restore_pasted(&String::from_utf8_lossy(&self.pending)).into_bytes()
        } else {
            self.pending
        }
    }

    /// Decodes a block and appends it to `pending`.
    fn decode(&mut self, block: &[u8]) {
        if matches!(self.encoding, Encoding::Bytes) {
            self.pending.extend_from_slice(block);
            return;
        }

        self.undecoded.extend_from_slice(block);
        if matches!(self.encoding, Encoding::Unknown) {
            self.encoding = match self.undecoded[..] {
                [] | [_] | [_, _] | [_, _, _] => return,
                // Without a byte order mark, detect UTF-16 by its zero bytes: logs start with ASCII
                // characters.
                [0xff, 0xfe, ..] | [1..=127, 0, 1..=127, 0, ..] => {
                    Encoding::Utf16(u16::from_le_bytes)
                }
                [0xfe, 0xff, ..] | [0, 1..=127, 0, 1..=127, ..] => {
                    Encoding::Utf16(u16::from_be_bytes)
                }
                _ => Encoding::Bytes,
            };
        }

        let Encoding::Utf16(decode_unit) = self.encoding else {
            return self.pending.append(&mut self.undecoded);
        };

        let mut units: Vec<u16> = self
            .undecoded
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| decode_unit([pair[0], pair[1]]))
            .collect();

        // Hold back a trailing high surrogate: its second half comes with the next block.
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.undecoded.drain(..units.len() * 2);
        self.pending.extend(
            String::from_utf16_lossy(&units)
                .trim_start_matches('\u{feff}')
                .bytes(),
        );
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
            let marked: Vec<u8> = byte_order_mark.into_iter().chain(bare.clone()).collect();
            for size in 1..7 {
                assert_eq!(decoded(&marked, size), text.as_bytes(), "{size}");
                assert_eq!(decoded(&bare, size), text.as_bytes(), "{size}");
            }
        }
    }

    #[test]
    fn leaves_other_bytes_as_they_are() {
        for bytes in [
            &b"plain\n"[..],
            b"\xff",
            b"\xe9t\xe9\n",
            b"",
            b"x",
            b"x\0",
            b"x\0y",
        ] {
            for size in 1..3 {
                assert_eq!(decoded(bytes, size), bytes);
            }
        }
    }
}
