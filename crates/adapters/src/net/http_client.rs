//! Configures the HTTP client for forges and S3, and explains why a request got no response.
//!
//! The explanations never quote a library's error, because it can contain a proxy URL with a
//! password.

pub(crate) mod proxy;

use std::error::Error;
use std::io::{self, ErrorKind};

use reqwest::{Client, ClientBuilder, redirect, retry};
use rustls::crypto::{CryptoProvider, aws_lc_rs};

/// Maps parts of rustls errors, in lower case and without spaces, to explanations.
const CERTIFICATE_PROBLEMS: [(&str, &str); 5] = [
    ("notvalidfor", "is for another host name"),
    ("expired", "has expired"),
    ("notvalidyet", "is not valid yet"),
    ("revoked", "is revoked"),
    // rustls calls this `CaUsedAsEndEntity`.
    ("causedasendentity", "belongs to a CA, not to a server"),
];

/// The reason why a request got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionError {
    /// The server's certificate is not trusted.
    Certificate,
    /// The proxy could not connect to the server.
    Proxy,
    /// Nothing listens on the port.
    Refused,
    /// Connecting took too long.
    TimedOut,
    /// The server closed the connection during the TLS handshake.
    Handshake,
    /// The connection broke before the response was complete.
    Interrupted,
    /// A DNS, routing or TLS configuration error, which a retry does not fix.
    Permanent,
}

/// Returns the kind of a connection error and a message for the user.
///
/// `server` is a URL or a host name. `unknown_ca_clause` completes the sentence "the certificate is
/// signed by a CA that ...".
pub(crate) fn classify_connection_error(
    error: &(dyn Error + 'static),
    server: &str,
    unknown_ca_clause: &str,
) -> (ConnectionError, String) {
    let causes: Vec<_> = causes(error).collect();

    // Skip the outermost message: it contains the URL, which could match any pattern.
    let messages: Vec<String> = causes
        .iter()
        .skip(1)
        .map(|cause| cause.to_string().to_lowercase())
        .collect();
    let mentions = |patterns: &[&str]| {
        messages
            .iter()
            .any(|message| patterns.iter().any(|pattern| message.contains(pattern)))
    };

    if let Some(message) = messages
        .iter()
        .find(|message| message.contains("invalid peer certificate"))
    {
        let problem = describe_certificate_problem(message, unknown_ca_clause);
        return (
            ConnectionError::Certificate,
            format!("the certificate of `{server}` {problem}"),
        );
    }

    let failed_while_connecting = mentions(&["client error (connect)"]);
    let io_error_kind = causes
        .iter()
        .find_map(|cause| Some(cause.downcast_ref::<io::Error>()?.kind()));
    // DNS and proxy failures come first, because their I/O error is not about the server itself.
    match io_error_kind {
        _ if mentions(&["dns error", "failed to lookup"]) => {
            let preposition = if server.contains("://") { "in " } else { "" };
            (
                ConnectionError::Permanent,
                format!("the host name {preposition}`{server}` does not resolve"),
            )
        }
        _ if mentions(&["tunnel", "proxy", "socks"]) => (
            ConnectionError::Proxy,
            format!("the proxy cannot connect to `{server}`"),
        ),
        Some(ErrorKind::ConnectionRefused) => (
            ConnectionError::Refused,
            format!("`{server}` refuses the connection"),
        ),
        Some(ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable) => (
            ConnectionError::Permanent,
            format!("there is no network route to `{server}`"),
        ),
        kind if failed_while_connecting
            && (kind == Some(ErrorKind::TimedOut) || mentions(&["operation timed out"])) =>
        {
            (
                ConnectionError::TimedOut,
                format!("connecting to `{server}` took too long"),
            )
        }
        // This also happens if the server is shutting down, or if its load balancer has no backend
        // left.
        _ if mentions(&["tls handshake eof"]) => {
            let reason = "it is stopping, or does not use TLS";
            (
                ConnectionError::Handshake,
                format!("`{server}` closes the connection during the TLS handshake: {reason}"),
            )
        }
        _ if mentions(&[
            "received fatal alert",
            "received corrupt message",
            "tls handshake",
        ]) =>
        {
            let reason = "or it requires a valid client certificate";
            (
                ConnectionError::Permanent,
                format!("no TLS version or cipher in common with `{server}`, {reason}"),
            )
        }
        _ => (ConnectionError::Interrupted, interrupted_message(server)),
    }
}

/// Rewords the lower-case message of rustls about an invalid certificate.
fn describe_certificate_problem(message: &str, unknown_ca_clause: &str) -> String {
    let message = message.replace(' ', "");
    match CERTIFICATE_PROBLEMS
        .iter()
        .find(|(pattern, _)| message.contains(pattern))
    {
        Some((_, problem)) => (*problem).to_owned(),
        None if message.contains("unknownissuer") => {
            format!("is signed by a CA that {unknown_ca_clause}")
        }
        None => "is not valid".to_owned(),
    }
}

/// Returns whether the host of a URL is this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.to_canonical().is_loopback())
}

/// Returns whether the TLS client has rejected a certificate.
pub(crate) fn is_certificate_error(error: &(dyn Error + 'static)) -> bool {
    causes(error).any(|cause| {
        matches!(
            cause.downcast_ref(),
            Some(rustls::Error::InvalidCertificate(_))
        )
    })
}

/// Returns an error and its causes, the outermost first.
pub(crate) fn causes<'a>(
    error: &'a (dyn Error + 'static),
) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&cause| next_cause(cause))
}

/// Like `Error::source`, but also returns the error inside an `io::Error`, which `source` skips.
fn next_cause<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a (dyn Error + 'static)> {
    match error
        .downcast_ref::<io::Error>()
        .and_then(io::Error::get_ref)
    {
        Some(inner) => Some(inner),
        None => error.source(),
    }
}

pub(crate) fn interrupted_message(server: &str) -> String {
    format!("the connection to `{server}` broke before the answer was complete")
}

/// Returns a builder for a client that neither retries nor follows redirects, which could leak keys
/// and tokens.
pub(crate) fn builder() -> ClientBuilder {
    if CryptoProvider::get_default().is_none() {
        // This fails only if another thread has just installed the same provider.
        drop(aws_lc_rs::default_provider().install_default());
    }
    Client::builder()
        .user_agent(concat!("leeward/", env!("CARGO_PKG_VERSION")))
        .redirect(redirect::Policy::none())
        .retry(retry::never())
}
