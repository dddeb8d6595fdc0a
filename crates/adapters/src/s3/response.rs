//! Parses the response to an S3 request.
//!
//! Responses are untrusted. Echoed credentials are redacted, and error codes are validated so that
//! a server cannot forge lines in the probe's log.

use encoding_rs::UTF_8;
use jiff::Timestamp;
use jiff::fmt::rfc2822;
use leeward_core::model::{region, target};
use leeward_core::redact::Redactor;
use reqwest::header::{DATE, HeaderMap};

use super::request_kind::RequestKind;
use super::xml::{element_text, has_element};

pub(super) const MAX_MESSAGE_CHARS: usize = 300;
const S3_HEADER_PREFIXES: [&str; 2] = ["x-amz-", "x-minio-"];
/// XML elements that identify a response as S3.
const S3_ELEMENTS: [&str; 2] = ["ListBucketResult", "Code"];
const MAX_CODE_BYTES: usize = 64;

#[derive(Debug, Clone)]
pub(super) struct S3Response {
    pub(super) status: u16,
    /// The S3 error code, or leeward's own code for a successful response with invalid content.
    pub(super) code: Option<String>,
    pub(super) message: String,
    /// The server's clock.
    pub(super) date: Option<Timestamp>,
    /// The version of the object that was written.
    pub(super) version: Option<String>,
    /// The `ETag` of an uploaded part.
    pub(super) etag: Option<String>,
    pub(super) upload_id: Option<String>,
    /// The region that the server expects.
    pub(super) region: Option<String>,
    pub(super) server_kind: ServerKind,
}

/// The kind of server that a response came from, judging by its status, headers and body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerKind {
    S3,
    /// For example a web console or a login page.
    NotS3,
    Unknown,
}

impl S3Response {
    /// Parses the response to a request of `kind`. MinIO's error headers take precedence over the
    /// body, which a HEAD response lacks.
    pub(super) fn parse(
        kind: RequestKind,
        status: u16,
        headers: &HeaderMap,
        body: &[u8],
        redactor: &Redactor,
    ) -> Self {
        let header = |name: &str| header_text(headers, name);
        let body = UTF_8.decode(body).0;

        // Every real listing has `IsTruncated`, even an empty one.
        let is_invalid_list =
            kind.is_listing() && status == 200 && !has_element(&body, "IsTruncated");
        let code = if is_invalid_list {
            Some("Failed to parse list bucket result".to_owned())
        } else {
            error_code(headers, &body, redactor)
        };

        // An anonymous request is expected to be denied, so its error is of no interest.
        let is_unexpected_error =
            (status >= 400 || is_invalid_list) && kind != RequestKind::AnonymousHead;
        let message = match error_message(headers, &body) {
            Some(message) => message,
            // Quote an error that is not in S3's format, such as the error page of a proxy.
            None if is_unexpected_error => body.to_string(),
            None => String::new(),
        };

        let mut response = Self {
            status,
            code,
            message: redactor.redact_external_message(&message, MAX_MESSAGE_CHARS),
            date: header(DATE.as_str())
                .and_then(|date| rfc2822::parse(&date).ok())
                .map(|date| date.timestamp()),
            version: None,
            etag: None,
            upload_id: None,
            region: expected_region(headers, &body),
            server_kind: identify_server(status, headers, &body),
        };
        match kind {
            RequestKind::Put | RequestKind::CompleteUpload => {
                response.version = header("x-amz-version-id");
            }
            RequestKind::UploadPart => response.etag = header("etag"),
            RequestKind::CreateUpload if status < 300 => {
                response.upload_id = element_text(&body, "UploadId");
            }
            _ => {}
        }

        response
    }
}

fn header_text(headers: &HeaderMap, name: &str) -> Option<String> {
    headers.get(name)?.to_str().ok().map(str::to_owned)
}

/// Ignores a code that is malformed or that echoes a credential.
fn error_code(headers: &HeaderMap, body: &str, redactor: &Redactor) -> Option<String> {
    header_text(headers, "x-minio-error-code")
        .or_else(|| element_text(body, "Code"))
        .filter(|code| is_valid_code(code) && redactor.redact(code) == *code)
}

fn error_message(headers: &HeaderMap, body: &str) -> Option<String> {
    if let Some(state) = header_text(headers, "x-minio-server-status") {
        return Some(format!("server not initialized: {state}"));
    }
    header_text(headers, "x-minio-error-desc").or_else(|| element_text(body, "Message"))
}

fn expected_region(headers: &HeaderMap, body: &str) -> Option<String> {
    // MinIO only names the region in the message.
    header_text(headers, "x-amz-bucket-region")
        .or_else(|| element_text(body, "Region"))
        .or_else(|| region::expected_region(body))
        .filter(|region| target::parse_region(region).is_ok())
}

