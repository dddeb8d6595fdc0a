//! How a secret may be written in a text, and how to read a text in which it may be.

use std::iter::once;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::MIN_LENGTH;
use crate::model::percent;

/// How often a text may have been encoded: an address inside an address, a body inside an error.
const LAYERS: usize = 3;
/// Escapes of JSON and HTML for the characters that keys have.
const ESCAPES: [(&str, &str); 12] = [
    ("\\/", "/"),
    ("\\u002b", "+"),
    ("\\u002B", "+"),
    ("\\u003d", "="),
    ("&#43;", "+"),
    ("&#x2B;", "+"),
    ("&#x2b;", "+"),
    ("&#47;", "/"),
    ("&#x2F;", "/"),
    ("&#x2f;", "/"),
    ("&#61;", "="),
    ("&amp;", "&"),
];

/// Returns a secret as it may be written: plain, quoted, line by line, in a URL, in base64.
pub(super) fn encodings(secret: &str) -> Vec<String> {
    let url = percent::segment(secret);
    let lower = url.split('%').enumerate().map(|(number, part)| match part.split_at_checked(2) {
        Some((code, rest)) if number > 0 => format!("%{}{rest}", code.to_lowercase()),
        _ => part.to_owned(),
    });
    let base64 = STANDARD.encode(secret);
    let mut forms = vec![lower.collect(), url, base64.trim_end_matches('=').to_owned(), base64];
    let lines = secret.lines().map(str::trim).filter(|line| line.len() >= MIN_LENGTH);
    for text in once(secret).chain(lines) {
        let json = Value::from(text).to_string();
        forms.extend([text.to_owned(), text.replace('\'', "''"), text.escape_debug().to_string()]);
        forms.push(json[1..json.len() - 1].to_owned());
    }
    forms
}

/// Returns a text as it reads after one or more layers of encoding are taken off. Either encoding may be the only one, since a secret
/// may hold what looks like the other.
pub(super) fn decodings(text: &str) -> Vec<String> {
    let mut found = vec![text.to_owned()];
    for layer in 0..LAYERS {
        let unescaped = ESCAPES.iter().fold(found[2 * layer].clone(), |text, (from, to)| text.replace(from, to));
        let decoded = percent::decoded(&unescaped);
        found.extend([unescaped, decoded]);
    }
    found
}
