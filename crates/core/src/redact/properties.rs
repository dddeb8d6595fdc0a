//! Tests that known secrets are redacted in every encoding, and that other text stays readable.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::model::percent;

type Encoding = fn(&str) -> String;

/// Encodings in which a server, a log or a file can contain a secret. Every method of `Redactor`
/// finds these.
const COMMON_ENCODINGS: [Encoding; 7] = [
    str::to_owned,
    percent::encode_segment,
    |secret| STANDARD.encode(secret),
    |secret| STANDARD.encode(secret).trim_end_matches('=').to_owned(),
    |secret| Value::from(secret).to_string(),
    |secret| format!("{secret:?}"),
    |secret| format!("'{}'", secret.replace('\'', "''")),
];
/// Further encodings that `redact_external_message` has to find.
const EXTERNAL_MESSAGE_ENCODINGS: [Encoding; 4] = [
    |secret| percent::encode_segment(&percent::encode_segment(secret)),
    |secret| Value::from(secret).to_string().replace('/', "\\/"),
    |secret| {
        secret
            .replace('&', "&amp;")
            .replace('+', "&#43;")
            .replace('/', "&#x2F;")
    },
    |secret| format!("https://user:{secret}@minio:9000/b"),
];

fn all_encodings() -> Vec<Encoding> {
    [&COMMON_ENCODINGS[..], &EXTERNAL_MESSAGE_ENCODINGS[..]].concat()
}

proptest! {
    #[test]
    fn redacts_known_secrets_in_an_external_message_in_every_encoding(
        secret in "[!-~]{8,24}",
        before in "[a-z :]{0,12}",
        after in "[a-z :]{0,12}",
        encode in prop::sample::select(all_encodings()),
    ) {
        let text = format!("{before} {} {after}", encode(&secret));
        let message = Redactor::new([&secret]).redact_external_message(&text, 400);
        for form in all_encodings().iter().map(|encode| encode(&secret)) {
            prop_assert!(!message.contains(&form), "{form} in {message}");
        }
    }

    #[test]
    fn redacts_known_secrets_in_text_and_json_in_the_common_encodings(
        secret in "[!-~]{8,24}",
        before in "[a-z :]{0,12}",
        after in "[a-z :]{0,12}",
        encode in prop::sample::select(COMMON_ENCODINGS.to_vec()),
    ) {
        let redactor = Redactor::new([&secret]);
        let encoded = encode(&secret);
        let text = format!("{before} {encoded} {after}");
        prop_assert!(!redactor.redact(&text).contains(&secret));

        let value = redactor.redact_json(&json!({"a": [text.as_str(), 1], text.as_str(): null}));
        prop_assert!(!value.to_string().contains(&encoded));
    }

    #[test]
    fn keeps_text_without_secrets(text in "[a-z ]{0,40}", secret in "[A-Z0-9]{8,24}") {
        prop_assert_eq!(Redactor::new([secret]).redact(&text), text);
    }
}

#[test]
fn redacts_overlapping_secrets_completely() {
    let redactor = Redactor::new(["abcd", "cdefg", "inside-another", "another", "ab"]);
    for (text, redacted) in [
        ("x abcdefg y", "x *** y"),
        ("abcdcdefg", "******"),
        ("<inside-another>", "<***>"),
        ("another abc", "*** abc"),
        ("cdefg", "***"),
        ("ümlaut abcdü", "ümlaut ***ü"),
        // A short secret only matches the whole text.
        ("ab", "***"),
        ("cab", "cab"),
    ] {
        assert_eq!(redactor.redact(text), redacted, "{text}");
    }
}

#[test]
fn redacts_only_the_userinfo_of_urls() {
    for (text, redacted) in [
        (
            "see https://u:p/q@minio:9000, then",
            "see https://***@minio:9000, then",
        ),
        (
            "https://git.example:8443/org/repo@v1",
            "https://git.example:8443/org/repo@v1",
        ),
        (
            "https://user:p@ss@h/a.git and ssh://git@h/b",
            "https://***@h/a.git and ssh://***@h/b",
        ),
        ("http://minio a@b", "http://minio a@b"),
    ] {
        assert_eq!(Redactor::default().redact(text), redacted);
    }
}

#[test]
fn a_message_is_one_line_without_controls_and_credentials() {
    let redactor = Redactor::new(["sesame+token/=="]);
    for (input, expected) in [
        (
            "error:\r\n  GH006: no\u{1b}[31m\u{202e}!",
            "error: GH006: no [31m !",
        ),
        ("Authorization: Bearer abc.def", "Authorization: Bearer ***"),
        (
            "found ghp_0123456789abcdefghij in line 3",
            "found *** in line 3",
        ),
        ("password=hunter2", "password=***"),
        (
            "see https://h/x?private_token=abc&y=1",
            "see https://h/x?private_token=***",
        ),
        (
            "login?rd=X-Amz-Security-Token%253Dsesame%252btoken%252F%253D%253D",
            "login?rd=X-Amz-Security-Token=***",
        ),
        ("{\"t\":\"sesame+token\\/==\"}", "{\"t\":\"***\"}"),
        (
            "<a href=\"?t=sesame&#43;token&#x2F;==\">",
            "<a href=\"?t=***\">",
        ),
        ("100% of a+b", "100% of a+b"),
    ] {
        assert_eq!(redactor.redact_external_message(input, 99), expected);
    }

    assert_eq!(
        redactor
            .redact_external_message(&"ä".repeat(99), 9)
            .chars()
            .count(),
        10
    );
}

#[test]
fn values_are_redacted_however_yaml_writes_them() {
    let redactor = Redactor::new(["it's a: 'sec' !", "one two", "first\nsecond\n"]);
    let text = "a: 'it''s a: ''sec'' !'\nb: \"one\n  two\"\nc: |\n  first\n  second\nd:\n- e: |-\n    first\n    second\n\n    x\nf: g\n";
    let redacted = redactor.redact_yaml(text);
    assert_eq!(
        redacted,
        "a: ***\nb: ***\nc: |\n  ***\nd:\n- e: |-\n    ***\n    x\nf: g\n"
    );
    assert_eq!(redactor.redact_yaml("a: ["), "");
}
