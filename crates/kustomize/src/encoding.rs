//! The encodings of a file, as kustomize takes them: UTF-8 with or without a byte order mark, and UTF-16 behind one. The only
//! place that decodes what a build or a survey reads, so that both see the same files.

use std::borrow::Cow;

/// The byte order mark of UTF-8.
const UTF8_MARK: &[u8] = b"\xEF\xBB\xBF";

/// Which byte of a UTF-16 letter comes first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    /// The lower one, as Windows writes it.
    Little,
    /// The higher one.
    Big,
}

/// Returns the text of a file, without its byte order mark.
///
/// # Errors
/// Says what keeps kustomize from reading it.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    match utf16(bytes) {
        Some((order, true)) => from_utf16(&bytes[2..], order).map(Cow::Owned).ok_or("not valid UTF-16"),
        Some((_, false)) => Err("UTF-16 without a byte order mark"),
        None => std::str::from_utf8(unmarked(bytes)).map(Cow::Borrowed).map_err(|_| "not UTF-8 text"),
    }
}

/// Returns the text of a file as far as it can be told, also where kustomize cannot read it: to look for words.
pub fn likely_text(bytes: &[u8]) -> Cow<'_, str> {
    let decoded = utf16(bytes).and_then(|(order, has_mark)| from_utf16(&bytes[usize::from(has_mark) * 2..], order));
    decoded.map_or_else(|| String::from_utf8_lossy(unmarked(bytes)), Cow::Owned)
}

/// Returns a text in the encoding of another file.
pub fn encoded_like(file: &[u8], text: &str) -> Vec<u8> {
    let Some((order, _)) = utf16(file) else { return text.as_bytes().to_vec() };
    let bytes = |letter: u16| if order == Order::Little { letter.to_le_bytes() } else { letter.to_be_bytes() };
    std::iter::once(0xFEFF).chain(text.encode_utf16()).flat_map(bytes).collect()
}

/// Returns whether a file is UTF-16.
pub fn is_utf16(bytes: &[u8]) -> bool {
    utf16(bytes).is_some()
}

/// Returns the order of a file's bytes and whether a mark tells it; `None` unless it is UTF-16. Without a mark the first
/// letter tells: YAML begins with one of ASCII.
fn utf16(bytes: &[u8]) -> Option<(Order, bool)> {
    match bytes {
        [0xFF, 0xFE, ..] => Some((Order::Little, true)),
        [0xFE, 0xFF, ..] => Some((Order::Big, true)),
        [1..=255, 0, ..] => Some((Order::Little, false)),
        [0, 1..=255, ..] => Some((Order::Big, false)),
        _ => None,
    }
}

/// Returns the text of UTF-16 letters.
fn from_utf16(bytes: &[u8], order: Order) -> Option<String> {
    let letter = |pair: &[u8]| match (order, pair) {
        (Order::Little, [low, high]) | (Order::Big, [high, low]) => Some(u16::from_be_bytes([*high, *low])),
        _ => None,
    };
    let letters: Vec<u16> = bytes.chunks(2).map(letter).collect::<Option<_>>()?;
    String::from_utf16(&letters).ok()
}

/// Returns the bytes behind a byte order mark of UTF-8.
fn unmarked(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(UTF8_MARK).unwrap_or(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A text in every encoding that kustomize reads, and in those that it refuses.
    fn forms(text: &str) -> ([Vec<u8>; 4], [Vec<u8>; 3]) {
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        let behind = |mark: &[u8], text: &[u8]| [mark, text].concat();
        let latin = text.chars().map(|letter| u8::try_from(u32::from(letter)).unwrap()).collect();
        let read =
            [text.into(), behind(UTF8_MARK, text.as_bytes()), behind(b"\xFF\xFE", &little), behind(b"\xFE\xFF", &big)];
        (read, [little, big, latin])
    }

    #[test]
    fn reads_what_kustomize_reads_and_finds_words_in_the_rest() {
        let (read, refused) = forms("a: é\n");
        for bytes in &read {
            assert_eq!(text(bytes).unwrap(), "a: é\n", "{bytes:x?}");
            assert_eq!(text(&encoded_like(bytes, "b: ü")).unwrap(), "b: ü");
        }
        for bytes in &refused {
            assert!(text(bytes).is_err() && likely_text(bytes).starts_with("a: "), "{bytes:x?}");
        }
        assert!(text(b"\xFF\xFEa").is_err());
        assert_eq!(text(b"").unwrap(), "");
    }
}
