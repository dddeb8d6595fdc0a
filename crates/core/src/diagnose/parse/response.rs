//! Extracts the HTTP response that a line quotes: its status, error code and message.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::Client;
use super::s3_messages::{self, S3Error};
use super::step::FailedStep;
use crate::diagnose::text::line_text::regex;

/// The reason phrases of the statuses that S3 servers and proxies return. Clients print them in
/// place of a message if the response has no body.
const REASON_PHRASES: [(u16, &str); 23] = [
    (301, "moved permanently"),
    (302, "found"),
    (307, "temporary redirect"),
    (308, "permanent redirect"),
    (400, "bad request"),
    (401, "unauthorized"),
    (403, "forbidden"),
    (404, "not found"),
    (405, "method not allowed"),
    (408, "request timeout"),
    (409, "conflict"),
    (411, "length required"),
    (413, "request entity too large"),
    (413, "payload too large"),
    (429, "too many requests"),
    (500, "internal server error"),
    (501, "not implemented"),
    (502, "bad gateway"),
    (503, "service unavailable"),
    (503, "service temporarily unavailable"),
    (504, "gateway timeout"),
    (504, "gateway time-out"),
    (507, "insufficient storage"),
];

/// The text after which xbcloud and the AWS CLI print the server's message.
static MESSAGE_PREFIX: LazyLock<Regex> = LazyLock::new(|| {
    regex(r"error message: ?|when calling the \w+ operation(?: \([^)]*\))?: |<message>")
});
/// The text with which the operator's storage package and mc wrap an error of minio-go.
static MINIO_GO_STEP: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?:(?:put|get|read|list|remove) object(?: name| )?|check if bucket exists): |mc: <error> [^.]*\. ",
    )
});
/// The start of an error that arises in the client. The text is in lower case.
static LOCAL_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^(?:context |(?:unexpected )?eof|(?:read|write|dial|open|put|get|failed|short|xml) |(?:io|tls|x509|http2?|net/\w+): )",
    )
});
/// An error code in the formats of the AWS CLI, the SDKs, XML and JSON.
static LABELLED_CODE: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#"(?:error occurred \(|api error |Error response code |<Code>|ERROR CODE: |(?:Service|Error ?)?Code\]?[=:] ?"?|\bcode"?: ?")"#,
        r"([A-Z][a-z]*[A-Z]\w+|Forbidden|Unauthorized)",
    ))
});
/// A word in `CamelCase`, which may be an error code.
static CAMEL_CASE_WORD: LazyLock<Regex> = LazyLock::new(|| regex(r"\b[A-Z][a-z]*[A-Z]\w+\b"));
/// An HTTP status that the text before it identifies as one.
static LABELLED_STATUS: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#"(?:status[ _]?code|error code|status|response|http(?:/[\d.]+)?|error|error occurred)\]?"?[ :=(]+['"]?"#,
        r"([345]\d\d)(?:[^\w.]|\.?$|\.\s)|\(([45]\d\d)\)",
    ))
});

/// The response that a line quotes.
pub(super) struct Response {
    pub(super) status: Option<u16>,
    pub(super) code: Option<String>,
    /// The offset of the message in the line, or 0 if the format does not delimit it.
    pub(super) message_start: usize,
}

/// Parses the response in `line`, if it quotes one. `lowercase` is the same line in lower case.
pub(super) fn parse(
    line: &str,
    lowercase: &str,
    client: Option<Client>,
    step: Option<FailedStep>,
) -> Option<Response> {
    let delimited_message = MESSAGE_PREFIX
        .find(lowercase)
        .map(|prefix| prefix.end())
        .or_else(|| find_unlabelled_message(lowercase, client, step?));
    let message_start = delimited_message.unwrap_or_default();

    let code = find_code(line).or_else(|| {
        let error = s3_messages::find_by_message(lowercase)?;
        Some(error.code.to_owned())
    });
    let status = find_status(lowercase, &lowercase[message_start..]).or_else(|| {
        let S3Error { status, .. } = s3_messages::find_by_code(code.as_deref()?)?;
        Some(*status)
    });

    (delimited_message.is_some() || code.is_some() || status.is_some()).then_some(Response {
        status,
        code,
        message_start,
    })
}

/// Returns the lower-case phrases that mark a response.
pub(super) fn phrases() -> impl Iterator<Item = String> {
    let labels = [
        "error message:",
        "error occurred (",
        "status code",
        "statuscode",
        "response 4",
        "response 5",
        "<code>",
        "<message>",
        "(40",
        "(50",
    ];
    let statuses = REASON_PHRASES
        .iter()
        .map(|(status, reason)| format!("{status} {reason}"));
    labels.map(str::to_owned).into_iter().chain(statuses)
}

/// Finds the server's message in an error of minio-go or mc, which print it without a label.
fn find_unlabelled_message(
    lowercase: &str,
    client: Option<Client>,
    step: FailedStep,
) -> Option<usize> {
    // xbcloud and the AWS CLI label every message from the server. So an unlabelled sentence comes
    // from the client itself.
    if matches!(client, Some(Client::Xbcloud | Client::AwsCli)) {
        return None;
    }

    let after_minio_go_step = || {
        let start = MINIO_GO_STEP.find_iter(lowercase).last()?.end();
        (!LOCAL_ERROR.is_match(&lowercase[start..])).then_some(start)
    };
    let start = after_minio_go_step().or(step.sentence_start)?;
    // Go quotes the URL of a request only if no response came, so such a line has no message from
    // the server.
    let quotes_request = |text: &str| text.contains("\"http://") || text.contains("\"https://");
    (!quotes_request(&lowercase[step.name_end..])).then_some(start)
}

/// Finds an error code that has a label, or else a known one anywhere in the line.
fn find_code(line: &str) -> Option<String> {
    if let Some(labelled) = LABELLED_CODE.captures(line) {
        // Terminals and `--limit-bytes` can cut a line in the middle of its code.
        let rest = &line[labelled.get_match().end()..];
        let is_truncated = rest.trim_matches(['.', '…']).is_empty();
        let completed = is_truncated.then(|| s3_messages::complete_code(&labelled[1]));
        return Some(completed.flatten().unwrap_or(&labelled[1]).to_owned());
    }

    CAMEL_CASE_WORD
        .find_iter(line)
        .find_map(|word| s3_messages::find_by_code(word.as_str()))
        .map(|error| error.code.to_owned())
}

fn find_status(line: &str, message: &str) -> Option<u16> {
    let parse_number = |found: Captures<'_>| found.get(1).or(found.get(2))?.as_str().parse().ok();
    let by_reason = || {
        let is_quoted = |(status, reason): &&(u16, &str)| {
            line.contains(&format!("{status} {reason}"))
                || message.trim_end_matches(['.', '"', '}']) == *reason
        };
        REASON_PHRASES
            .iter()
            .find(is_quoted)
            .map(|(status, _)| *status)
    };
    LABELLED_STATUS
        .captures(line)
        .and_then(parse_number)
        .or_else(by_reason)
}
