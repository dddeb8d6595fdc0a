//! Sends requests to the API server, with time limits, retries, a response size limit and bounded
//! concurrency.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use futures_util::{StreamExt as _, stream};
use http::Request;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use k8s_openapi::api::core::v1::Pod;
use kube::api::Portforwarder;
use kube::client::Body;
use kube::{Api, Client};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::port_forward::Backend;
use leeward_core::redact::redact_quoted;
use leeward_core::suggestion::{Flag, Hint};
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout, timeout_at};

use super::access::KubeOptions;
use super::request_label::RequestLabel;
use super::response::{self, ApiResponse, RawResponse};
use super::send_error::{self, SendError};

pub(super) const MAX_IN_FLIGHT: usize = 32;
/// Throttling, and a gateway or server that is unavailable for the moment.
const RETRIED_STATUSES: [u16; 4] = [429, 502, 503, 504];
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(100))
    .with_max_times(4);
const MAX_RESPONSE_BYTES: usize = 64 * 1024 * 1024;
/// Caps the configured time limit, so that adding it to an `Instant` cannot overflow.
const MAX_TIME_LIMIT: Duration = Duration::from_hours(24);
// These two are explained at `ConnectionLimiter`.
const REQUESTS_PER_CONNECTION: usize = 3;
const MAX_QUEUE_TIME: Duration = Duration::from_millis(40);

pub(super) type ChunkHandler<'a> = dyn FnMut(&[u8]) + 'a;

#[derive(Debug, Clone)]
pub(super) struct RequestBody {
    media_type: &'static str,
    bytes: Vec<u8>,
}

#[derive(Debug, Clone)]
pub(super) struct ApiRequest {
    pub(super) method: &'static str,
    /// Path and query.
    pub(super) path: String,
    /// The `Accept` header.
    pub(super) accept: &'static str,
    pub(super) body: Option<RequestBody>,
    pub(super) allows_retry: bool,
}

impl ApiRequest {
    pub(super) fn get(path: impl Into<String>) -> Self {
        Self {
            method: "GET",
            path: path.into(),
            accept: "application/json",
            body: None,
            allows_retry: true,
        }
    }

    pub(super) fn with_body(
        method: &'static str,
        path: String,
        media_type: &'static str,
        object: &Value,
    ) -> Self {
        Self {
            method,
            body: Some(RequestBody {
                media_type,
                bytes: object.to_string().into_bytes(),
            }),
            ..Self::get(path)
        }
    }
}

pub(super) struct Transport {
    /// Its built-in retries are disabled.
    client: Client,
    /// Scheme, host and port, for messages.
    server: String,
    /// The instant at which `time_limit` runs out.
    deadline: Instant,
    /// The time limit for all requests together.
    pub(super) time_limit: Duration,
    /// The time limit for one request, including its retries.
    request_timeout: Duration,
    /// The number of requests sent, including retries.
    request_count: AtomicUsize,
}

impl Transport {
    pub(super) fn new(
        client: Client,
        server: String,
        started: Instant,
        options: &KubeOptions,
    ) -> Self {
        let time_limit = options.time_limit;
        let request_timeout = options.request_timeout;
        Self {
            client,
            server,
            deadline: started + time_limit.min(MAX_TIME_LIMIT),
            time_limit,
            request_timeout,
            request_count: AtomicUsize::new(0),
        }
    }

    /// Sets the time limit for all further requests together, and starts it.
    pub(super) fn set_time_limit(&mut self, time_limit: Duration) {
        self.time_limit = time_limit;
        self.deadline = Instant::now() + time_limit.min(MAX_TIME_LIMIT);
    }

    pub(super) fn restart_time_limit(&mut self) {
        self.set_time_limit(self.time_limit);
    }

    pub(super) fn request_count(&self) -> usize {
        self.request_count.load(Ordering::Relaxed)
    }

    /// Fetches JSON from `path`. Errors name the path instead of a resource.
    pub(super) async fn get(&self, path: &str) -> ApiResponse {
        self.execute(&ApiRequest::get(path), &RequestLabel::path(path))
            .await
    }

    /// Sends a request and classifies the response.
    pub(super) async fn execute(&self, request: &ApiRequest, label: &RequestLabel) -> ApiResponse {
        self.send(request)
            .await
            .map_or_else(ApiResponse::Error, |response| {
                response::classify(&response, label)
            })
    }

