//! Converts connection failures into API errors, each with its retry policy and hint.

use super::error::{ApiError, ApiErrorKind, Retry};
use crate::http_client::{self, Broken};

pub(super) fn connection_error(error: &reqwest::Error, host: &str) -> ApiError {
    let (cause, message) = http_client::unsent(error, host, "this machine does not know");
    let error = ApiError::new(ApiErrorKind::Unreachable, message);
    match cause {
        Broken::Certificate => error.hint("export SSL_CERT_FILE=FILE"),
        Broken::Proxy => error.hint(format!("export NO_PROXY={host}")),
        Broken::Refused => ApiError { retry: Retry::Always, ..error },
        Broken::Late => ApiError { kind: ApiErrorKind::TimedOut, retry: Retry::Always, ..error },
        Broken::Cut => ApiError { retry: Retry::IfIdempotent, ..error },
        Broken::Handshake | Broken::Lasting => error,
    }
}

pub(super) fn interrupted_response_error(host: &str) -> ApiError {
    ApiError { retry: Retry::IfIdempotent, ..ApiError::new(ApiErrorKind::Unreachable, http_client::cut(host)) }
}
