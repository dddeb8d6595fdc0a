//! Describes a request for error messages, and limits what they may quote from its response.

use leeward_core::redact::{Redactor, redact_quoted, redact_tokens};

const MAX_MESSAGE_CHARS: usize = 600;

/// Describes a request for use in error messages.
#[derive(Debug, Clone)]
pub(super) struct RequestLabel {
    /// The RBAC verb.
    pub(super) verb: &'static str,
    /// `perconaxtradbclusters.pxc.percona.com`, or a path.
    pub(super) resource: String,
    pub(super) namespace: Option<String>,
    /// Whether errors may include the server's message. False for Secrets.
    pub(super) may_quote_server: bool,
    /// Applied to all text that is taken from the response.
    pub(super) redactor: Redactor,
}

impl RequestLabel {
    pub(super) fn new(verb: &'static str, resource: String, namespace: Option<String>) -> Self {
        Self {
            verb,
            resource,
            namespace,
            may_quote_server: true,
            redactor: Redactor::default(),
        }
    }

    /// Describes a GET of a non-resource path, such as `/apis`.
    pub(super) fn path(path: &str) -> Self {
        Self::new("get", path.to_owned(), None)
    }

    /// Redacts and shortens text from the response, for quoting it in an error.
    pub(super) fn sanitize(&self, text: &str) -> String {
        // `kube` keeps the token of a credential plugin to itself, so only its form shows it.
        self.redactor
            .redact_to_single_line(&redact_tokens(&redact_quoted(text)), MAX_MESSAGE_CHARS)
    }
}
