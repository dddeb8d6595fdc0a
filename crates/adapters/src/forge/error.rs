//! Converts failed API responses into classified errors with hints. Response text is redacted
//! before it is quoted.

use std::time::Duration;

use leeward_core::failure::{Failure, external};
use leeward_core::redact::Redactor;
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use serde_json::Value;

use super::detect::Project;
use super::kind::ForgeKind;
use super::response::ForgeResponse;

const MAX_MESSAGE_CHARS: usize = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ApiErrorKind {
    Unauthorized,
    Forbidden,
    NotFound,
    /// The forge has retired the endpoint, or the version of its API that leeward asks for.
    Gone,
    Conflict,
    /// GitLab's API does not accept the source branch of a merge request.
    UnknownBranch,
    /// Any other client error, such as 400, 412 or 422.
    Rejected,
    RateLimited,
    Server,
    Unreachable,
    TimedOut,
    /// The response is not what the API specifies, for example a login page or a redirect.
    InvalidResponse,
}

/// Whether a request that got no response may be retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Retry {
    /// The request was not sent, and the cause may be temporary.
    Always,
    /// The request may have arrived.
    IfIdempotent,
    /// A retry would fail in the same way.
    Never,
}

#[derive(Debug, Clone)]
pub(super) struct ApiError {
    pub(super) kind: ApiErrorKind,
    pub(super) failure: Failure,
    pub(super) retry: Retry,
}

impl ApiError {
    pub(super) fn new(kind: ApiErrorKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            failure: external(message),
            retry: Retry::Never,
        }
    }

    /// Returns whether the forge may have carried out the request despite the error.
    pub(super) fn is_uncertain(&self) -> bool {
        matches!(
            self.kind,
            ApiErrorKind::Server
                | ApiErrorKind::Unreachable
                | ApiErrorKind::TimedOut
                | ApiErrorKind::InvalidResponse
        )
    }

    pub(super) fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.failure.hint = Some(hint.into());
        self
    }
}

impl From<Failure> for ApiError {
    fn from(failure: Failure) -> Self {
        Self {
            kind: ApiErrorKind::Rejected,
            failure,
            retry: Retry::Never,
        }
    }
}

/// Returns the JSON body of a successful response, and otherwise an error that names `request`.
pub(super) fn parse_response(
    response: &ForgeResponse,
    request: &str,
    redactor: &Redactor,
) -> Result<Value, ApiError> {
    let is_json = response.media_type.ends_with("json");
    let value: Option<Value> = if is_json {
        serde_json::from_slice(&response.body).ok()
    } else {
        None
    };
    let code = response.code;
    match (code, value) {
        (204 | 205, _) => Ok(Value::Null),
        (200..=299, Some(value)) => Ok(value),
        (200..=299, None) if response.body.is_empty() => Ok(Value::Null),
        (200..=299, None) => {
            let media_type = if response.media_type.is_empty() {
                String::new()
            } else {
                format!(" (`{}`)", response.media_type)
            };
            Err(ApiError::new(
                ApiErrorKind::InvalidResponse,
                format!("{request} returned a non-JSON response{media_type}"),
            ))
        }
        (300..=399, _) => {
            let message = format!(
                "{request} was redirected ({code}); refusing to send the token to another address"
            );
            Err(ApiError::new(ApiErrorKind::InvalidResponse, message).hint(
                SuggestedCommand::git("remote")
                    .operand("set-url")
                    .operand(placeholder("REMOTE"))
                    .operand(placeholder("URL")),
            ))
        }
        (_, value) => {
            let detail = value
                .as_ref()
                .map_or_else(|| text_message(response), json_message);
            let detail = redactor.redact_external_message(&detail, MAX_MESSAGE_CHARS);
            let detail = if detail.is_empty() {
                detail
            } else {
                format!(": {detail}")
            };
            let error = ApiError::new(
                classify(response, value.as_ref()),
                format!("{request} returned {code}{detail}"),
            );

            Err(if response.is_rate_limited {
                error.hint(retry_later_advice(response.retry_after))
            } else {
                error
            })
        }
    }
}

