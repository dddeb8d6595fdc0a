//! Decodes the encodings that kustomize accepts: UTF-8 with or without a byte order mark, and
//! UTF-16 with one.
//!
//! The module is public so that callers who inspect files decode them in the same way as a build.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// Returns the text of a file, without its byte order mark.
///
/// # Errors
/// Returns the reason why kustomize cannot read the file.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if text.contains('\0') {
        Err("binary, or UTF-16 without a byte order mark")
    } else if !is_malformed {
        Ok(text)
    } else if encoding == UTF_8 {
        Err("not UTF-8 text")
    } else {
        Err("not valid UTF-16")
    }
}

/// Like [`text`], but replaces invalid bytes and drops NULs. Use it only to search for text.
///
/// A NUL must not hide a word. Otherwise, a cluster in an unreadable file would count as absent.
pub fn lossy_text(bytes: &[u8]) -> Cow<'_, str> {
    let (text, ..) = UTF_8.decode(bytes);
    if text.contains('\0') {
        text.replace('\0', "").into()
    } else {
        text
    }
}

/// Encodes `text` with the encoding and the byte order mark of `file`.
pub fn encode_like(file: &[u8], text: &str) -> Vec<u8> {
    let Some((encoding, mark_length)) = Encoding::for_bom(file) else {
        return text.into();
    };

    // `encoding_rs` has no encoder for UTF-16.
    let mut bytes = file[..mark_length].to_vec();
    if encoding == UTF_16LE {
        bytes.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
    } else if encoding == UTF_16BE {
        bytes.extend(text.encode_utf16().flat_map(u16::to_be_bytes));
    } else {
        bytes.extend(text.bytes());
    }
    bytes
}

pub(crate) fn is_utf16(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some_and(|(encoding, _)| encoding != UTF_8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_and_encodes_what_kustomize_accepts() {
        let files: [&[u8]; 4] = [
            b"a\xC3\xA9",
            b"\xEF\xBB\xBFa\xC3\xA9",
            b"\xFF\xFEa\0\xE9\0",
            b"\xFE\xFF\0a\0\xE9",
        ];

        for bytes in files {
            assert_eq!(text(bytes).unwrap(), "aé", "{bytes:x?}");
            assert_eq!(encode_like(bytes, "aé"), bytes);
        }
    }

    #[test]
    fn rejects_invalid_bytes_unless_it_may_replace_them() {
        assert_eq!(text(b"a\xE9"), Err("not UTF-8 text"));
        assert_eq!(text(b"\xFF\xFEa"), Err("not valid UTF-16"));
        assert_eq!(lossy_text(b"a\xE9"), "a\u{fffd}");
    }

    #[test]
    fn rejects_a_file_with_nuls_but_can_search_it() {
        assert!(text(b"a\0b\0").is_err());
        assert_eq!(lossy_text(b"a\0b\0"), "ab");
    }
}
