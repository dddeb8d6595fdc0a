//! Bytes of a file → lines as programs logged them: UTF-16, as some shells redirect, becomes UTF-8, and what a person pasted
//! is cleaned where it is small enough to be a paste. Must never hold more than that back, nor cut a line within a secret.

use std::borrow::Cow;

use memchr::{memchr, memrchr};

use super::paste::unpasted;

/// The most bytes that a person pastes.
const PASTE_MAX: usize = 256 << 10;
/// The longest line that is read whole.
pub(super) const LINE_MAX: usize = 256 << 10;
/// What is read of a longer one: its masks may be longer than what they hide, and it must not be cut again.
const LINE_KEPT: usize = LINE_MAX / 2;

/// What the bytes are.
#[derive(Clone, Copy)]
enum Form {
    /// Too few have come to tell.
    Unknown,
    /// ASCII or what contains it.
    Bytes,
    /// UTF-16, of which this reads a unit.
    Utf16(fn([u8; 2]) -> u16),
}

/// Turns blocks into whole lines.
pub(super) struct Lines {
    form: Form,
    /// Bytes that are not decoded yet.
    raw: Vec<u8>,
    /// The start of a line whose end has not come.
    rest: Vec<u8>,
    /// Whether all of it may be a paste, as long as it is small enough.
    may_be_pasted: bool,
    /// Whether a line came of which only the start is read.
    pub(super) has_long: bool,
}

impl Lines {
    /// Returns what reads a file that starts, and may have been pasted.
    pub(super) fn new(may_be_pasted: bool) -> Self {
        Self { form: Form::Unknown, raw: Vec::new(), rest: Vec::new(), may_be_pasted, has_long: false }
    }

    /// Takes in a block and returns the lines that end in it.
    pub(super) fn feed(&mut self, block: &[u8]) -> Vec<u8> {
        let read = self.rest.len();
        self.decode(block);
        if self.may_be_pasted && self.rest.len() <= PASTE_MAX {
            return Vec::new();
        }
        let from = if std::mem::take(&mut self.may_be_pasted) { 0 } else { read };
        self.has_long |= memchr(b'\n', &self.rest).unwrap_or(self.rest.len()) > LINE_MAX;
        if let Some(end) = memrchr(b'\n', &self.rest[from..]) {
            let rest = self.rest.split_off(from + end + 1);
            std::mem::replace(&mut self.rest, rest)
        } else {
            self.rest.truncate(LINE_MAX + 1);
            Vec::new()
        }
    }

    /// Returns what is left when the file ends.
    pub(super) fn finish(mut self) -> Vec<u8> {
        self.rest.append(&mut self.raw);
        if self.may_be_pasted { unpasted(&String::from_utf8_lossy(&self.rest)).into_bytes() } else { self.rest }
    }

    /// Adds a block to what is decoded.
    fn decode(&mut self, block: &[u8]) {
        if matches!(self.form, Form::Bytes) {
            self.rest.extend_from_slice(block);
            return;
        }
        self.raw.extend_from_slice(block);
        if matches!(self.form, Form::Unknown) {
            self.form = match self.raw[..] {
                [] | [_] | [_, _] | [_, _, _] => return,
                // Without a mark: logs begin with ASCII, and no other form has a zero in its first letters.
                [0xff, 0xfe, ..] | [1..=127, 0, 1..=127, 0, ..] => Form::Utf16(u16::from_le_bytes),
                [0xfe, 0xff, ..] | [0, 1..=127, 0, 1..=127, ..] => Form::Utf16(u16::from_be_bytes),
                _ => Form::Bytes,
            };
        }
        let Form::Utf16(unit) = self.form else { return self.rest.append(&mut self.raw) };
        let mut units: Vec<u16> = self.raw.chunks_exact(2).map(|pair| unit([pair[0], pair[1]])).collect();
        // The second half of a character may come with the next block.
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.raw.drain(..units.len() * 2);
        self.rest.extend(String::from_utf16_lossy(&units).trim_start_matches('\u{feff}').bytes());
    }
}

/// Returns what is read of a line: of one that is too long the start, up to a space, since no secret is known by its end alone.
pub(super) fn readable(line: &[u8]) -> Cow<'_, [u8]> {
    if line.len() <= LINE_MAX {
        return Cow::Borrowed(line);
    }
    let end = memrchr(b' ', &line[..LINE_KEPT]).unwrap_or_default();
    Cow::Owned([&line[..end], " …".as_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what blocks of a size become.
    fn decoded(bytes: &[u8], size: usize) -> Vec<u8> {
        let mut lines = Lines::new(false);
        let mut out: Vec<u8> = bytes.chunks(size).flat_map(|block| lines.feed(block)).collect();
        out.extend(lines.finish());
        out
    }

    #[test]
    fn reads_utf_16_however_it_is_cut() {
        let text = "error: ä💥\nnext\n";
        for (mark, bytes) in [
            (0xfeff_u16.to_le_bytes(), u16::to_le_bytes as fn(u16) -> [u8; 2]),
            (0xfeff_u16.to_be_bytes(), u16::to_be_bytes),
        ] {
            let bare: Vec<u8> = text.encode_utf16().flat_map(bytes).collect();
            let marked: Vec<u8> = mark.into_iter().chain(bare.clone()).collect();
            for size in 1..7 {
                assert_eq!(decoded(&marked, size), text.as_bytes(), "{size}");
                assert_eq!(decoded(&bare, size), text.as_bytes(), "{size}");
            }
        }
    }

    #[test]
    fn leaves_other_bytes_as_they_are() {
        for bytes in [&b"plain\n"[..], b"\xff", b"\xe9t\xe9\n", b"", b"x", b"x\0", b"x\0y"] {
            for size in 1..3 {
                assert_eq!(decoded(bytes, size), bytes);
            }
        }
    }
}
