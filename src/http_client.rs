//! The HTTP client of `forge` and `s3`, which sends no request that leeward did not make itself; and why a request got no answer.
//! Must never quote a library: its words can name a proxy with its password.

use std::error::Error;
use std::io::{self, ErrorKind};

use reqwest::{Client, ClientBuilder, redirect, retry};
use rustls::crypto::{CryptoProvider, aws_lc_rs};

/// What is wrong with a certificate, by the words of the TLS library in lower case and without their spaces.
const CERTIFICATE: [(&str, &str); 5] = [
    ("notvalidfor", "is for another host name"),
    ("expired", "has expired"),
    ("notvalidyet", "is not valid yet"),
    ("revoked", "is revoked"),
    ("causedasendentity", "belongs to a CA, not to a server"),
];

/// Why a request got no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Broken {
    /// The server's certificate is not trusted.
    Certificate,
    /// The proxy does not connect.
    Proxy,
    /// Nobody listens.
    Refused,
    /// Connecting took too long.
    Late,
    /// The server closed the connection during the TLS handshake.
    Handshake,
    /// The connection broke later.
    Cut,
    /// Something else that will not pass by itself.
    Lasting,
}

/// Returns why a request got no answer, and the sentence about it; `unknown` says which CAs are known.
pub(crate) fn unsent(error: &(dyn Error + 'static), server: &str, unknown: &str) -> (Broken, String) {
    // `std::io::Error` hides its cause from `source`.
    let causes: Vec<_> = std::iter::successors(Some(error), |&cause| {
        let hidden = cause.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        hidden.map_or_else(|| cause.source(), |hidden| Some(hidden))
    })
    .collect();
    // The first text holds the address, which can hold any word.
    let texts: Vec<String> = causes.iter().skip(1).map(|cause| cause.to_string().to_lowercase()).collect();
    let says = |words: &[&str]| texts.iter().any(|text| words.iter().any(|word| text.contains(word)));
    if let Some(text) = texts.iter().find(|text| text.contains("invalid peer certificate")) {
        let text = text.replace(' ', "");
        let problem = match CERTIFICATE.iter().find(|(word, _)| text.contains(word)) {
            Some((_, problem)) => (*problem).to_owned(),
            None if text.contains("unknownissuer") => format!("is signed by a CA that {unknown}"),
            None => "is not valid".to_owned(),
        };
        return (Broken::Certificate, format!("the certificate of `{server}` {problem}"));
    }
    let is_connecting = says(&["client error (connect)"]);
    match causes.iter().find_map(|cause| Some(cause.downcast_ref::<io::Error>()?.kind())) {
        _ if says(&["dns error", "failed to lookup"]) => {
            let within = if server.contains("://") { "in " } else { "" };
            (Broken::Lasting, format!("the host name {within}`{server}` does not resolve"))
        }
        _ if says(&["tunnel", "proxy", "socks"]) => (Broken::Proxy, format!("the proxy cannot connect to `{server}`")),
        Some(ErrorKind::ConnectionRefused) => (Broken::Refused, format!("`{server}` refuses the connection")),
        Some(ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable) => {
            (Broken::Lasting, format!("there is no network route to `{server}`"))
        }
        kind if is_connecting && (kind == Some(ErrorKind::TimedOut) || says(&["operation timed out"])) => {
            (Broken::Late, format!("connecting to `{server}` took too long"))
        }
        // A server that ends, or whose balancer has no other, ends the connection in just this way.
        _ if says(&["tls handshake eof"]) => {
            let why = "it is stopping, or does not use TLS";
            (Broken::Handshake, format!("`{server}` closes the connection during the TLS handshake: {why}"))
        }
        _ if says(&["received fatal alert", "received corrupt message", "tls handshake"]) => {
            let why = "or it requires a valid client certificate";
            (Broken::Lasting, format!("no TLS version or cipher in common with `{server}`, {why}"))
        }
        _ => (Broken::Cut, cut(server)),
    }
}

/// Returns that the connection broke.
pub(crate) fn cut(server: &str) -> String {
    format!("the connection to `{server}` broke before the answer was complete")
}

/// Returns the beginning of a client. It follows no redirect, so that keys and tokens go nowhere else.
pub(crate) fn builder() -> ClientBuilder {
    if CryptoProvider::get_default().is_none() {
        // Another thread may be faster; it installs the same.
        drop(aws_lc_rs::default_provider().install_default());
    }
    Client::builder()
        .user_agent(concat!("leeward/", env!("CARGO_PKG_VERSION")))
        .redirect(redirect::Policy::none())
        .retry(retry::never())
}
