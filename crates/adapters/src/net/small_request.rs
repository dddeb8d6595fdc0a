//! Sends a single HTTP request whose response is small. Errors name only the server, because the
//! rest of a URL can contain a secret.

use std::time::Duration;

use leeward_core::failure::{Failure, external};
use reqwest::{Client, ClientBuilder, RequestBuilder, Url};

use crate::net::http_client;

const MAX_BYTES: usize = 1 << 20;

type Response = http::Response<Vec<u8>>;

/// Returns the settings for a request to `url` that follows no redirect.
pub(crate) fn client(url: &Url, timeout: Duration) -> Result<ClientBuilder, Failure> {
    let server = url
        .origin()
        .ascii_serialization()
        .parse()
        .map_err(|_| external("the address is not an HTTP URL"))?;
    let builder = http_client::builder().timeout(timeout).no_proxy();

    match http_client::proxy::from_environment(&server)? {
        Some(proxy) => reqwest::Proxy::all(proxy.to_string())
            .map(|proxy| builder.proxy(proxy))
            .map_err(|_| external("the proxy is not a valid `http` or `https` URL")),
        None if url.scheme() == "https" => Ok(builder),
        // Plain HTTP must work on a machine without CA certificates.
        None => Ok(builder.tls_certs_only([])),
    }
}

pub(crate) fn build(client: ClientBuilder) -> Result<Client, Failure> {
    client
        .build()
        .map_err(|_| external("this machine has no CA certificates"))
}

/// Returns the response, whatever its status.
pub(crate) async fn send(request: RequestBuilder) -> Result<Response, Failure> {
    receive(request, MAX_BYTES).await
}

async fn receive(request: RequestBuilder, max_bytes: usize) -> Result<Response, Failure> {
    let (client, request) = request.build_split();
    let request = request.map_err(|_| external("the address is not an HTTP URL"))?;
    let server = request.url().origin().ascii_serialization();
    let to_failure = |error: reqwest::Error| {
        external(if error.is_redirect() {
            format!("`{server}` redirects too often, or from HTTPS to HTTP")
        } else if error.is_timeout() {
            format!("`{server}` did not answer in time")
        } else {
            http_client::classify_connection_error(&error, &server, "is not trusted here").1
        })
    };

    let mut incoming = client.execute(request).await.map_err(to_failure)?;

    let mut response = Response::default();
    *response.status_mut() = incoming.status();
    response.headers_mut().clone_from(incoming.headers());
    while let Some(chunk) = incoming.chunk().await.map_err(to_failure)? {
        response.body_mut().extend_from_slice(&chunk);
        if response.body().len() > max_bytes {
            let limit = max_bytes >> 20;
            return Err(external(format!("the response has more than {limit} MiB")));
        }
    }
    Ok(response)
}

/// Like [`send`], for a caller without a runtime.
pub(crate) fn send_blocking(request: RequestBuilder) -> Result<Response, Failure> {
    send_with_limit(request, MAX_BYTES)
}

/// Like [`send_blocking`], for a response of up to `max_bytes`.
pub(crate) fn send_with_limit(
    request: RequestBuilder,
    max_bytes: usize,
) -> Result<Response, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| external(format!("failed to start a runtime: {error}")))?;
    let result = runtime.block_on(receive(request, max_bytes));

    // A normal drop would wait for a DNS lookup that hangs.
    runtime.shutdown_background();
    result
}
