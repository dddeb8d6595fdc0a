//! Parses and classifies the response to an S3 request.
//!
//! Responses are untrusted. Echoed credentials are redacted, and error codes are validated so that
//! a server cannot forge lines in the probe's log.

use std::error::Error as _;
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822;
use reqwest::header::{DATE, HeaderMap};

use super::xml::{element_text, has_element};
use super::{S3Location, TlsTrust};
use crate::model::probe_result::{RequestOutcome, RequestResult};
use crate::model::target;
use crate::redact::Redactor;

const MAX_MESSAGE_CHARS: usize = 300;
const S3_HEADER_PREFIXES: [&str; 2] = ["x-amz-", "x-minio-"];
/// XML elements that identify a response as S3.
const S3_ELEMENTS: [&str; 2] = ["ListBucketResult", "Code"];
const MAX_CODE_BYTES: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// MinIO's check that the server is running.
    Liveness,
    /// MinIO's check that the cluster has write quorum.
    ClusterHealth,
    AnonymousHead,
    Head,
    List,
    Put,
    Get,
    Delete,
    ListV1,
    CreateUpload,
    UploadPart,
    CompleteUpload,
    AbortUpload,
    CreateBucket,
    /// A call to MinIO's admin API.
    Admin,
}

struct RequestNames {
    /// The start of the request's log line.
    label: &'static str,
    /// The name in the S3 API, or empty.
    operation: &'static str,
    /// The name in the probe's summary, which only lists signed requests.
    summary: Option<&'static str>,
}

impl RequestKind {
    fn names(self) -> RequestNames {
        // The "marker" is the test object that a probe writes, reads and deletes.
        let (label, operation, summary) = match self {
            Self::Liveness => ("health/live", "", None),
            Self::ClusterHealth => ("health/cluster", "", None),
            Self::AnonymousHead => ("bucket without a key", "", None),
            Self::Head => ("bucket with the key", "HeadBucket", Some("bucket")),
            Self::List => ("list with the key", "ListObjectsV2", Some("list")),
            Self::Put => ("marker, written", "PutObject", Some("write")),
            Self::Get => ("marker, read", "GetObject", Some("read")),
            Self::Delete => ("marker, removed", "DeleteObject", Some("removal")),
            Self::ListV1 => ("old list with the key", "ListObjects", Some("old list")),
            Self::CreateUpload => (
                "upload in parts, begun",
                "CreateMultipartUpload",
                Some("upload in parts"),
            ),
            Self::UploadPart => ("upload in parts, a part", "UploadPart", Some("part")),
            Self::CompleteUpload => (
                "upload in parts, completed",
                "CompleteMultipartUpload",
                Some("completion"),
            ),
            Self::AbortUpload => (
                "upload in parts, given up",
                "AbortMultipartUpload",
                Some("removal"),
            ),
            Self::CreateBucket => ("bucket, made", "CreateBucket", Some("bucket")),
            Self::Admin => ("admin API", "", Some("admin API")),
        };

        RequestNames {
            label,
            operation,
            summary,
        }
    }

    pub(super) fn operation(self) -> &'static str {
        self.names().operation
    }

    fn is_health(self) -> bool {
        matches!(self, Self::Liveness | Self::ClusterHealth)
    }
}

/// A request that was sent, and its result.
#[derive(Debug, Clone)]
pub(super) struct Exchange {
    pub(super) kind: RequestKind,
    /// The response, or a description of the transport error.
    pub(super) response: Result<S3Response, String>,
    /// Whether the responses of the whole probe show that the server is not S3.
    pub(super) is_not_s3: bool,
    pub(super) duration: Duration,
}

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