/// Distinguishes S3 from a load balancer, web console or login page.
fn identify_server(status: u16, headers: &HeaderMap, body: &str) -> ServerKind {
    let has_header = headers.keys().any(|name| {
        S3_HEADER_PREFIXES
            .iter()
            .any(|prefix| name.as_str().starts_with(prefix))
    });
    if has_header || S3_ELEMENTS.iter().any(|name| has_element(body, name)) {
        return ServerKind::S3;
    }

    // Other statuses, such as 403 or 5xx, may come from a proxy in front of S3.
    let is_web_page = matches!(status, 200..=299 | 404 | 405 | 410) && !body.trim().is_empty();
    if is_web_page {
        ServerKind::NotS3
    } else {
        ServerKind::Unknown
    }
}

fn is_valid_code(text: &str) -> bool {
    (1..=MAX_CODE_BYTES).contains(&text.len())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
}

#[cfg(test)]
mod tests {
    use super::super::exchange::Exchange;
    use super::super::{S3Location, TlsTrust};
    use super::*;

    /// Returns the log line for a response to a listing.
    fn log_line(status: u16, body: &str) -> String {
        let location = S3Location::parse("http://minio:9000/b", "r", TlsTrust::System).unwrap();
        let response = S3Response::parse(
            RequestKind::List,
            status,
            &HeaderMap::new(),
            body.as_bytes(),
            &Redactor::default(),
        );
        let exchange = Exchange::answered(RequestKind::List, response);
        exchange.to_result(&location).to_string()
    }

    #[test]
    fn quotes_truncated_and_non_xml_error_bodies() {
        for (body, code, server_kind) in [
            (
                "<Error><Code>SlowDown</Code><Message>Please red",
                "SlowDown",
                ServerKind::S3,
            ),
            (
                "<Error><Code>SlowDown</Code><Mess",
                "SlowDown",
                ServerKind::S3,
            ),
            ("<Error><Code>SlowDo", "503", ServerKind::S3),
            (
                "<html><hr><code>Bad</code> & gone</p></html>",
                "503",
                ServerKind::Unknown,
            ),
            ("no healthy upstream: 0 < 1", "503", ServerKind::Unknown),
            (r#"{"Code":"SlowDown"}"#, "503", ServerKind::Unknown),
            ("", "503", ServerKind::Unknown),
        ] {
            let expected = format!("({code}) when calling the ListObjectsV2 operation: {body}");
            assert_eq!(
                log_line(503, body),
                format!("list with the key: An error occurred {expected}")
            );
            assert_eq!(
                identify_server(503, &HeaderMap::new(), body),
                server_kind,
                "{body}"
            );
        }
    }

    #[test]
    fn distinguishes_s3_from_a_web_page() {
        let page = "<html>not found</html>";
        let classify = |status, header: &'static str, body: &str| {
            let headers = [(
                reqwest::header::HeaderName::from_static(header),
                "x".parse().unwrap(),
            )];
            identify_server(status, &headers.into_iter().collect(), body)
        };

        assert_eq!(classify(404, "x-amz-request-id", page), ServerKind::S3);
        assert_eq!(
            classify(404, "server", "<Error><Code>NoSuchBucket</Code></Error>"),
            ServerKind::S3
        );
        assert_eq!(
            classify(200, "server", "<?xml version=\"1.0\"?><ListBucketResult/>"),
            ServerKind::S3
        );
        assert_eq!(
            [200, 404].map(|status| classify(status, "server", page)),
            [ServerKind::NotS3; 2]
        );
        assert_eq!(
            [302, 400, 403, 502].map(|status| classify(status, "server", page)),
            [ServerKind::Unknown; 4]
        );
        assert_eq!(classify(404, "server", " \n"), ServerKind::Unknown);
    }

    #[test]
    fn ignores_an_error_code_that_is_not_a_single_word() {
        let line_for = |code: &str| {
            log_line(
                403,
                &format!("<Error><Code>{code}</Code><Message>m</Message></Error>"),
            )
        };
        let expected_line = |code: &str| {
            format!(
                "list with the key: An error occurred ({code}) when calling the ListObjectsV2 operation: m"
            )
        };
        for code in ["AccessDenied", "Client.NotFound"] {
            assert_eq!(line_for(code), expected_line(code));
        }

        let too_long = "A".repeat(65);
        for code in [
            "X\nprobe: every step was answered as it should be, the marker's too\n",
            "Access Denied",
            "",
            &too_long,
        ] {
            assert_eq!(line_for(code), expected_line("403"));
        }
    }
}
