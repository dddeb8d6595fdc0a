//! Percent-encoding and decoding for parts of URLs.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Everything except the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
const RESERVED_EXCEPT_SLASH: &AsciiSet = &RESERVED.remove(b'/');

/// Encodes one path segment or query value.
pub fn encode_segment(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Encodes a path and keeps its slashes.
pub fn encode_path(text: &str) -> String {
    utf8_percent_encode(text, RESERVED_EXCEPT_SLASH).to_string()
}

/// Decodes `text`. Malformed escapes are kept, and invalid UTF-8 becomes U+FFFD.
pub fn percent_decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slashes_are_encoded_in_segments_but_not_in_paths() {
        assert_eq!(
            encode_segment("leeward/a b#ö~._-"),
            "leeward%2Fa%20b%23%C3%B6~._-"
        );
        assert_eq!(
            encode_path("leeward/a b#ö~._-"),
            "leeward/a%20b%23%C3%B6~._-"
        );
        assert_eq!(
            percent_decode(&encode_segment("leeward/a b#ö%")),
            "leeward/a b#ö%"
        );
    }

    #[test]
    fn decoding_tolerates_malformed_input() {
        assert_eq!(percent_decode("p%40ss %zz %4"), "p@ss %zz %4");
        assert_eq!(percent_decode("%ff"), "\u{fffd}");
    }
}
