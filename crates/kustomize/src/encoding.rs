//! Decodes the encodings that kustomize accepts: UTF-8 with or without a byte order mark, and
//! UTF-16 with one.
//!
//! The module is public so that callers who inspect files decode them in the same way as a build.

use std::borrow::Cow;

/// The byte order mark of UTF-8.
const UTF8_MARK: &[u8] = b"\xEF\xBB\xBF";
const UTF16_MARK_BYTES: usize = 2;

/// The byte order of UTF-16.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ByteOrder {
    Little,
    Big,
}

/// A UTF-16 encoding, with or without a byte order mark.
enum Utf16 {
    WithMark(ByteOrder),
    WithoutMark(ByteOrder),
}

/// Returns the text of a file, without its byte order mark.
///
/// # Errors
/// Returns the reason why kustomize cannot read the file.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    match detect_utf16(bytes) {
        Some(Utf16::WithMark(order)) => from_utf16(&bytes[UTF16_MARK_BYTES..], order)
            .map(Cow::Owned)
            .ok_or("not valid UTF-16"),
        Some(Utf16::WithoutMark(_)) => Err("UTF-16 without a byte order mark"),
        None => std::str::from_utf8(strip_utf8_mark(bytes))
            .map(Cow::Borrowed)
            .map_err(|_| "not UTF-8 text"),
    }
}

/// Decodes a file on a best-effort basis, even if kustomize would reject it. Use it only to search
/// for text.
pub fn likely_text(bytes: &[u8]) -> Cow<'_, str> {
    let decoded = match detect_utf16(bytes) {
        Some(Utf16::WithMark(order)) => from_utf16(&bytes[UTF16_MARK_BYTES..], order),
        Some(Utf16::WithoutMark(order)) => from_utf16(bytes, order),
        None => None,
    };
    if let Some(decoded) = decoded {
        return Cow::Owned(decoded);
    }

    // The strict check is several times faster than the lossy conversion.
    let bytes = strip_utf8_mark(bytes);
    str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
}

/// Returns a text in the encoding of another file.
pub fn encoded_like(file: &[u8], text: &str) -> Vec<u8> {
    let Some(Utf16::WithMark(order) | Utf16::WithoutMark(order)) = detect_utf16(file) else {
        return text.as_bytes().to_vec();
    };

    let bytes = |code_unit: u16| {
        if order == ByteOrder::Little {
            code_unit.to_le_bytes()
        } else {
            code_unit.to_be_bytes()
        }
    };

    let byte_order_mark = 0xFEFF;
    std::iter::once(byte_order_mark)
        .chain(text.encode_utf16())
        .flat_map(bytes)
        .collect()
}

/// Returns whether a file is UTF-16.
pub fn is_utf16(bytes: &[u8]) -> bool {
    detect_utf16(bytes).is_some()
}

/// Detects UTF-16. Without a byte order mark, this assumes that the first character is ASCII.
fn detect_utf16(bytes: &[u8]) -> Option<Utf16> {
    match bytes {
        [0xFF, 0xFE, ..] => Some(Utf16::WithMark(ByteOrder::Little)),
        [0xFE, 0xFF, ..] => Some(Utf16::WithMark(ByteOrder::Big)),
        [1..=255, 0, ..] => Some(Utf16::WithoutMark(ByteOrder::Little)),
        [0, 1..=255, ..] => Some(Utf16::WithoutMark(ByteOrder::Big)),
        _ => None,
    }
}

fn from_utf16(bytes: &[u8], order: ByteOrder) -> Option<String> {
    let code_unit = |pair: &[u8]| match (order, pair) {
        (ByteOrder::Little, [low, high]) | (ByteOrder::Big, [high, low]) => {
            Some(u16::from_be_bytes([*high, *low]))
        }
        _ => None,
    };
    let code_units: Vec<u16> = bytes.chunks(2).map(code_unit).collect::<Option<_>>()?;
    String::from_utf16(&code_units).ok()
}

fn strip_utf8_mark(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(UTF8_MARK).unwrap_or(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns `text` in the encodings that kustomize accepts, and in some that it rejects.
    fn encode_all(text: &str) -> ([Vec<u8>; 4], [Vec<u8>; 3]) {
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        let with_mark = |mark: &[u8], text: &[u8]| [mark, text].concat();
        let latin = text
            .chars()
            .map(|character| u8::try_from(u32::from(character)).unwrap())
            .collect();
        let accepted = [
            text.into(),
            with_mark(UTF8_MARK, text.as_bytes()),
            with_mark(b"\xFF\xFE", &little),
            with_mark(b"\xFE\xFF", &big),
        ];

        (accepted, [little, big, latin])
    }

    #[test]
    fn decodes_supported_encodings_strictly_and_others_on_a_best_effort_basis() {
        let (accepted, refused) = encode_all("a: é\n");
        for bytes in &accepted {
            assert_eq!(text(bytes).unwrap(), "a: é\n", "{bytes:x?}");
            assert_eq!(text(&encoded_like(bytes, "b: ü")).unwrap(), "b: ü");
        }

        for bytes in &refused {
            assert!(
                text(bytes).is_err() && likely_text(bytes).starts_with("a: "),
                "{bytes:x?}"
            );
        }

        assert!(text(b"\xFF\xFEa").is_err());
        assert_eq!(text(b"").unwrap(), "");
    }
}
