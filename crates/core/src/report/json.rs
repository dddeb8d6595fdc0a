//! JSON output: one object with `version` and `kind`. Fields can be added, but renaming one needs a
//! new version.

use serde::Serialize;

use super::escape;
use crate::failure::FailureKind;

pub(super) const VERSION: u32 = 1;

#[derive(Serialize)]
struct Envelope<'a, T: Serialize> {
    version: u32,
    kind: &'a str,
    #[serde(flatten)]
    body: &'a T,
}

#[derive(Serialize)]
struct FailureBody<'a, R> {
    /// `usage`, `refused` or `outside`.
    reason: &'a str,
    exit_code: u8,
    /// The outermost message.
    error: &'a str,
    /// The causes, outermost first.
    causes: &'a [String],
    hint: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    report: Option<&'a R>,
}

pub fn failure_json(
    kind: FailureKind,
    error: &str,
    causes: &[String],
    hint: Option<&str>,
) -> String {
    failure_json_with_report::<()>(kind, error, causes, hint, None)
}

/// Like [`failure_json`], with the `report` of what could still be checked.
pub fn failure_json_with_report<R: Serialize>(
    kind: FailureKind,
    error: &str,
    causes: &[String],
    hint: Option<&str>,
    report: Option<&R>,
) -> String {
    to_document(
        "Failure",
        &FailureBody {
            reason: kind.as_str(),
            exit_code: kind.exit_code(),
            error,
            causes,
            hint,
            report,
        },
    )
}

/// Returns pretty-printed JSON with a final line break.
pub(super) fn to_document<T: Serialize>(kind: &str, body: &T) -> String {
    let text = serde_json::to_string_pretty(&Envelope {
        version: VERSION,
        kind,
        body,
    });
    escape::escaped_json(text.expect("reports have only string keys")) + "\n"
}
