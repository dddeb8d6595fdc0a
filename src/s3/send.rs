//! Sends one S3 request, with a deadline and a limit on the response size.
//!
//! Like the backup pods, the client follows no redirects and uses no proxy.

use std::time::{Duration, Instant};

use reqwest::{Certificate, Client, Url};

use super::exchange::Exchange;
use super::request::S3Request;
use super::response::S3Response;
use super::{S3Location, TlsTrust};
use crate::failure::{Failure, external, refused};
use crate::http_client;
use crate::suggestion::{Flag, Hint, placeholder};

/// Only this much of a body is searched for an error.
const MAX_BODY_BYTES: usize = 64 * 1024;

/// Returns an HTTP client with the TLS settings of `location`.
pub(super) fn build_client(location: &S3Location) -> Result<Client, Failure> {
    let builder = http_client::builder().no_proxy();
    let builder = match &location.trust {
        // Plain HTTP must work on a machine without CA certificates.
        _ if !location.uses_tls() => builder.tls_certs_only([]),
        TlsTrust::System => builder,
        // If the storage's CA bundle was not read, there is nothing to verify against. Callers must
        // not send credentials then.
        TlsTrust::Any | TlsTrust::UnreadBundle { .. } => {
            builder.tls_danger_accept_invalid_certs(true)
        }
        TlsTrust::Bundle(pem) => {
            let no_certificates = || {
                refused("the CA bundle holds no certificate in PEM")
                    .hint(Hint::flag(Flag::CA_FILE, placeholder("FILE")))
            };
            let certificates = Certificate::from_pem_bundle(pem).map_err(|_| no_certificates())?;
            if certificates.is_empty() {
                return Err(no_certificates());
            }
            builder.tls_certs_only(certificates)
        }
    };

    builder.build().map_err(|_| {
        external("no certificates of authorities are on this machine, so no server can be trusted")
            .hint(Hint::flag(Flag::CA_FILE, placeholder("FILE")))
    })
}

/// Returns the time until `deadline`, but at least 1 ms, because sockets reject a zero timeout.
pub(super) fn time_left(deadline: Instant) -> Duration {
    deadline
        .saturating_duration_since(Instant::now())
        .max(Duration::from_millis(1))
}

/// Returns the part of a URL that `-v` logs.
pub(super) fn without_query(url: &Url) -> &str {
    url.as_str().split('?').next().unwrap_or_default()
}

pub(super) async fn send(client: &Client, request: S3Request, deadline: Instant) -> Exchange {
    let (exchange, _body) = send_and_read(client, request, deadline, MAX_BODY_BYTES).await;
    exchange
}

/// Like [`send`], but also returns up to `max_bytes` of the body.
pub(super) async fn send_and_read(
    client: &Client,
    request: S3Request,
    deadline: Instant,
    max_bytes: usize,
) -> (Exchange, Vec<u8>) {
    let S3Request {
        kind,
        method,
        url,
        headers,
        body: request_body,
        redactor,
    } = request;

    let _timer = tracing::info_span!("storage", %method, url = %without_query(&url));
    let started = Instant::now();
    let round_trip = async {
        let mut response = client
            .request(method, url)
            .headers(headers)
            .body(request_body)
            .send()
            .await?;
        let status = response.status().as_u16();
        let headers = response.headers().clone();
        let mut body = Vec::new();

        while let Some(chunk) = response.chunk().await? {
            let room_left = max_bytes - body.len();
            body.extend_from_slice(&chunk[..chunk.len().min(room_left)]);
            if body.len() >= max_bytes {
                break;
            }
        }

        let body_start = &body[..body.len().min(MAX_BODY_BYTES)];
        let parsed = S3Response::parse(kind, status, &headers, body_start, &redactor);
        Ok::<_, reqwest::Error>((parsed, body))
    };

    let (exchange, body) = match tokio::time::timeout(time_left(deadline), round_trip).await {
        Ok(Ok((response, body))) => (Exchange::answered(kind, response), body),
        Ok(Err(error)) => (
            Exchange::from_transport_error(kind, &error.without_url()),
            Vec::new(),
        ),
        Err(_timeout) => (Exchange::timed_out(kind), Vec::new()),
    };

    (
        Exchange {
            duration: started.elapsed(),
            ..exchange
        },
        body,
    )
}
