//! An answer of the API server as one of four: a value, something that is not there, trouble, and what is no answer of an
//! API server at all. Must never take a 404 that no API server wrote for an absence, nor quote what it says of a Secret.

use kube::core::Status;
use kube::core::response::{StatusCause, StatusDetails};
use serde_json::Value;

use super::forbidden;
use super::wire::Answer;
use crate::model::live::{Reason, Trouble};
use crate::redact::Redactor;

/// How much of a message of the server is kept, in characters.
const LINE: usize = 600;

/// What a request is called in messages about its answer.
#[derive(Debug, Clone)]
pub(super) struct Label {
    /// The verb of RBAC.
    pub(super) verb: &'static str,
    /// `perconaxtradbclusters.pxc.percona.com`, or a path.
    pub(super) resource: String,
    /// The namespace, where it has one.
    pub(super) namespace: Option<String>,
    /// Whether the server's own words may be repeated; about a Secret they can hold its values.
    pub(super) is_quoted: bool,
    /// What must not be repeated in any case.
    pub(super) redactor: Redactor,
}

impl Label {
    /// Returns the label of a read.
    pub(super) fn read(verb: &'static str, resource: String, namespace: Option<String>) -> Self {
        Self { verb, resource, namespace, is_quoted: true, redactor: Redactor::default() }
    }

    /// Returns the label of reading a path that names no object.
    pub(super) fn path(path: &str) -> Self {
        Self::read("get", path.to_owned(), None)
    }
}

/// What an answer says.
#[derive(Debug)]
pub(super) enum Reply {
    /// 200 or 201 with JSON.
    Value(Value),
    /// 404 by an API server, with what it says is missing.
    Missing(Box<StatusDetails>),
    /// 404 by whoever.
    NotServed,
    /// Anything else.
    Trouble(Trouble),
}

impl Reply {
    /// Returns the value; whatever else was said is trouble.
    pub(super) fn value(self, missing: &str) -> Result<Value, Trouble> {
        match self {
            Self::Value(value) => Ok(value),
            Self::Trouble(trouble) => Err(trouble),
            Self::Missing(_) | Self::NotServed => Err(Trouble::new(Reason::CannotTell, missing)),
        }
    }
}

/// Returns the trouble of a 404 that no API server wrote.
pub(super) fn no_api_server() -> Trouble {
    Trouble::new(Reason::CannotTell, "got 404: the configured server does not look like a Kubernetes API server")
        .hint("`server` and `proxy-url` of the cluster in the kubeconfig")
}

/// Returns what an answer says.
pub(super) fn read(answer: &Answer, label: &Label) -> Reply {
    let is_json = answer.media == "application/json";
    let value: Option<Value> = is_json.then(|| serde_json::from_slice(&answer.body).ok()).flatten();
    let status = value.as_ref().and_then(status);
    match (answer.code, value, status) {
        (200 | 201, Some(value), None) => Reply::Value(value),
        (404, _, Some(Status { details: Some(details), reason, .. })) if reason == "NotFound" => {
            Reply::Missing(Box::new(details))
        }
        (404, ..) => Reply::NotServed,
        (_, _, status) => Reply::Trouble(trouble(answer, status.as_ref(), label)),
    }
}

/// Returns what an API server says in place of an object, where a value is that.
fn status(value: &Value) -> Option<Status> {
    let is_status = value["kind"] == "Status" && value["apiVersion"] == "v1";
    is_status.then(|| serde_json::from_value(value.clone()).ok()).flatten()
}

/// Returns the trouble that an answer is.
fn trouble(answer: &Answer, status: Option<&Status>, label: &Label) -> Trouble {
    let line = status.map(|status| label.redactor.line(&status.message, LINE)).filter(|_| label.is_quoted);
    let says = line.filter(|line| !line.is_empty()).map(|line| format!(": {line}")).unwrap_or_default();
    match (answer.code, status) {
        (401, _) => Trouble::new(Reason::Unauthorized, "the token or certificate is missing, wrong or expired")
            .hint("log in again, then: kubectl auth whoami"),
        (403, Some(status)) => forbidden::trouble(status, &says, label),
        (409, Some(status)) => conflict(status, &says, label),
        (400 | 422, Some(status)) => rejected(status, &says, label),
        // What does not fit the schema of a server-side apply comes back as a failure of the server.
        (500, Some(status)) if status.message.starts_with("failed to create typed patch object") => {
            rejected(status, &says, label)
        }
        (429, _) => {
            let wait = answer.retry_after.map(|wait| format!(" and asks for {} s", wait.as_secs())).unwrap_or_default();
            Trouble::new(Reason::CannotTell, format!("the API server is throttling requests (429){wait}"))
        }
        (200 | 201, Some(_)) => Trouble::new(Reason::CannotTell, "the answer is a status, not an object"),
        (code, Some(_)) => Trouble::new(Reason::CannotTell, format!("the API server failed ({code}){says}")),
        (code, None) => foreign(code, &answer.media),
    }
}

/// Returns that somebody else answered, or that the answer is broken.
fn foreign(code: u16, media: &str) -> Trouble {
    let fact = match (code, media) {
        (300..=399, _) => format!("the answer is a redirect ({code}), so it is not from an API server"),
        (200 | 201, "application/json") => "the answer is not a complete JSON object".to_owned(),
        (_, "") => format!("the answer ({code}) has no media type, so it is not from an API server"),
        _ => format!("the answer ({code}) is `{media}`, so it is not from an API server"),
    };
    Trouble::new(Reason::CannotTell, fact).hint("`server` and `proxy-url` of the cluster in the kubeconfig")
}

/// Returns the causes that a status names.
fn causes(status: &Status) -> impl Iterator<Item = &StatusCause> {
    status.details.iter().flat_map(|details| &details.causes)
}

/// Returns which managers own what would change.
fn conflict(status: &Status, says: &str, label: &Label) -> Trouble {
    let one = |cause: &StatusCause| {
        let manager = cause.message.strip_prefix("conflict with ").unwrap_or(&cause.message).replace('"', "`");
        format!("{} owns `{}`", label.redactor.line(&manager, LINE), label.redactor.line(&cause.field, LINE))
    };
    let owned: Vec<String> = causes(status).filter(|cause| cause.reason == "FieldManagerConflict").map(one).collect();
    let fact = match owned.as_slice() {
        [] => format!("the object changed in the meantime, or already exists{says}"),
        owned => format!("other field managers own what would change: {}", owned.join(", ")),
    };
    Trouble::new(Reason::Conflict, fact)
}

/// Returns why an object is refused.
fn rejected(status: &Status, says: &str, label: &Label) -> Trouble {
    let named = if status.message.contains("admission webhook") { "a webhook" } else { "the API server" };
    let trouble = Trouble::new(Reason::Rejected, format!("{named} rejects the object{says}"));
    let fields = causes(status).map(|cause| label.redactor.line(&cause.field, LINE));
    let fields: Vec<String> = fields.filter(|field| !field.is_empty() && field != "<nil>").collect();
    if fields.is_empty() { trouble } else { trouble.hint(format!("`{}` in Git", fields.join("`, `"))) }
}
