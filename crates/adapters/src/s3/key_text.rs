//! Decodes the text of a key, and checks that it can sign a request.

use base64::Engine as _;

pub(super) fn is_header_safe(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// A secret key is never sent, so it can have spaces between its words.
pub(super) fn is_valid_secret_key(text: &str) -> bool {
    text.trim() == text && text.split(' ').all(is_header_safe)
}

/// Returns `None` unless `value` decodes to non-empty UTF-8.
pub(super) fn decode_base64(value: &str) -> Option<String> {
    let bytes = base64::engine::general_purpose::STANDARD
        .decode(value)
        .ok()?;
    String::from_utf8(bytes)
        .ok()
        .filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::is_header_safe;

    #[test]
    fn only_printable_ascii_is_safe_in_a_header() {
        assert!(is_header_safe("a+/="));
        assert!(!is_header_safe("a\nb"));
        assert!(!is_header_safe("ä"));
    }
}
