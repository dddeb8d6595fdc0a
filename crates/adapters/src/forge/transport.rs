//! Converts connection failures into API errors, each with its retry policy and hint.

use reqwest::Url;

use super::error::{ApiError, ApiErrorKind, Retry};
use crate::net::http_client::{self, ConnectionError};

/// Explains why a request to `url` got no response. `host` names the server in the message, and can
/// include a port.
pub(super) fn connection_error(error: &reqwest::Error, url: &Url, host: &str) -> ApiError {
    // The last argument completes the message about an untrusted certificate authority.
    let (cause, message) =
        http_client::classify_connection_error(error, host, "this machine does not know");
    let error = ApiError::new(ApiErrorKind::Unreachable, message);
    match cause {
        ConnectionError::Certificate => error.hint("export SSL_CERT_FILE=FILE"),
        ConnectionError::Proxy => {
            // The client ignores an entry of `NO_PROXY` that has a port.
            let host_without_port = url.host_str().unwrap_or(host);
            error.hint(http_client::proxy::bypass_command(host_without_port))
        }
        ConnectionError::Refused => ApiError {
            retry: Retry::Always,
            ..error
        },
        ConnectionError::TimedOut => ApiError {
            kind: ApiErrorKind::TimedOut,
            retry: Retry::Always,
            ..error
        },
        ConnectionError::Interrupted => ApiError {
            retry: Retry::IfIdempotent,
            ..error
        },
        ConnectionError::Handshake | ConnectionError::Permanent => error,
    }
}

pub(super) fn interrupted_response_error(host: &str) -> ApiError {
    ApiError {
        retry: Retry::IfIdempotent,
        ..ApiError::new(
            ApiErrorKind::Unreachable,
            http_client::interrupted_message(host),
        )
    }
}
