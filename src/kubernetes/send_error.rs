//! Errors for requests that got no complete response. They never quote a credential plugin, whose output is secret.

use kube::Error;

use super::config_error;
use crate::http_client::{self, Broken};
use crate::model::live::{Reason, Trouble};

#[derive(Debug)]
pub(super) struct SendError {
    pub(super) error: Trouble,
    /// Whether a retry may succeed.
    pub(super) is_transient: bool,
}

pub(super) fn from_kube_error(error: &Error, server: &str) -> SendError {
    if let Error::Auth(error) = error {
        let failure = config_error::from_auth_error(error, None);
        let error = Trouble { reason: Reason::Unauthorized, fact: failure.fact, hint: failure.hint };
        return SendError { error, is_transient: false };
    }
    let (cause, message) = http_client::unsent(error, server, "is not in the kubeconfig");
    let mut error = Trouble::new(Reason::Unreachable, message);
    if cause == Broken::Certificate {
        error = error.hint("`certificate-authority-data` and `server` of the cluster in the kubeconfig");
    }
    SendError { error, is_transient: matches!(cause, Broken::Handshake | Broken::Cut) }
}

pub(super) fn connection_lost(server: &str) -> SendError {
    SendError { error: Trouble::new(Reason::Unreachable, http_client::cut(server)), is_transient: true }
}
