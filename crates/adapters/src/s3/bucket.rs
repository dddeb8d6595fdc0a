//! Read-only access to one bucket, for any number of requests.

use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::integrity::ExpirationRule;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::redact::Resolved;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use tokio::runtime::Runtime;

use super::client::Client;
use super::request::RequestSigner;
use super::route::Route;
use super::runtime::new_runtime;
use super::send::send;
use super::{S3Credentials, S3Location, StalledServers, TlsTrust};
use crate::kubernetes::PortForwards;

/// A bucket with the credentials to read it. The location's prefix is ignored: all keys are
/// complete.
pub struct Bucket {
    pub(super) location: S3Location,
    pub(super) signer: RequestSigner,
    /// How long the server may take for a page of a listing, or pause during a download.
    timeout: Duration,
    /// The time after which every request fails.
    deadline: Option<Instant>,
    pub(super) stalled: StalledServers,
    /// How many requests have succeeded. A success makes a failure worth more retries.
    pub(super) successes: AtomicU64,
    pub(super) expiration_rules: OnceLock<Result<Vec<ExpirationRule>, RequestError>>,
    pub(super) forwards: PortForwards,
    pub(super) connection: Connection,
}

/// The limits for a caller that prefers a timely answer to a complete one.
#[derive(Debug, Clone, Copy)]
pub struct TimeLimits {
    /// How long the server may take for one response.
    pub response: Duration,
    /// The end of all requests.
    pub deadline: Instant,
}

/// An HTTP client and the runtime that drives its connections. Each thread needs its own.
pub(super) struct Connection {
    pub(super) client: Client,
    /// Only `None` while the value is dropped.
    runtime: Option<Runtime>,
}

impl Bucket {
    /// Prepares the requests without sending one to the storage. `now` is the time of this call.
    ///
    /// # Errors
    /// Fails if the location or the credentials are invalid, if the CA bundle is missing, or if there
    /// is no route to the storage.
    pub fn open(
        forwards: &PortForwards,
        location: &S3Location,
        credentials: &S3Credentials,
        timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        // Without the CA bundle the server cannot be authenticated, so no credentials are sent.
        if let TlsTrust::UnreadBundle { secret, key } = &location.trust
            && location.uses_tls()
        {
            let message = format!(
                "the certificates in key `{key}` of Secret `{}` were not read",
                Resolved::new(secret)
            );
            return Err(RequestError::new(ErrorReason::NotRequested, message)
                .hint(Hint::flag(Flag::CA_FILE, placeholder("FILE"))));
        }

        if credentials.would_expose_token(location) {
            let message = "leeward does not send the environment's session token over plain http";
            return Err(RequestError::new(ErrorReason::NotRequested, message)
                .hint(Hint::flag(Flag::CREDENTIALS, placeholder("FILE"))));
        }

        let signer = RequestSigner::new(location, Some(credentials), now).map_err(setup_error)?;
        Ok(Self {
            location: location.clone(),
            signer: signer.for_long_series(),
            timeout,
            deadline: None,
            stalled: StalledServers::default(),
            successes: AtomicU64::new(0),
            expiration_rules: OnceLock::new(),
            forwards: forwards.clone(),
            connection: Connection::new(forwards, location, timeout)?,
        })
    }

    /// Makes the signer renew the cloud credentials with which the bucket was opened. They can
    /// expire before a long check of the backups ends.
    #[must_use]
    pub fn renewing_cloud_credentials(mut self) -> Self {
        self.signer.renews_cloud_credentials = true;
        self
    }

    /// Makes this bucket record its timeouts in `stalled`, the servers that have stopped answering.
    ///
    /// # Errors
    /// Fails if a request to the bucket's server has already timed out.
    pub fn unless_stalled(self, stalled: &StalledServers) -> Result<Self, RequestError> {
        if stalled.contains(&self.location) {
            let message = format!(
                "`{}` did not answer an earlier request in time",
                Resolved::new(self.location.endpoint.authority())
            );
            let reason = ErrorReason::TimedOut;
            let route = &self.connection.client.route;
            let error = route.error(reason, "an earlier request timed out");
            return Err(error.unwrap_or_else(|| RequestError::new(reason, message)));
        }
        Ok(Self {
            stalled: stalled.clone(),
            ..self
        })
    }

    /// Returns whether the server denies `HeadBucket`, as it does for a key that may list only a
    /// prefix.
    pub fn denies_head(&self) -> bool {
        let deadline = self.deadline_from(Instant::now());
        let request = send(&self.connection.client, self.signer.head_bucket(), deadline);
        let exchange = self.connection.block_on(request);
        exchange.proxy_failure.is_none() && exchange.status() == Some(403)
    }

    /// Marks the server as stalled if `error` is a timeout.
    pub(super) fn record_error(&self, error: &RequestError) {
        // Ignore a timeout at the caller's overall deadline, because the request may have had
        // almost no time.
        if error.reason == ErrorReason::TimedOut && !self.timeout().is_zero() {
            self.stalled.insert(&self.location);
        }
    }

    pub fn set_time_limits(&mut self, limits: TimeLimits) {
        self.timeout = limits.response;
        self.deadline = Some(limits.deadline);
    }

    /// Returns when a wait that began at `start` times out.
    pub(super) fn deadline_from(&self, start: Instant) -> Instant {
        let end = start + self.timeout;
        self.deadline.map_or(end, |deadline| deadline.min(end))
    }

    /// Returns how long to wait for the next response or part of one.
    pub(super) fn timeout(&self) -> Duration {
        self.deadline.map_or(self.timeout, |deadline| {
            (self.timeout).min(deadline.saturating_duration_since(Instant::now()))
        })
    }
}

impl Connection {
    pub(super) fn new(
        forwards: &PortForwards,
        location: &S3Location,
        timeout: Duration,
    ) -> Result<Self, RequestError> {
        let route = Route::find(forwards, location, timeout)?;
        Ok(Self {
            client: Client::new(location, route).map_err(setup_error)?,
            runtime: Some(new_runtime().map_err(setup_error)?),
        })
    }

    pub(super) fn block_on<T>(&self, task: impl Future<Output = T>) -> T {
        let runtime = self.runtime.as_ref();
        runtime
            .expect("only `drop` takes the runtime")
            .block_on(task)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // Dropping the runtime would wait for a DNS lookup that hangs.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn setup_error(failure: Failure) -> RequestError {
    RequestError::new(ErrorReason::Rejected, failure.message).optional_hint(failure.hint)
}
