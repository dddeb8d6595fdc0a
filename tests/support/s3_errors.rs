//! The catalogue of storage errors in `tests/fixtures/s3-errors.tsv`, and the causes that a
//! diagnosis may name for each.

use std::fmt;

use leeward_core::diagnose::{Evidence, Scanner, diagnose};

/// The acceptable causes if a client reports that a request was refused, but not why.
pub(crate) const UNKNOWN_REASON: &str = "CannotTell|RequestRefused|ServerError";
/// The acceptable causes of status 403 without a code. The key, its secret or a policy may be wrong.
pub(crate) const FORBIDDEN: &str = "AccessDenied|AccessKeyUnknown|SecretKeyWrong";

/// One row of the catalogue. Lists of causes are separated by `|`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct S3Error {
    pub(crate) server: &'static str,
    pub(crate) status: u16,
    pub(crate) code: &'static str,
    /// Empty if the server sends only the code.
    pub(crate) message: &'static str,
    pub(crate) causes: &'static str,
    /// The acceptable causes if the client prints the message without the code.
    pub(crate) message_causes: &'static str,
}

impl S3Error {
    fn parse(line: &'static str) -> Self {
        let fields: Vec<&str> = line.split('\t').collect();
        assert!(matches!(fields.len(), 5 | 6), "malformed row: {line}");

        Self {
            server: fields[0],
            status: fields[1].parse().unwrap(),
            code: fields[2],
            message: fields[3],
            causes: fields[4],
            message_causes: fields.get(5).unwrap_or(&fields[4]),
        }
    }

    pub(crate) fn is_azure(&self) -> bool {
        self.server == "azure"
    }

    /// Returns the body of the response.
    pub(crate) fn xml(&self) -> String {
        let message = if self.message.is_empty() {
            String::new()
        } else {
            let escaped = self
                .message
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;");
            format!("<Message>{escaped}</Message>")
        };

        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?><Error><Code>{}</Code>{message}</Error>",
            self.code
        )
    }
}

impl fmt::Display for S3Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            server,
            status,
            code,
            message,
            ..
        } = self;
        write!(f, "{server} {status} {code} {message:?}")
    }
}

pub(crate) fn catalogue() -> Vec<S3Error> {
    include_str!("../fixtures/s3-errors.tsv")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .skip(1)
        .map(S3Error::parse)
        .collect()
}

/// Returns the errors of every server that speaks S3.
pub(crate) fn s3_catalogue() -> Vec<S3Error> {
    let mut errors = catalogue();
    errors.retain(|error| !error.is_azure());
    errors
}

/// A response without a body, such as that to the `HEAD` request of a bucket check.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BareStatus {
    pub(crate) status: u16,
    pub(crate) reason: &'static str,
    pub(crate) causes: &'static str,
}

pub(crate) fn bare_statuses() -> [BareStatus; 9] {
    [
        (301, "Moved Permanently", "RegionMismatch"),
        (400, "Bad Request", "RequestRefused|RegionMismatch"),
        (403, "Forbidden", FORBIDDEN),
        (404, "Not Found", "BucketMissing"),
        (429, "Too Many Requests", "Throttled"),
        (500, "Internal Server Error", "ServerError"),
        (502, "Bad Gateway", "EndpointUnreachable|ServerError"),
        (
            503,
            "Service Unavailable",
            "ServerError|Throttled|EndpointUnreachable",
        ),
        (504, "Gateway Timeout", "EndpointUnreachable|ServerError"),
    ]
    .map(|(status, reason, causes)| BareStatus {
        status,
        reason,
        causes,
    })
}

/// Returns the name of the cause that leads the diagnosis of a log.
pub(crate) fn diagnosed_cause(log: &str) -> &'static str {
    let mut scanner = Scanner::new("log").with_paste_cleanup();
    scanner.feed(log.as_bytes());

    let evidence = Evidence {
        logs: vec![scanner.finish()],
        ..Evidence::default()
    };
    diagnose(&evidence).leading_suspect.cause.name()
}

pub(crate) fn is_among(cause: &str, causes: &str) -> bool {
    causes.split('|').any(|name| name == cause)
}