fn classify(response: &ForgeResponse, body: Option<&Value>) -> ApiErrorKind {
    // GitLab lists its objections by field.
    let objects_to_branch = body.is_some_and(|body| body["message"]["source_branch"].is_array());
    match response.code {
        _ if response.is_rate_limited => ApiErrorKind::RateLimited,
        400 if objects_to_branch => ApiErrorKind::UnknownBranch,
        401 => ApiErrorKind::Unauthorized,
        403 => ApiErrorKind::Forbidden,
        404 => ApiErrorKind::NotFound,
        409 => ApiErrorKind::Conflict,
        410 => ApiErrorKind::Gone,
        500.. => ApiErrorKind::Server,
        _ => ApiErrorKind::Rejected,
    }
}

fn retry_later_advice(wait: Option<Duration>) -> String {
    let when = wait.map_or_else(
        || "later".to_owned(),
        |wait| format!("in {} s", wait.as_secs()),
    );
    format!("run the command again {when}")
}

/// Returns the message of a body that is not JSON: the title of an HTML page, or else the whole
/// text.
fn text_message(response: &ForgeResponse) -> String {
    let text = String::from_utf8_lossy(&response.body);
    if response.media_type != "text/html" {
        return text.into_owned();
    }
    let title = text
        .split_once("<title>")
        .and_then(|(_, rest)| rest.split_once("</title>"))
        .map(|(title, _)| title);
    title.unwrap_or("a web page").to_owned()
}

/// Joins the messages in a JSON error body, whose layout differs between forges.
fn json_message(value: &Value) -> String {
    let mut parts = Vec::new();
    for field in ["message", "error", "error_description", "errors"] {
        collect_messages(&value[field], &mut parts);
    }
    if parts.is_empty() {
        collect_messages(value, &mut parts);
    }
    parts.dedup();
    parts.join("; ")
}

fn collect_messages(value: &Value, parts: &mut Vec<String>) {
    match value {
        Value::String(text) if !text.trim().is_empty() => parts.push(text.trim().to_owned()),
        Value::Array(items) => items.iter().for_each(|item| collect_messages(item, parts)),
        Value::Object(fields) => match (
            fields.get("message"),
            fields.get("field"),
            fields.get("code"),
        ) {
            (Some(message), ..) => collect_messages(message, parts),
            // GitHub's validation errors: `{"field": "head", "code": "invalid"}`.
            (None, Some(Value::String(field)), Some(Value::String(code))) => {
                parts.push(format!("`{field}` is {code}"));
            }
            // GitLab's errors by field: `{"title": ["can't be blank"]}`. Links are left out.
            _ => {
                for (name, item) in fields.iter().filter(|(name, _)| !name.contains("url")) {
                    let mut nested = Vec::new();
                    collect_messages(item, &mut nested);
                    parts.extend(nested.into_iter().map(|text| format!("{name} {text}")));
                }
            }
        },
        _ => {}
    }
}

/// Suggests a fix for an error. `token_variable` is the name of the variable that has the token.
pub(super) fn default_hint(
    error: &ApiError,
    project: &Project,
    token_variable: &str,
) -> Option<Hint> {
    let path = &project.path;
    let web = &project.web_url;
    let github_reports =
        |text| project.kind == ForgeKind::GitHub && error.failure.message.contains(text);
    let advice = match error.kind {
        ApiErrorKind::Unauthorized => project.export_token_command(token_variable),
        ApiErrorKind::Forbidden if github_reports("not permitted to create") => {
            format!(
                "{web}/{path}/settings/actions: allow GitHub Actions to create and approve pull requests"
            )
        }
        ApiErrorKind::Forbidden if github_reports("SAML") => {
            format!(
                "{web}/settings/tokens: authorise the token of `{token_variable}` for the organisation"
            )
        }
        ApiErrorKind::Forbidden | ApiErrorKind::NotFound => {
            format!(
                "give the token of `{token_variable}` on `{path}`: {}",
                project.kind.profile().permissions
            )
        }
        ApiErrorKind::Gone => {
            "upgrade leeward: the forge may have retired this version of its API".to_owned()
        }
        ApiErrorKind::UnknownBranch => retry_later_advice(None),
        ApiErrorKind::TimedOut => return Some(Hint::flag(Flag::TIMEOUT, 120)),
        ApiErrorKind::Unreachable | ApiErrorKind::Server => {
            format!("curl -sSI {}", project.api_url)
        }
        ApiErrorKind::InvalidResponse => format!("curl -sS {}", project.api_url),
        ApiErrorKind::Conflict | ApiErrorKind::Rejected | ApiErrorKind::RateLimited => return None,
    };

    Some(advice.into())
}

#[cfg(test)]
mod tests;
