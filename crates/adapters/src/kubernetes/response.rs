//! Classifies an HTTP response from the API server as a JSON value, a 404, or an error.
//!
//! A proxy can also return 404, so only a Kubernetes `Status` body shows that an object is absent.
//! Server messages about Secrets are never quoted, because they can contain the Secret's values.

use std::time::Duration;

use kube::core::Status;
use kube::core::response::{StatusCause, StatusDetails};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::redact::secret_filter;
use serde_json::Value;

use super::forbidden;
use super::request_label::RequestLabel;

#[derive(Debug, Clone)]
pub(super) struct RawResponse {
    /// HTTP status.
    pub(super) code: u16,
    /// The media type, without parameters.
    pub(super) media_type: String,
    pub(super) retry_after: Option<Duration>,
    /// Empty if the body was streamed.
    pub(super) body: Vec<u8>,
}

#[derive(Debug)]
pub(super) enum ApiResponse {
    /// 200 or 201 with JSON.
    Value(Value),
    /// A 404 with a `Status` body that names the missing object.
    NotFound(Box<StatusDetails>),
    /// A 404 without such details. Either the kind is not served, or the response is not from an
    /// API server.
    Bare404,
    Error(RequestError),
}

impl ApiResponse {
    /// Returns the JSON value, and treats a 404 as an error.
    pub(super) fn into_value(self, not_found_message: &str) -> Result<Value, RequestError> {
        match self {
            Self::Value(value) => Ok(value),
            Self::Error(error) => Err(error),
            Self::NotFound(_) | Self::Bare404 => Err(RequestError::new(
                ErrorReason::CannotTell,
                not_found_message,
            )),
        }
    }
}

pub(super) fn not_an_api_server() -> RequestError {
    RequestError::new(
        ErrorReason::CannotTell,
        "got 404: the configured server does not look like a Kubernetes API server",
    )
    .hint("`server` and `proxy-url` of the cluster in the kubeconfig")
}

pub(super) fn classify(response: &RawResponse, label: &RequestLabel) -> ApiResponse {
    let is_json = response.media_type == "application/json";
    let value: Option<Value> = if is_json {
        serde_json::from_slice(&response.body).ok()
    } else {
        None
    };
    let status = value.as_ref().and_then(parse_status);

    match (response.code, value, status) {
        (200 | 201, Some(value), None) => {
            observe_settings(&value);
            ApiResponse::Value(value)
        }
        (404, _, Some(status)) if status.reason == "NotFound" => match status.details {
            Some(details) => ApiResponse::NotFound(Box::new(details)),
            None => ApiResponse::Bare404,
        },
        (404, ..) => ApiResponse::Bare404,
        (_, _, status) => ApiResponse::Error(to_error(response, status.as_ref(), label)),
    }
}

/// Passes an object, or the items of a list, to the filter that finds the values from Secrets.
fn observe_settings(response: &Value) {
    let kind = response["kind"].as_str().unwrap_or_default();
    let mut filter = secret_filter();
    match (kind.strip_suffix("List"), response["items"].as_array()) {
        (Some(kind), Some(items)) => items.iter().for_each(|item| filter.observe(kind, item)),
        _ => filter.observe(kind, response),
    }
}

/// Returns the server's message as `: MESSAGE` for appending to an error, or nothing if it must not
/// be quoted.
pub(super) fn message_suffix(status: &Status, label: &RequestLabel) -> String {
    let line = label.sanitize(&status.message);
    if label.may_quote_server && !line.is_empty() {
        format!(": {line}")
    } else {
        String::new()
    }
}

pub(super) fn parse_status(value: &Value) -> Option<Status> {
    if value["kind"] != "Status" || value["apiVersion"] != "v1" {
        return None;
    }
    serde_json::from_value(value.clone()).ok()
}

/// Converts the error of a request whose response `kube` has parsed.
pub(super) fn from_status(status: &Status, label: &RequestLabel) -> RequestError {
    let response = RawResponse {
        code: status.code,
        media_type: "application/json".to_owned(),
        retry_after: None,
        body: Vec::new(),
    };
    to_error(&response, Some(status), label)
}