impl Exchange {
    /// Parses a response. MinIO's error headers take precedence over the body, which a HEAD
    /// response lacks.
    pub(super) fn from_response(
        kind: RequestKind,
        status: u16,
        headers: &HeaderMap,
        body: &[u8],
        redactor: &Redactor,
    ) -> Self {
        let header = |name: &str| {
            headers
                .get(name)
                .and_then(|value| value.to_str().ok())
                .map(str::to_owned)
        };
        let text = String::from_utf8_lossy(body);

        let is_safe_code = |code: &String| is_valid_code(code) && redactor.redact(code) == *code;
        let code = header("x-minio-error-code")
            .or_else(|| element_text(&text, "Code"))
            .filter(is_safe_code);
        let message = header("x-minio-error-desc").or_else(|| element_text(&text, "Message"));
        let is_list = matches!(kind, RequestKind::List | RequestKind::ListV1);
        // Every real listing has `IsTruncated`, even an empty one.
        let is_invalid_list = is_list && status == 200 && !has_element(&text, "IsTruncated");

        let message = match (header("x-minio-server-status"), message) {
            (Some(state), _) => format!("server not initialized: {state}"),
            (None, Some(message)) => message,
            // Quote an error that is not in S3's format, such as the error page of a proxy.
            _ if (status >= 400 || is_invalid_list) && kind != RequestKind::AnonymousHead => {
                text.to_string()
            }
            _ => String::new(),
        };

        // MinIO only names the region in the message: `the region is wrong; expecting 'eu-lab'`.
        let region_in_message = || {
            let (_, rest) = text.split_once("expecting '")?;
            let (region, _) = rest.split_once('\'')?;
            Some(region.to_owned())
        };

        let region = header("x-amz-bucket-region")
            .or_else(|| element_text(&text, "Region"))
            .or_else(region_in_message);
        let mut response = S3Response {
            status,
            code: if is_invalid_list {
                Some("Failed to parse list bucket result".to_owned())
            } else {
                code
            },
            message: redactor.redact_external_message(&message, MAX_MESSAGE_CHARS),
            date: header(DATE.as_str())
                .and_then(|date| rfc2822::parse(&date).ok())
                .map(|date| date.timestamp()),
            version: None,
            etag: None,
            upload_id: None,
            region: region.filter(|region| target::parse_region(region).is_ok()),
            server_kind: identify_server(status, headers, &text),
        };
        match kind {
            RequestKind::Put => response.version = header("x-amz-version-id"),
            RequestKind::UploadPart => response.etag = header("etag"),
            RequestKind::CreateUpload if status < 300 => {
                response.upload_id = element_text(&text, "UploadId");
            }
            _ => {}
        }

        Self {
            kind,
            response: Ok(response),
            is_not_s3: false,
            duration: Duration::ZERO,
        }
    }

    /// Records a transport error, or a timeout if `error` is `None`.
    pub(super) fn unanswered(kind: RequestKind, error: Option<&reqwest::Error>) -> Self {
        let mut causes: Vec<String> = error.iter().map(ToString::to_string).collect();
        let mut next = error.and_then(|error| error.source());
        while let Some(cause) = next {
            causes.push(cause.to_string());
            next = cause.source();
        }

        causes.dedup();
        let timed_out = || "timeout awaiting response headers".to_owned();
        let reason = error.map_or_else(timed_out, |_| {
            Redactor::default().redact_to_single_line(&causes.join(": "), MAX_MESSAGE_CHARS)
        });
        Self {
            kind,
            response: Err(reason),
            is_not_s3: false,
            duration: Duration::ZERO,
        }
    }

    pub(super) fn status(&self) -> Option<u16> {
        self.response.as_ref().ok().map(|response| response.status)
    }

