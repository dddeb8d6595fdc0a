//! Compares the JSON of a release with today's.

use serde_json::Value;

/// The JSON fields whose text is for people. They have to exist, but their wording may change.
const TEXT_FIELDS: [&str; 8] = [
    "advice",
    "description",
    "error",
    "evidence",
    "fact",
    "hint",
    "message",
    "waiting_for",
];

/// Asserts that `current` has every value of `released`.
#[track_caller]
pub(super) fn assert_nothing_lost(released: &Value, current: &Value) {
    assert_eq!(find_lost_value(released, current, ""), None, "{current}");
}

/// Returns the JSON pointer of the first value of `released` that `current` lacks. New fields,
/// findings and checks are allowed.
pub(super) fn find_lost_value(released: &Value, current: &Value, pointer: &str) -> Option<String> {
    let (parent, field) = pointer.rsplit_once('/').unwrap_or_default();
    // The steps of a drill are sentences. Those of other reports are objects.
    let is_text_item = pointer.starts_with("/warnings/") || parent.ends_with("/steps");
    let is_text = TEXT_FIELDS.contains(&field) || is_text_item;
    // A commit id depends on the wording of the message. `assert_same_commit` checks the rest.
    let may_differ = is_text || pointer == "/proposal/commit";

    match (released, current) {
        (Value::String(_), Value::String(_)) if may_differ => None,
        (Value::Object(released), Value::Object(current)) => {
            released.iter().find_map(|(name, released)| {
                let pointer = format!("{pointer}/{name}");
                match current.get(name) {
                    Some(current) => find_lost_value(released, current, &pointer),
                    None => Some(pointer),
                }
            })
        }
        (Value::Array(released), Value::Array(current))
            if matches!(field, "findings" | "checks") =>
        {
            let is_reported = |finding: &Value| {
                current
                    .iter()
                    .any(|candidate| find_lost_value(finding, candidate, "").is_none())
            };
            let index = released.iter().position(|finding| !is_reported(finding))?;
            Some(format!("{pointer}/{index}"))
        }
        (Value::Array(released), Value::Array(current)) if released.len() == current.len() => {
            (0..released.len()).find_map(|index| {
                let pointer = format!("{pointer}/{index}");
                find_lost_value(&released[index], &current[index], &pointer)
            })
        }
        _ => (released != current).then(|| pointer.to_owned()),
    }
}
