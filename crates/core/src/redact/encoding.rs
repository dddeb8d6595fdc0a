//! Encodes secrets and decodes text, so that a secret is also found when it is escaped, URL-encoded or in base64.

use std::iter::once;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::MIN_SECRET_LENGTH;
use crate::model::percent;

/// The most layers of encoding to remove. Layers add up when, for example, a URL is a parameter of another URL.
const MAX_LAYERS: usize = 3;
/// JSON and HTML escapes of the characters that are common in access keys.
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

/// Returns the forms in which a secret can appear: plain, escaped, split into lines, URL-encoded and in base64.
pub(super) fn encodings(secret: &str) -> Vec<String> {
    let url_encoded = percent::encode_segment(secret);
    let with_lowercase_escapes = url_encoded
        .split('%')
        .enumerate()
        .map(|(index, part)| match part.split_at_checked(2) {
            Some((code, rest)) if index > 0 => format!("%{}{rest}", code.to_lowercase()),
            _ => part.to_owned(),
        });

    let base64 = STANDARD.encode(secret);
    let mut forms = vec![
        with_lowercase_escapes.collect(),
        url_encoded,
        base64.trim_end_matches('=').to_owned(),
        base64,
    ];

    let lines = secret
        .lines()
        .map(str::trim)
        .filter(|line| line.len() >= MIN_SECRET_LENGTH);
    for text in once(secret).chain(lines) {
        let json = Value::from(text).to_string();
        forms.extend([
            text.to_owned(),
            text.replace('\'', "''"),
            text.escape_debug().to_string(),
        ]);
        forms.push(json[1..json.len() - 1].to_owned());
    }

    forms
}

/// Returns `text`, followed by the result of each decoding step.
///
/// Intermediate results matter, because a secret can itself contain something that looks like an escape.
pub(super) fn decodings(text: &str) -> Vec<String> {
    let mut steps = vec![text.to_owned()];
    let mut current = text.to_owned();
    for _ in 0..MAX_LAYERS {
        for (escape, character) in ESCAPES {
            current = current.replace(escape, character);
        }
        steps.push(current.clone());

        current = percent::percent_decode(&current);
        steps.push(current.clone());
    }

    steps
}