    /// Sends a request, and retries transient failures while time remains.
    pub(super) async fn send(&self, request: &ApiRequest) -> Result<RawResponse, RequestError> {
        self.send_streaming(request, None, &mut |_| {}).await
    }

    /// Like [`Self::send`], but passes the body of a 200 response to `on_chunk` if its media type
    /// is `streamed_type`. There are no retries after the first chunk has been delivered.
    pub(super) async fn send_streaming(
        &self,
        request: &ApiRequest,
        streamed_type: Option<&str>,
        on_chunk: &mut ChunkHandler<'_>,
    ) -> Result<RawResponse, RequestError> {
        let now = Instant::now();
        if now >= self.deadline {
            return Err(self.timeout_error());
        }

        let request_deadline = now
            .checked_add(self.request_timeout)
            .map_or(self.deadline, |end| end.min(self.deadline));
        let mut backoff = BACKOFF.build();
        loop {
            self.request_count.fetch_add(1, Ordering::Relaxed);
            let attempt = timeout_at(
                request_deadline.into(),
                self.send_once(request, streamed_type, on_chunk),
            )
            .await;
            let Ok(outcome) = attempt else {
                return Err(self.timeout_error());
            };

            // `Retry-After` may be large enough to overflow an `Instant`.
            let ends_in_time = |delay| {
                Instant::now()
                    .checked_add(delay)
                    .is_some_and(|end| end < request_deadline)
            };
            let delay = match retry_delay(&outcome, backoff.next()) {
                Some(delay) if request.allows_retry && ends_in_time(delay) => delay,
                _ => return outcome.map_err(|failure| failure.error),
            };
            let _timer = tracing::info_span!("wait before the API server is asked again");
            sleep(delay).await;
        }
    }

    async fn send_once(
        &self,
        request: &ApiRequest,
        streamed_type: Option<&str>,
        on_chunk: &mut ChunkHandler<'_>,
    ) -> Result<RawResponse, SendError> {
        let _span = self.span(request);
        let (head, body) = self.open(request).await?;
        if head.code == 200 && streamed_type == Some(head.media_type.as_str()) {
            self.stream_body(body, on_chunk).await?;
            return Ok(head);
        }

        Ok(RawResponse {
            body: self.collect_body(body).await?,
            ..head
        })
    }

    async fn collect_body(&self, body: Body) -> Result<Vec<u8>, SendError> {
        match Limited::new(body, MAX_RESPONSE_BYTES).collect().await {
            Ok(collected) => Ok(collected.to_bytes().into()),
            Err(error) if error.is::<LengthLimitError>() => Err(too_large_error()),
            Err(_) => Err(send_error::connection_lost(&self.server)),
        }
    }

    async fn stream_body(
        &self,
        mut body: Body,
        on_chunk: &mut ChunkHandler<'_>,
    ) -> Result<(), SendError> {
        let mut has_delivered = false;
        while let Some(frame) = body.frame().await {
            // A retry would deliver the same chunks again, so it is allowed only before the first.
            let connection_lost = |_| SendError {
                is_transient: !has_delivered,
                ..send_error::connection_lost(&self.server)
            };
            if let Some(chunk) = frame
                .map_err(connection_lost)?
                .data_ref()
                .filter(|chunk| !chunk.is_empty())
            {
                on_chunk(chunk);
                has_delivered = true;
            }
        }

        Ok(())
    }

    /// Opens one connection to a port of a pod, without a timeout.
    pub(super) async fn forward_port(
        &self,
        namespace: &str,
        backend: &Backend,
    ) -> Result<Portforwarder, RequestError> {
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods/{}/portforward",
            backend.pod
        );
        let _span = self.span(&ApiRequest::get(path));