fn to_error(response: &RawResponse, status: Option<&Status>, label: &RequestLabel) -> RequestError {
    let suffix = status.map_or_default(|status| message_suffix(status, label));
    let mut error = match (response.code, status) {
        (401, _) => RequestError::new(
            ErrorReason::Unauthorized,
            "the token or certificate is missing, wrong or expired",
        )
        .hint("log in again, then: kubectl auth whoami"),
        (403, Some(status)) => forbidden::explain(status, &suffix, label),
        (409, Some(status)) => conflict_error(status, &suffix, label),
        (400 | 422, Some(status)) => rejection_error(status, &suffix, label),
        // Server-side apply reports a schema violation as an internal error.
        (500, Some(status))
            if status
                .message
                .starts_with("failed to create typed patch object") =>
        {
            rejection_error(status, &suffix, label)
        }
        (429, _) => {
            let wait = response
                .retry_after
                .map_or_default(|wait| format!(" and asks for {} s", wait.as_secs()));
            RequestError::new(
                ErrorReason::CannotTell,
                format!("the API server is throttling requests (429){wait}"),
            )
        }
        (200 | 201, Some(_)) => RequestError::new(
            ErrorReason::CannotTell,
            "the answer is a status, not an object",
        ),
        (code, Some(_)) => RequestError::new(
            ErrorReason::CannotTell,
            format!("the API server failed ({code}){suffix}"),
        ),
        (code, None) => unexpected_response(code, &response.media_type),
    };

    if error.message.contains(&suffix) {
        error.quotation = suffix;
    }
    error
}

/// Describes a response that is neither an object nor a `Status`.
fn unexpected_response(code: u16, media_type: &str) -> RequestError {
    let message = match (code, media_type) {
        (300..=399, _) => {
            format!("the answer is a redirect ({code}), so it is not from an API server")
        }
        (200 | 201, "application/json") => "the answer is not a complete JSON object".to_owned(),
        (_, "") => {
            format!("the answer ({code}) has no media type, so it is not from an API server")
        }
        _ => format!("the answer ({code}) is `{media_type}`, so it is not from an API server"),
    };

    RequestError::new(ErrorReason::CannotTell, message)
        .hint("`server` and `proxy-url` of the cluster in the kubeconfig")
}

fn causes(status: &Status) -> impl Iterator<Item = &StatusCause> {
    status.details.iter().flat_map(|details| &details.causes)
}

/// Describes a 409, naming the field managers that own the conflicting fields.
fn conflict_error(status: &Status, suffix: &str, label: &RequestLabel) -> RequestError {
    let describe_owner = |cause: &StatusCause| {
        let manager = cause
            .message
            .strip_prefix("conflict with ")
            .unwrap_or(&cause.message)
            .replace('"', "`");
        format!(
            "{} owns `{}`",
            label.sanitize(&manager),
            label.sanitize(&cause.field)
        )
    };

    let owners: Vec<String> = causes(status)
        .filter(|cause| cause.reason == "FieldManagerConflict")
        .map(describe_owner)
        .collect();
    let message = match owners.as_slice() {
        [] => format!("the object changed in the meantime, or already exists{suffix}"),
        owners => format!(
            "other field managers own what would change: {}",
            owners.join(", ")
        ),
    };

    RequestError::new(ErrorReason::Conflict, message)
}

/// Describes a failed validation. The hint lists the invalid fields.
fn rejection_error(status: &Status, suffix: &str, label: &RequestLabel) -> RequestError {
    let rejected_by = if status.message.contains("admission webhook") {
        "a webhook"
    } else {
        "the API server"
    };
    let error = RequestError::new(
        ErrorReason::Rejected,
        format!("{rejected_by} rejects the object{suffix}"),
    );
    let fields = causes(status).map(|cause| label.sanitize(&cause.field));
    // The server writes `<nil>` for a cause that concerns no particular field.
    let fields: Vec<String> = fields
        .filter(|field| !field.is_empty() && field != "<nil>")
        .collect();

    if fields.is_empty() {
        error
    } else {
        error.hint(format!("`{}` in Git", fields.join("`, `")))
    }
}
