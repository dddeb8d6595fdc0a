//! Splits a log line into the parts of an error: the client that wrote it, the step that failed,
//! and the HTTP status, error code and message of the server's response.
//!
//! Parsing states only what the line says. [`super::classify`] decides what that means.

mod client;
mod job;
mod names;
mod peer;
mod response;
mod s3_messages;
mod severity;
mod step;
#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::text::line_text::without_names;
use super::text::log_metadata::strip_metadata;
pub(crate) use client::Client;
pub(super) use job::{JOB_MARKERS, detect_job};
pub(crate) use peer::Peer;
pub(super) use peer::{is_database_host, is_named_like_a_storage};
pub(super) use severity::{ERROR_MARKERS, Severity};
use step::FailedStep;
pub(crate) use step::Step;

/// The operator appends a stack trace to an error, in one of these JSON fields.
const STACK_TRACE_FIELDS: [&str; 2] = ["\"errorVerbose\"", "\"stacktrace\""];

/// The structured parts of an error. A part is absent if the line does not have it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErrorFields {
    /// The program or library that wrote the line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) client: Option<Client>,
    /// The step that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) step: Option<Step>,
    /// The HTTP status of the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) status: Option<u16>,
    /// The S3 error code. If the client prints only the message, the code of that message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<String>,
}

impl ErrorFields {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A log line, split into its parts.
#[derive(Debug)]
pub(super) struct ParsedLine {
    pub(super) fields: ErrorFields,
    pub(super) peer: Peer,
    /// The line in lower case, without metadata, URLs and stack trace.
    pub(super) text: String,
    /// If the line quotes an HTTP response, its message in lower case. Unlike `text`, it lacks the
    /// names of buckets and objects that clients print before it.
    pub(super) response: Option<String>,
    pub(super) severity: Severity,
    /// Whether the line is a command that a script printed before it ran it.
    pub(super) is_command: bool,
    /// Whether the binlog collector wrote the line, which may quote another client's error.
    pub(super) is_from_collector: bool,
}

impl ParsedLine {
    /// Returns whether the line reports a failure, by its log level or its wording.
    pub(super) fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }

    pub(super) fn parse(line: &str) -> Self {
        let original = without_names(&strip_metadata(without_stack_trace(line)));
        let original = names::replace_names(&original);
        // ASCII case mapping keeps the byte offsets of both strings equal.
        let text = original.to_ascii_lowercase();

        let client = Client::detect(&original, &text);
        let failed_step = FailedStep::find(&original, &text);
        let step = failed_step.map(|found| found.step);
        let mut peer = Peer::identify(line, &text, client, failed_step);

        let mut fields = ErrorFields {
            client,
            step,
            ..ErrorFields::default()
        };
        let mut response = None;
        if matches!(peer, Peer::Storage | Peer::Unknown)
            && let Some(found) = response::parse(&original, &text, client, failed_step)
        {
            (fields.status, fields.code) = (found.status, found.code);
            let message = text[found.message_start..].split("</message>").next();
            response = message.map(str::to_owned);
            // Any HTTP server returns a status, but only a storage returns an S3 error code.
            if fields.code.is_some() {
                peer = Peer::Storage;
            }
        }

        Self {
            is_command: severity::is_traced_command(&original),
            severity: severity::rate(&original, &text),
            is_from_collector: client::is_collector_line(&original, &text),
            fields,
            peer,
            text,
            response,
        }
    }
}

/// Returns the lower-case phrases by which the parser recognizes a response in a line that has no
/// error marker.
pub(super) fn response_phrases() -> impl Iterator<Item = String> {
    s3_messages::phrases().chain(response::phrases())
}

/// Returns a line of the operator without the stack trace at its end.
pub(super) fn without_stack_trace(line: &str) -> &str {
    let starts = STACK_TRACE_FIELDS
        .iter()
        .filter_map(|field| line.find(field));
    // In some formats, the stack trace comes before the error. Keep the whole line then.
    starts
        .min()
        .filter(|start| !line[*start..].contains("\"error\":"))
        .map_or(line, |start| &line[..start])
}
