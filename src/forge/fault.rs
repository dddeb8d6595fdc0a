//! Why a forge did not do what it was asked, each kind of reason apart, and the hint that mends it.
//! Must never quote an answer but redacted.

use std::time::Duration;

use serde_json::Value;

use super::detect::Project;
use super::http::Answer;
use super::kind::Kind;
use crate::failure::{Failure, outside};
use crate::redact::Redactor;
use crate::suggestion::Hint;

/// How many characters of a forge's message are kept.
const MESSAGE: usize = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    Unauthorized,
    Forbidden,
    Missing,
    Conflict,
    /// 400, 412, 422 and the like: what was sent is refused.
    Rejected,
    Limited,
    Server,
    Unreachable,
    TimedOut,
    /// An answer that no forge gives.
    Garbled,
}

/// Whether a request that got no answer may be sent again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Retry {
    /// It never left, and may go better a moment later.
    Always,
    /// Nobody knows whether it arrived.
    IfIdempotent,
    /// It would fail the same way.
    Never,
}

#[derive(Debug, Clone)]
pub(super) struct Fault {
    pub(super) reason: Reason,
    pub(super) failure: Failure,
    pub(super) retry: Retry,
}

impl Fault {
    pub(super) fn new(reason: Reason, fact: impl Into<String>) -> Self {
        Self { reason, failure: outside(fact), retry: Retry::Never }
    }

    /// Returns whether nobody knows if the request was carried out.
    pub(super) fn is_uncertain(&self) -> bool {
        matches!(self.reason, Reason::Server | Reason::Unreachable | Reason::TimedOut | Reason::Garbled)
    }

    pub(super) fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.failure.hint = Some(hint.into());
        self
    }
}

impl From<Failure> for Fault {
    fn from(failure: Failure) -> Self {
        Self { reason: Reason::Rejected, failure, retry: Retry::Never }
    }
}

/// Returns the value that an answer to `asked` holds.
pub(super) fn value(answer: &Answer, asked: &str, redactor: &Redactor) -> Result<Value, Fault> {
    let is_json = answer.media.ends_with("json");
    let value: Option<Value> = is_json.then(|| serde_json::from_slice(&answer.body).ok()).flatten();
    let code = answer.code;
    match (code, value) {
        (204 | 205, _) => Ok(Value::Null),
        (200..=299, Some(value)) => Ok(value),
        (200..=299, None) if answer.body.is_empty() => Ok(Value::Null),
        (200..=299, None) => {
            let media = if answer.media.is_empty() { String::new() } else { format!(" (`{}`)", answer.media) };
            Err(Fault::new(Reason::Garbled, format!("{asked} returned a non-JSON response{media}")))
        }
        (300..=399, _) => {
            let fact = format!("{asked} was redirected ({code}); refusing to send the token to another address");
            Err(Fault::new(Reason::Garbled, fact).hint("git remote set-url REMOTE URL"))
        }
        (_, value) => {
            let said = value.as_ref().map_or_else(|| unread(answer), message);
            let said = redactor.message(&said, MESSAGE);
            let said = if said.is_empty() { said } else { format!(": {said}") };
            let fault = Fault::new(reason(answer), format!("{asked} returned {code}{said}"));
            Err(if answer.is_limited { fault.hint(later(answer.wait)) } else { fault })
        }
    }
}

fn reason(answer: &Answer) -> Reason {
    match answer.code {
        _ if answer.is_limited => Reason::Limited,
        401 => Reason::Unauthorized,
        403 => Reason::Forbidden,
        404 | 410 => Reason::Missing,
        409 => Reason::Conflict,
        500.. => Reason::Server,
        _ => Reason::Rejected,
    }
}

fn later(wait: Option<Duration>) -> String {
    let when = wait.map_or_else(|| "later".to_owned(), |wait| format!("in {} s", wait.as_secs()));
    format!("run the command again {when}")
}

/// Returns what a body says that is not JSON: the title of a page, any other text whole.
fn unread(answer: &Answer) -> String {
    let text = String::from_utf8_lossy(&answer.body);
    if answer.media != "text/html" {
        return text.into_owned();
    }
    let title = text.split_once("<title>").and_then(|(_, rest)| rest.split_once("</title>")).map(|(title, _)| title);
    title.unwrap_or("a web page").to_owned()
}

/// Returns what a forge says is wrong: its message, and each error in it.
fn message(value: &Value) -> String {
    let mut parts = Vec::new();
    for field in ["message", "error", "error_description", "errors"] {
        collect(&value[field], &mut parts);
    }
    if parts.is_empty() {
        collect(value, &mut parts);
    }
    parts.dedup();
    parts.join("; ")
}

fn collect(value: &Value, parts: &mut Vec<String>) {
    match value {
        Value::String(text) if !text.trim().is_empty() => parts.push(text.trim().to_owned()),
        Value::Array(items) => items.iter().for_each(|item| collect(item, parts)),
        Value::Object(fields) => match (fields.get("message"), fields.get("field"), fields.get("code")) {
            (Some(message), ..) => collect(message, parts),
            (None, Some(Value::String(field)), Some(Value::String(code))) => parts.push(format!("`{field}` is {code}")),
            _ => {
                for (name, item) in fields.iter().filter(|(name, _)| !name.contains("url")) {
                    let mut below = Vec::new();
                    collect(item, &mut below);
                    parts.extend(below.into_iter().map(|text| format!("{name} {text}")));
                }
            }
        },
        _ => {}
    }
}

/// Returns what mends a fault; `variable` is the one that the token came from.
pub(super) fn hint(fault: &Fault, project: &Project, variable: &str) -> Option<String> {
    let path = &project.path;
    let web = &project.web;
    let says = |text| project.kind == Kind::GitHub && fault.failure.fact.contains(text);
    Some(match fault.reason {
        Reason::Unauthorized => project.how_to_set(variable),
        Reason::Forbidden if says("not permitted to create") => {
            format!("{web}/{path}/settings/actions: allow GitHub Actions to create and approve pull requests")
        }
        Reason::Forbidden if says("SAML") => {
            format!("{web}/settings/tokens: authorise the token of `{variable}` for the organisation")
        }
        Reason::Forbidden | Reason::Missing => {
            format!("give the token of `{variable}` on `{path}`: {}", project.kind.traits().permissions)
        }
        Reason::TimedOut => "--timeout 120".to_owned(),
        Reason::Unreachable | Reason::Server => format!("curl -sSI {}", project.api),
        Reason::Garbled => format!("curl -sS {}", project.api),
        Reason::Conflict | Reason::Rejected | Reason::Limited => return None,
    })
}

#[cfg(test)]
mod tests;
