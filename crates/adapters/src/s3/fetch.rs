//! Sends one `GET` request of a listing or a download, and repeats it if that may help.
//!
//! A server that is down must not delay a rescue. So a timeout is never retried, and neither is a
//! request to a server on which the retries have run out, until one succeeds again.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::redact::{Resolved, redact_quoted};
use percent_encoding::percent_decode_str;
use reqwest::Response;
use reqwest::header::RETRY_AFTER;

use super::ObjectSink;
use super::bucket::Bucket;
use super::client::Client;
use super::dialect_search::Refusal;
use super::exchange::describe_transport_error;
use super::refusal::{ReadKind, refusal_error};
use super::request::S3Request;
use super::response::S3Response;
use super::send::{MAX_BODY_BYTES, without_query};
use crate::net::http_client::is_certificate_error;

const MAX_RETRIES: usize = 2;
/// The further retries of a throttled request, for as long as other requests succeed.
const MAX_THROTTLED_RETRIES: usize = 20;
/// The further retries while no other request succeeds, if an earlier one has succeeded.
const MIN_THROTTLED_RETRIES: usize = 2;
/// A longer `Retry-After` is ignored. MinIO asks for a minute or more when it is down.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(10);
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(100))
    .with_factor(10.0)
    .without_max_times();
/// A failure that took longer may be the timeout of a load balancer in front of a dead server.
const SLOW_FAILURE: Duration = Duration::from_secs(2);

struct AttemptError {
    error: RequestError,
    kind: FailureKind,
}

enum FailureKind {
    NotConnected,
    Interrupted,
    ServerError,
    /// The server limits the rate of requests, or is unavailable.
    Throttled {
        retry_after: Option<Duration>,
    },
    /// The server may accept the request in another form.
    Refused(Box<S3Response>),
    Permanent,
}

/// One attempt at a request.
struct Attempt<'a> {
    bucket: &'a Bucket,
    client: &'a Client,
    request: S3Request,
    started: Instant,
}

impl Bucket {
    /// Passes the body of the response to a new sink. `prefix` is the key or prefix of the request.
    pub(super) async fn fetch<S: ObjectSink>(
        &self,
        client: &Client,
        prefix: &str,
        new_request: impl Fn() -> S3Request,
        new_sink: impl Fn() -> S,
    ) -> Result<S::Output, RequestError> {
        let may_retry = !self.stalled.is_failing(&self.location);
        let mut retries = 0;
        let mut throttled_retries = 0;
        let mut earlier_successes = self.successes.load(Ordering::Relaxed);
        loop {
            let dialect = self.signer.dialect();
            let attempt = Attempt {
                bucket: self,
                client,
                request: new_request(),
                started: Instant::now(),
            };
            let AttemptError { error, kind } = match attempt.run(new_sink()).await {
                Ok(output) => {
                    self.successes.fetch_add(1, Ordering::Relaxed);
                    self.stalled.set_failing(&self.location, false);
                    return Ok(output);
                }
                Err(failure) => failure,
            };

            if let FailureKind::Refused(response) = &kind {
                let refusal = Refusal {
                    response,
                    dialect,
                    prefix,
                };
                if refusal.adapt(client, &self.signer, self.timeout()).await {
                    continue;
                }
                return Err(error);
            }

            // If a throttled request has used up its retries, grant one more as long as the server
            // appears to be up. It does if another request has succeeded in the meantime. For the
            // first `MIN_THROTTLED_RETRIES`, any earlier success is enough.
            let successes = self.successes.load(Ordering::Relaxed);
            let is_up = successes > earlier_successes
                || (successes > 0 && throttled_retries < MIN_THROTTLED_RETRIES);
            if matches!(kind, FailureKind::Throttled { .. })
                && is_up
                && retries == MAX_RETRIES
                && throttled_retries < MAX_THROTTLED_RETRIES
            {
                retries -= 1;
                throttled_retries += 1;
                earlier_successes = successes;
            }

            let pause = kind.pause(retries);
            let has_retries_left = retries < self.retry_limit(&kind, attempt.started.elapsed());
            if !may_retry || !has_retries_left || pause >= self.timeout() {
                if retries > 0 {
                    self.stalled.set_failing(&self.location, true);
                }
                self.record_error(&error);
                return Err(error);
            }
            tokio::time::sleep(pause).await;
            retries += 1;
        }
    }

    /// Returns how often a request is retried whose last attempt failed after `duration`.
    fn retry_limit(&self, kind: &FailureKind, duration: Duration) -> usize {
        let has_succeeded = self.successes.load(Ordering::Relaxed) > 0;
        let is_fast = duration < SLOW_FAILURE;
        match kind {
            FailureKind::NotConnected | FailureKind::Interrupted if has_succeeded => MAX_RETRIES,
            FailureKind::ServerError | FailureKind::Throttled { .. }
                if has_succeeded || is_fast =>
            {
                MAX_RETRIES
            }
            FailureKind::Interrupted if is_fast => 1,
            _ => 0,
        }
    }
}

