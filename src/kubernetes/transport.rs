//! Why no answer came, as trouble of the cluster. Must never hand on the text of a credential plugin: it can hold the credential.

use kube::Error;

use super::fault;
use crate::http_client::{self, Broken as Why};
use crate::model::live::{Reason, Trouble};

/// A request without an answer.
#[derive(Debug)]
pub(super) struct Broken {
    /// Why.
    pub(super) trouble: Trouble,
    /// Whether the same request may go better a moment later.
    pub(super) may_pass: bool,
}

/// Returns why a request got no answer at all.
pub(super) fn unsent(error: &Error, server: &str) -> Broken {
    if let Error::Auth(error) = error {
        let failure = fault::auth(error, None);
        let trouble = Trouble { reason: Reason::Unauthorized, fact: failure.fact, hint: failure.hint };
        return Broken { trouble, may_pass: false };
    }
    let (why, fact) = http_client::unsent(error, server, "is not in the kubeconfig");
    let mut trouble = Trouble::new(Reason::Unreachable, fact);
    if why == Why::Certificate {
        trouble = trouble.hint("`certificate-authority-data` and `server` of the cluster in the kubeconfig");
    }
    Broken { trouble, may_pass: matches!(why, Why::Handshake | Why::Cut) }
}

/// Returns that the connection broke.
pub(super) fn cut(server: &str) -> Broken {
    Broken { trouble: Trouble::new(Reason::Unreachable, http_client::cut(server)), may_pass: true }
}
