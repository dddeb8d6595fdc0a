//! Errors for requests that got no complete response. They never quote a credential plugin, whose
//! output is secret.

use kube::Error;
use leeward_core::model::live::{ErrorReason, RequestError};

use super::config_error;
use crate::net::http_client::{self, ConnectionError};

#[derive(Debug)]
pub(super) struct SendError {
    pub(super) error: RequestError,
    /// Whether a retry may succeed.
    pub(super) is_transient: bool,
}

pub(super) fn from_kube_error(error: &Error, server: &str) -> SendError {
    if let Error::Auth(error) = error {
        let failure = config_error::from_auth_error(error, None);
        let error = RequestError::new(ErrorReason::Unauthorized, failure.message)
            .optional_hint(failure.hint);
        return SendError {
            error,
            is_transient: false,
        };
    }

    // The last argument completes the message about an untrusted certificate authority.
    let (cause, message) =
        http_client::classify_connection_error(error, server, "is not in the kubeconfig");
    let mut error = RequestError::new(ErrorReason::Unreachable, message);
    if cause == ConnectionError::Certificate {
        error = error
            .hint("`certificate-authority-data` and `server` of the cluster in the kubeconfig");
    }

    SendError {
        error,
        is_transient: matches!(
            cause,
            ConnectionError::Handshake | ConnectionError::Interrupted
        ),
    }
}

pub(super) fn connection_lost(server: &str) -> SendError {
    SendError {
        error: RequestError::new(
            ErrorReason::Unreachable,
            http_client::interrupted_message(server),
        ),
        is_transient: true,
    }
}