impl Attempt<'_> {
    async fn run<S: ObjectSink>(&self, mut sink: S) -> Result<S::Output, AttemptError> {
        let S3Request {
            url, headers, kind, ..
        } = &self.request;
        let _timer = tracing::info_span!("storage", method = "GET", url = %without_query(url));
        let send = self
            .client
            .http
            .get(url.clone())
            .headers(headers.clone())
            .send();
        let mut response = self.with_timeout(send).await?;
        if !response.status().is_success() {
            return Err(self.status_error(response).await);
        }

        // Report an interrupted download as a problem of the object, and not as an outage. A server
        // that finds an object corrupt while it sends it can only close the connection. If the
        // server is really down, the next attempt fails to connect.
        let name_object = |mut failure: AttemptError| {
            if matches!(failure.kind, FailureKind::Interrupted) && !kind.is_listing() {
                failure.error = interrupted_download(&self.request);
            }
            failure
        };
        while let Some(bytes) = self
            .with_timeout(response.chunk())
            .await
            .map_err(name_object)?
        {
            sink.write(&bytes).map_err(AttemptError::permanent)?;
            if sink.has_enough() {
                break;
            }
        }
        Ok(sink.finish())
    }

    /// The time limit applies to a whole page of a listing, and to each pause of a download.
    async fn with_timeout<T>(
        &self,
        step: impl Future<Output = reqwest::Result<T>>,
    ) -> Result<T, AttemptError> {
        let (started, awaited) = if self.request.kind.is_listing() {
            (self.started, "the complete list")
        } else {
            (Instant::now(), "an object")
        };
        match tokio::time::timeout_at(self.bucket.deadline_from(started).into(), step).await {
            Ok(result) => result.map_err(|error| self.transport_error(&error.without_url())),
            Err(_elapsed) => Err(AttemptError::permanent(self.client.timeout_error(awaited))),
        }
    }

    fn transport_error(&self, cause: &reqwest::Error) -> AttemptError {
        let route = &self.client.route;
        let route_error = route
            .explain_error(cause)
            .and_then(|cause| route.error(ErrorReason::Unreachable, &cause));
        let error = route_error.unwrap_or_else(|| {
            let message = format!(
                "the storage did not answer: {}",
                redact_quoted(&describe_transport_error(cause))
            );
            let hint = "check the names and dates in the server's certificate, and that its CA is in `s3.caBundle`, in `SSL_CERT_FILE` for a storage without one, or in `--ca-file` for `--url`";
            RequestError::new(ErrorReason::Unreachable, message)
                .optional_hint(is_certificate_error(cause).then_some(hint))
        });
        let kind = if cause.is_connect() {
            FailureKind::NotConnected
        } else {
            FailureKind::Interrupted
        };
        AttemptError { error, kind }
    }

    async fn status_error(&self, mut response: Response) -> AttemptError {
        let S3Request { kind, redactor, .. } = &self.request;
        let status = response.status().as_u16();
        let mut body = Vec::new();
        let read_body = async {
            while body.len() < MAX_BODY_BYTES
                && let Some(bytes) = response.chunk().await?
            {
                body.extend_from_slice(&bytes);
            }
            Ok(())
        };
        // If the body breaks off, the status still explains the failure.
        if let Err(failure) = self.with_timeout(read_body).await
            && failure.error.reason == ErrorReason::TimedOut
        {
            return failure;
        }
        let parsed = S3Response::parse(*kind, status, response.headers(), &body, redactor);

        let read_kind = if kind.is_listing() {
            ReadKind::List
        } else {
            ReadKind::Get
        };
        let route = &self.client.route;
        let error = route
            .explain_response(*kind, &parsed)
            .and_then(|cause| route.error(ErrorReason::Unreachable, &cause))
            .unwrap_or_else(|| refusal_error(read_kind, &parsed));
        let kind = match status {
            429 | 503 => FailureKind::Throttled {
                retry_after: parse_retry_after(&response),
            },
            408 | 500 | 502.. => FailureKind::ServerError,
            _ => FailureKind::Refused(Box::new(parsed)),
        };
        AttemptError { error, kind }
    }
}

impl FailureKind {
    /// Returns the time until the next attempt, after `retries` earlier ones.
    fn pause(&self, retries: usize) -> Duration {
        let delay = |backoff: ExponentialBuilder| {
            backoff
                .build()
                .nth(retries)
                .expect("the backoff has no end")
        };
        let Self::Throttled { retry_after } = self else {
            return delay(BACKOFF);
        };

        // Concurrent requests that return together would be throttled again. The jitter only
        // lengthens the pause, so that the retries outlast a limit per second.
        let jitter = delay(BACKOFF.with_jitter()).saturating_sub(delay(BACKOFF));
        retry_after.unwrap_or_else(|| delay(BACKOFF)) + jitter / 2
    }
}

fn parse_retry_after(response: &Response) -> Option<Duration> {
    let seconds = response
        .headers()
        .get(RETRY_AFTER)?
        .to_str()
        .ok()?
        .parse()
        .ok()?;
    Some(Duration::from_secs(seconds)).filter(|pause| *pause <= MAX_RETRY_AFTER)
}

impl AttemptError {
    fn permanent(error: RequestError) -> Self {
        Self {
            error,
            kind: FailureKind::Permanent,
        }
    }
}

fn interrupted_download(request: &S3Request) -> RequestError {
    let path = percent_decode_str(request.url.path()).decode_utf8_lossy();
    let message = format!(
        "the download of `{}` broke off: the object is damaged on the storage's disks, or the network is unreliable",
        Resolved::new(path.trim_start_matches('/'))
            .to_string()
            .escape_debug()
    );
    RequestError::new(ErrorReason::CannotTell, message)
}
