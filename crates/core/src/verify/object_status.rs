//! Reads fields and conditions of Kubernetes objects, and makes their status messages safe to
//! print.

use jiff::Timestamp;
use serde_json::Value;

use crate::redact::redact_quoted;

const MAX_MESSAGE_CHARS: usize = 300;
const SECRET_MARKERS: [&str; 5] = [
    "Secret/",
    "Secret \"",
    "secrets \"",
    "kind Secret",
    "Kind=Secret",
];
/// Argo CD quotes the command line of `helm template`, and Helm may quote values.
const HELM_VALUE_MARKERS: [&str; 3] = [" --set", "credentialsAccessKey", "credentialsSecretKey"];

/// Shortens a status message to one line. A message about a Secret or with Helm values is
/// withheld, because it may contain a secret.
pub(super) fn quote_message(message: &str) -> String {
    let line = message.split_whitespace().collect::<Vec<_>>().join(" ");
    if SECRET_MARKERS.iter().any(|marker| line.contains(marker)) {
        return "its message is about a Secret and is not shown".to_owned();
    }
    if HELM_VALUE_MARKERS
        .iter()
        .any(|marker| line.contains(marker))
    {
        return "its message has Helm values and is not shown".to_owned();
    }

    // Masking could change a marker, so it comes last.
    let line = redact_quoted(&line);
    match line.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Returns the string at a JSON pointer, or an empty string.
pub(super) fn text_at<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value
        .pointer(pointer)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

pub(super) fn time_at(value: &Value, pointer: &str) -> Option<Timestamp> {
    text_at(value, pointer).parse().ok()
}

/// Returns a text such as ` at 10:14:07`, or an empty string.
pub(super) fn time_suffix(time: Option<Timestamp>) -> String {
    time.map_or_default(|time| format!(" at {}", time.strftime("%H:%M:%S")))
}

/// An entry of `status.conditions`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Condition<'a> {
    /// `True`, `False`, `Unknown`.
    pub(super) status: &'a str,
    pub(super) reason: &'a str,
    pub(super) message: &'a str,
    /// The `lastTransitionTime`.
    pub(super) since: Option<Timestamp>,
    /// The `observedGeneration`, if the controller sets it.
    pub(super) generation: Option<i64>,
}

/// Returns the newest condition whose `type` is `kind`.
pub(super) fn condition<'a>(object: &'a Value, kind: &str) -> Option<Condition<'a>> {
    let conditions = object
        .pointer("/status/conditions")
        .and_then(Value::as_array)?;
    let parse = |value: &'a Value| Condition {
        status: text_at(value, "/status"),
        reason: text_at(value, "/reason"),
        message: text_at(value, "/message"),
        since: time_at(value, "/lastTransitionTime"),
        generation: value["observedGeneration"].as_i64(),
    };

    conditions
        .iter()
        .filter(|value| value["type"] == kind)
        .map(parse)
        .max_by_key(|condition| condition.since)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortens_messages_and_withholds_those_about_secrets() {
        assert_eq!(quote_message("a\n  b\tc"), "a b c");
        assert_eq!(
            quote_message(&"x".repeat(400)),
            format!("{}…", "x".repeat(300))
        );

        for message in [
            "Secret/pxc/keys dry-run failed: sesame",
            "secrets \"keys\" is invalid: sesame",
            "cannot patch \"keys\" with kind Secret: sesame",
            "`helm template . --set secrets.passwords.root=sesame` failed",
        ] {
            assert!(!quote_message(message).contains("sesame"));
        }
    }
}