        let pods = Api::<Pod>::namespaced(self.client.clone(), namespace);
        let result = pods.portforward(&backend.pod, &[backend.port]).await;
        result.map_err(|error| match error {
            kube::Error::Api(status) => {
                let resource = "pods/portforward".to_owned();
                let label = RequestLabel::new("get", resource, Some(namespace.to_owned()));
                response::from_status(&status, &label)
            }
            kube::Error::UpgradeConnection(_) => RequestError::new(
                ErrorReason::CannotTell,
                format!(
                    "`{}`, or a proxy in front of it, does not support WebSockets",
                    self.server
                ),
            ),
            error => send_error::from_kube_error(&error, &self.server).error,
        })
    }

    /// Starts the span that `-v` logs for a request.
    pub(super) fn span(&self, request: &ApiRequest) -> tracing::Span {
        tracing::info_span!(
            "kubernetes",
            method = request.method,
            url = %format_args!("{}{}", self.server, redact_quoted(&request.path))
        )
    }

    /// Sends a request once, without a timeout. Returns the response head and the body as a stream.
    pub(super) async fn open(
        &self,
        request: &ApiRequest,
    ) -> Result<(RawResponse, Body), SendError> {
        let http_request = Request::builder()
            .method(request.method)
            .uri(&request.path)
            .header("accept", request.accept);
        let http_request = match &request.body {
            None => http_request.body(Body::empty()),
            Some(body) => http_request
                .header("content-type", body.media_type)
                .body(Body::from(body.bytes.clone())),
        };

        let http_request = http_request.map_err(|error| {
            let message = format!("cannot create a request for `{}`: {error}", request.path);
            SendError {
                error: RequestError::new(ErrorReason::CannotTell, message),
                is_transient: false,
            }
        })?;
        let response = self
            .client
            .send(http_request)
            .await
            .map_err(|error| send_error::from_kube_error(&error, &self.server))?;

        let header = |name| {
            response
                .headers()
                .get(name)
                .and_then(|value| value.to_str().ok())
        };
        let media_type = header("content-type")
            .and_then(|value| value.split(';').next())
            .unwrap_or_default()
            .trim();
        let retry_after = header("retry-after")
            .and_then(|value| value.parse().ok())
            .map(Duration::from_secs);
        let code = response.status().as_u16();
        let media_type = media_type.to_ascii_lowercase();

        Ok((
            RawResponse {
                code,
                media_type,
                retry_after,
                body: Vec::new(),
            },
            response.into_body(),
        ))
    }

    /// Reports whichever limit was exceeded: the overall one or that of the request.
    fn timeout_error(&self) -> RequestError {
        if Instant::now() >= self.deadline {
            let seconds = self.time_limit.as_secs_f64();
            let message =
                format!("it was not read within the time limit for all reads, {seconds} s");

            return RequestError::new(ErrorReason::TimedOut, message)
                .hint(double_timeout_hint(self.time_limit));
        }

        let message = format!(
            "`{}` did not answer completely within {} s",
            self.server,
            self.request_timeout.as_secs_f64()
        );
        RequestError::new(ErrorReason::TimedOut, message)
    }
}

/// Suggests a `--timeout` of twice the limit that was exceeded.
pub(super) fn double_timeout_hint(time_limit: Duration) -> Hint {
    Hint::flag(Flag::TIMEOUT, 2 * time_limit.as_secs().max(1))
}

fn too_large_error() -> SendError {
    let limit_mib = MAX_RESPONSE_BYTES / (1024 * 1024);
    let message = format!("the answer is larger than {limit_mib} MiB");
    SendError {
        error: RequestError::new(ErrorReason::CannotTell, message),
        is_transient: false,
    }
}

/// Returns the delay before the next attempt, or `None` if the outcome is final.
fn retry_delay(
    outcome: &Result<RawResponse, SendError>,
    backoff: Option<Duration>,
) -> Option<Duration> {
    let backoff = backoff?;
    match outcome {
        Ok(response) if RETRIED_STATUSES.contains(&response.code) => {
            Some(backoff.max(response.retry_after.unwrap_or_default()))
        }
        Err(failure) if failure.is_transient => Some(backoff),
        _ => None,
    }
}

/// Runs up to [`MAX_IN_FLIGHT`] requests at a time and returns the results in order of completion.
pub(super) async fn run_concurrently<T>(
    requests: impl Iterator<Item = impl Future<Output = T>>,
) -> Vec<T> {
    stream::iter(requests)
        .buffer_unordered(MAX_IN_FLIGHT)
        .collect()
        .await
}

/// Runs a third of a batch's requests at a time, so that the others reuse those connections. A new
/// connection costs about as many round trips as three requests, so more would not be faster.
///
/// A request leaves the queue after [`MAX_QUEUE_TIME`] at the latest, so one that hangs cannot
/// block the others.
pub(super) struct ConnectionLimiter(Semaphore);

impl ConnectionLimiter {
    pub(super) fn new(request_count: usize) -> Self {
        Self(Semaphore::new(
            request_count.div_ceil(REQUESTS_PER_CONNECTION),
        ))
    }

    pub(super) async fn run<T>(&self, request: impl Future<Output = T>) -> T {
        // If the wait times out, the request runs without a permit.
        let _permit = timeout(MAX_QUEUE_TIME, self.0.acquire()).await;
        request.await
    }
}
