//! Serves a stand-in over HTTP on a free loopback port.

use std::error::Error;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::Context as _;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use leeward_core::model::percent::percent_decode;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

const MAX_REQUEST_BYTES: usize = 1024 * 1024;

pub(crate) type Request = http::Request<Bytes>;
pub(crate) type Response = http::Response<Full<Bytes>>;

/// The state and the behavior of a server.
pub(crate) trait Handler: Send + 'static {
    /// Returns `None` to close the connection without a response.
    fn handle(&mut self, request: &Request) -> Option<Response>;
}

/// A running server. It stops when it is dropped.
pub(crate) struct Server<H> {
    address: SocketAddr,
    handler: Arc<Mutex<H>>,
    _stop_on_drop: oneshot::Sender<()>,
}

impl<H: Handler + Default> Server<H> {
    pub(crate) fn start() -> anyhow::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .build()?;
        let listener = runtime
            .block_on(TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
            .context("failed to listen on 127.0.0.1")?;
        let address = listener.local_addr()?;

        let handler = Arc::default();
        runtime.spawn(accept_connections(listener, Arc::clone(&handler)));
        let (stop_sender, stop_receiver) = oneshot::channel();
        std::thread::spawn(move || runtime.block_on(stop_receiver));

        Ok(Self {
            address,
            handler,
            _stop_on_drop: stop_sender,
        })
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the state of the server, which handles no request until the guard is dropped.
    pub(crate) fn state(&self) -> MutexGuard<'_, H> {
        self.handler.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn accept_connections<H: Handler>(listener: TcpListener, handler: Arc<Mutex<H>>) {
    while let Ok((stream, _)) = listener.accept().await {
        let handler = Arc::clone(&handler);
        let service = service_fn(move |request| respond(request, Arc::clone(&handler)));
        // The demo simulates time, so leeward would take the real date for clock skew.
        let connection = http1::Builder::new()
            .auto_date_header(false)
            .serve_connection(TokioIo::new(stream), service);
        tokio::spawn(connection);
    }
}

async fn respond<H: Handler>(
    request: http::Request<Incoming>,
    handler: Arc<Mutex<H>>,
) -> Result<Response, Box<dyn Error + Send + Sync>> {
    let (head, body) = request.into_parts();
    let body = Limited::new(body, MAX_REQUEST_BYTES).collect().await?;
    let request = Request::from_parts(head, body.to_bytes());

    let mut handler = handler.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(handler.handle(&request).ok_or("the server is down")?)
}

/// Returns the decoded value of a query parameter, or an empty string.
pub(super) fn parameter(request: &Request, name: &str) -> String {
    let mut pairs = request.uri().query().unwrap_or_default().split('&');
    let value = pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    percent_decode(value.unwrap_or_default())
}

pub(super) fn response(status: StatusCode, body: impl Into<Bytes>) -> Response {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response
}

pub(super) fn json_response(status: StatusCode, body: &Value) -> Response {
    let mut response = response(status, body.to_string());
    let media_type = HeaderValue::from_static("application/json");
    response.headers_mut().insert(CONTENT_TYPE, media_type);
    response
}
