//! Interprets the result of one S3 request, and words it for the log of a *probe*: the series of
//! test requests that `diagnose` sends to a storage.

use std::error::Error as _;
use std::time::Duration;

use jiff::Timestamp;
use leeward_core::model::probe_result::{RequestOutcome, RequestResult};
use leeward_core::redact::Redactor;

use super::request_kind::RequestKind;
use super::response::{MAX_MESSAGE_CHARS, S3Response};
use super::{S3Location, TlsTrust};

/// A request that was sent, and its result.
#[derive(Debug, Clone)]
pub(super) struct Exchange {
    pub(super) kind: RequestKind,
    /// The response, or a description of the transport error.
    pub(super) response: Result<S3Response, String>,
    /// Whether the responses of the whole probe show that the server is not S3.
    pub(super) is_not_s3: bool,
    /// The failure, if a proxy or a port forward may have caused it. `response` is then no evidence
    /// about the storage.
    pub(super) proxy_failure: Option<String>,
    pub(super) duration: Duration,
}

/// Returns an error and its causes as one line.
pub(super) fn describe_transport_error(error: &reqwest::Error) -> String {
    let mut causes = vec![error.to_string()];
    let mut next = error.source();
    while let Some(cause) = next {
        causes.push(cause.to_string());
        next = cause.source();
    }

    causes.dedup();
    Redactor::default().redact_to_single_line(&causes.join(": "), MAX_MESSAGE_CHARS)
}

impl Exchange {
    pub(super) fn answered(kind: RequestKind, response: S3Response) -> Self {
        Self::new(kind, Ok(response))
    }

    pub(super) fn timed_out(kind: RequestKind) -> Self {
        Self::new(kind, Err("timeout awaiting response headers".to_owned()))
    }

    pub(super) fn from_transport_error(kind: RequestKind, error: &reqwest::Error) -> Self {
        Self::new(kind, Err(describe_transport_error(error)))
    }

    fn new(kind: RequestKind, response: Result<S3Response, String>) -> Self {
        Self {
            kind,
            response,
            is_not_s3: false,
            proxy_failure: None,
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
        self.kind.is_signed() && self.status() == Some(404)
    }

    /// Returns whether the status is a 5xx, or a redirect of anything but a health check.
    pub(super) fn is_server_error(&self) -> bool {
        self.status().is_some_and(|status| {
            status >= 500 || ((300..400).contains(&status) && !self.kind.is_health_check())
        })
    }

    /// Returns whether a healthy storage would respond like this. Unsigned requests are expected to
    /// be denied.
    pub(super) fn is_ok(&self) -> bool {
        let is_expected = |response: &S3Response| {
            if self.kind.is_signed() {
                (200..300).contains(&response.status) && response.code.is_none()
            } else {
                response.status < 500
            }
        };
        !self.is_not_s3
            && self.proxy_failure.is_none()
            && self.response.as_ref().is_ok_and(is_expected)
    }

    /// Classifies the exchange for the probe's log.
    pub(super) fn to_result<'a>(&'a self, location: &'a S3Location) -> RequestResult<'a> {
        let outcome = match &self.response {
            Ok(response) => self.classify(response),
            // OpenSSL, which the backup tools use, accepts an intermediate CA as the server's
            // certificate. leeward can verify that only if the bundle has the certificate itself.
            Err(error)
                if matches!(location.trust, TlsTrust::Bundle(_))
                    && error.contains("CaUsedAsEndEntity") =>
            {
                RequestOutcome::CaAsServerCertificate
            }
            Err(error) => RequestOutcome::TransportError(error),
        };

        RequestResult {
            label: self.kind.log_label(),
            endpoint: location.endpoint.url(),
            outcome,
        }
    }

    fn classify<'a>(&self, response: &'a S3Response) -> RequestOutcome<'a> {
        let status = response.status;
        let code = response.code.as_deref();
        let message = response.message.as_str();
        let is_health_check = self.kind.is_health_check();

        match status {
            200..300 if code.is_none() => RequestOutcome::Status(status),
            503 if self.kind == RequestKind::ClusterHealth && message.is_empty() => {
                RequestOutcome::WriteQuorumLost
            }
            400.. if is_health_check && message.contains("HTTP request to an HTTPS server") => {
                RequestOutcome::TransportError(message)
            }
            500.. if is_health_check => RequestOutcome::Unhealthy { status, message },
            _ if is_health_check => RequestOutcome::NoHealthEndpoint { status },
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
        let name = self.kind.summary_name()?;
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
        self.kind.is_signed() && self.is_ok()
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