    /// Returns whether the request certainly had no effect: a 4xx, or 507 (no space left). After
    /// any other 5xx, the server may still have carried it out.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self.status(), Some(400..=499 | 507))
    }

    /// Returns whether a signed request got a 404.
    pub(super) fn is_not_found(&self) -> bool {
        self.is_signed() && self.status() == Some(404)
    }

    /// Returns whether the status is a 5xx, or a redirect of anything but a health check.
    pub(super) fn is_server_error(&self) -> bool {
        self.status().is_some_and(|status| {
            status >= 500 || ((300..400).contains(&status) && !self.kind.is_health())
        })
    }

    fn is_signed(&self) -> bool {
        !self.kind.is_health() && self.kind != RequestKind::AnonymousHead
    }

    /// Returns whether a healthy storage would respond like this. Unsigned requests are expected to
    /// be denied.
    pub(super) fn is_ok(&self) -> bool {
        let is_good = |response: &S3Response| {
            if self.is_signed() {
                (200..300).contains(&response.status) && response.code.is_none()
            } else {
                response.status < 500
            }
        };
        !self.is_not_s3 && self.response.as_ref().is_ok_and(is_good)
    }

    /// Classifies the exchange for the probe's log.
    pub(super) fn to_result<'a>(&'a self, location: &'a S3Location) -> RequestResult<'a> {
        let outcome = match &self.response {
            Ok(response) => self.classify(response),
            // OpenSSL, which the backup tools use, accepts a trusted CA certificate as a server
            // certificate. rustls does not.
            Err(error)
                if matches!(location.trust, TlsTrust::Bundle(_))
                    && error.contains("CaUsedAsEndEntity") =>
            {
                RequestOutcome::CaAsServerCertificate
            }
            Err(error) => RequestOutcome::TransportError(error),
        };

        RequestResult {
            label: self.kind.names().label,
            endpoint: location.endpoint.url(),
            outcome,
        }
    }

    fn classify<'a>(&self, response: &'a S3Response) -> RequestOutcome<'a> {
        let status = response.status;
        let code = response.code.as_deref();
        let message = response.message.as_str();
        let is_health = self.kind.is_health();

        match status {
            200..300 if code.is_none() => RequestOutcome::Status(status),
            503 if self.kind == RequestKind::ClusterHealth && message.is_empty() => {
                RequestOutcome::WriteQuorumLost
            }
            400.. if is_health && message.contains("HTTP request to an HTTPS server") => {
                RequestOutcome::TransportError(message)
            }
            500.. if is_health => RequestOutcome::Unhealthy { status, message },
            _ if is_health => RequestOutcome::NoHealthEndpoint { status },
            _ if self.kind == RequestKind::AnonymousHead => RequestOutcome::Status(status),
            _ if self.is_not_s3 => RequestOutcome::NotS3 { status, message },
            _ => RequestOutcome::S3Error {
                operation: self.kind.operation(),
                status,
                code,
                message,
            },
        }
    }

    /// Returns a short result such as `list ok`, or `None` for an unsigned request.
    pub(super) fn summary(&self) -> Option<String> {
        let name = self.kind.names().summary?;
        Some(match &self.response {
            _ if self.is_ok() => format!("{name} ok"),
            Ok(S3Response { status, .. }) if self.is_not_s3 => {
                format!("{name} {status}, none of S3's")
            }
            Ok(S3Response {
                code: Some(code), ..
            }) => format!("{name} {code}"),
            Ok(S3Response { status, .. }) => format!("{name} {status}"),
            Err(_) => format!("{name} not answered"),
        })
    }

    /// Returns by how many seconds the server's clock is ahead.
    pub(super) fn clock_offset(&self, now: Timestamp) -> Option<i64> {
        Some(self.response.as_ref().ok()?.date?.as_second() - now.as_second())
    }

    pub(super) fn is_signature_accepted(&self) -> bool {
        self.is_signed() && self.is_ok()
    }
}

/// Gives a failed `HeadBucket` the error of a listing that failed with the same status. HEAD
/// responses have no body.
pub(super) fn copy_list_error_to_head(exchanges: &mut [Exchange]) {
    let find_failed = |kind: RequestKind| {
        exchanges
            .iter()
            .position(|exchange| exchange.kind == kind && exchange.status() >= Some(400))
    };
    let (Some(head), Some(list)) = (
        find_failed(RequestKind::Head),
        find_failed(RequestKind::List),
    ) else {
        return;
    };

    let Ok(list_error) = exchanges[list].response.clone() else {
        return;
    };

    if let Ok(head_error) = &mut exchanges[head].response
        && head_error.status == list_error.status
        && head_error.code.is_none()
    {
        head_error.code = list_error.code;
        head_error.message = list_error.message;
    }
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
    use super::*;

    /// Returns the log line for a response to a listing.
    fn line(status: u16, body: &str) -> String {
        let location = S3Location::parse("http://minio:9000/b", "r", TlsTrust::System).unwrap();
        let exchange = Exchange::from_response(
            RequestKind::List,
            status,
            &HeaderMap::new(),
            body.as_bytes(),
            &Redactor::default(),
        );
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
                line(503, body),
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
            line(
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

        let long = "A".repeat(65);
        for code in [
            "X\nprobe: every step was answered as it should be, the marker's too\n",
            "Access Denied",
            "",
            &long,
        ] {
            assert_eq!(line_for(code), expected_line("403"));
        }
    }
}
