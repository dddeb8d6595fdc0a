//! Sends one S3 request, with a deadline and a limit on the response size.

use std::time::{Duration, Instant};

use leeward_core::redact::Resolved;
use reqwest::Url;

use super::client::Client;
use super::exchange::Exchange;
use super::request::S3Request;
use super::response::S3Response;
use super::route::Route;

/// Only this much of a body is searched for an error.
pub(super) const MAX_BODY_BYTES: usize = 64 * 1024;

/// Returns the time until `deadline`, but at least 1 ms, because sockets reject a zero timeout.
pub(super) fn time_left(deadline: Instant) -> Duration {
    deadline
        .saturating_duration_since(Instant::now())
        .max(Duration::from_millis(1))
}

/// Returns the part of a URL that `-v` logs.
pub(super) fn without_query(url: &Url) -> Resolved {
    Resolved::new(url.as_str().split('?').next().unwrap_or_default())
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
            .http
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

    let result = tokio::time::timeout(time_left(deadline), round_trip).await;
    let proxy_failure = match &result {
        _ if matches!(client.route, Route::Direct) => None,
        Ok(Ok((response, _))) => client.route.explain_response(kind, response),
        Ok(Err(error)) => client.route.explain_error(error),
        Err(_timeout) => Some("timed out".to_owned()),
    };
    let (exchange, body) = match result {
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
            proxy_failure,
            ..exchange
        },
        body,
    )
}
