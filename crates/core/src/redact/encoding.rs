//! Encodes secrets and decodes text, so that a secret is also found when it is escaped, URL-encoded
//! or in base64.

use std::iter::once;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::MIN_SECRET_LENGTH;
use crate::model::percent;

/// The most layers of encoding to remove. Layers add up when, for example, a URL is a parameter of
/// another URL.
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

/// Returns the forms in which a secret can appear: plain, escaped for code or HTML, split into lines,
/// URL-encoded and in base64.
pub(super) fn encodings(secret: &str) -> Vec<String> {
    let url_encoded = percent::encode_segment(secret);
    let base64 = STANDARD.encode(secret);
    let mut forms = vec![
        lowercase_percent_escapes(&url_encoded),
        url_encoded,
        base64.trim_end_matches('=').to_owned(),
        base64,
        minijinja::HtmlEscape(secret).to_string(),
    ];

    let lines = secret
        .lines()
        .map(str::trim)
        .filter(|line| line.len() >= MIN_SECRET_LENGTH);
    for text in once(secret).chain(lines) {
        let json_string = Value::from(text).to_string();
        let json_without_quotes = &json_string[1..json_string.len() - 1];
        forms.extend([
            text.to_owned(),
            // YAML and SQL double a single quote inside single quotes.
            text.replace('\'', "''"),
            text.escape_debug().to_string(),
            json_without_quotes.to_owned(),
        ]);
    }

    forms
}

/// Turns `A%2FB` into `A%2fB`. Encoders differ in the case of the two hex digits.
fn lowercase_percent_escapes(url_encoded: &str) -> String {
    url_encoded
        .split('%')
        .enumerate()
        .map(|(index, part)| match part.split_at_checked(2) {
            // Every part except the first follows a `%`.
            Some((hex, rest)) if index > 0 => format!("%{}{rest}", hex.to_lowercase()),
            _ => part.to_owned(),
        })
        .collect()
}

/// Returns `text`, followed by the result of each decoding step.
///
/// Intermediate results matter, because a secret can itself contain something that looks like an
/// escape.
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
