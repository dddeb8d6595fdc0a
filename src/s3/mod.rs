//! The S3 adapter: probes storages, lists objects, tests permissions, and manages MinIO access keys.
//!
//! A probe sends the requests that a backup would send and returns a log for `diagnose`. It only reads, unless a write
//! test is requested. Credentials go only to the configured endpoint and are redacted from its responses.
//! All public functions block; async code stays inside this module.

mod admin;
mod admin_encryption;
mod certificate;
mod connectivity;
mod credentials;
mod credentials_file;
mod http_probe;
mod list;
mod location;
mod multipart;
mod permissions;
mod policy;
mod request;
mod response;
mod send;
mod sign;
mod write_test;
mod xml;

use std::thread;
use std::time::{Duration, Instant};

use jiff::Timestamp;

use crate::failure::{Failure, outside};
use crate::model::probe::{ProbeFinding, ProbeLog};
pub use admin::{Account, Admin, is_refused};
pub use credentials::Keys;
pub use list::{Stored, list};
pub use location::{Place, Style, Trust, Unasked};
pub use permissions::{Call, Proof, prove};
pub use policy::policy;
use response::Exchange;

/// The settings for probing one location.
#[derive(Debug, Clone)]
// RENAME: StorageProbe
pub struct Ask {
    // RENAME: location
    pub place: Place,
    /// The credentials, or the reason why there are none. Permissions are only tested with credentials.
    pub keys: Result<Keys, String>,
    /// The name of a test object to write, read and delete under the prefix. With `None`, nothing is written.
    // RENAME: test_object
    pub marker: Option<String>,
    /// Whether the location is a candidate for a new storage. Adds `ListObjects` (v1) and a multipart upload.
    // RENAME: is_new_target
    pub as_target: bool,
}

/// Probes all locations in parallel and returns one log for each, within `timeout`.
///
/// # Errors
/// An entry is an error only if no request could be made, for example because the CA bundle is invalid.
pub fn probe(requests: &[Ask], timeout: Duration, now: Timestamp) -> Vec<Result<ProbeLog, Failure>> {
    let deadline = Instant::now() + timeout;
    thread::scope(|scope| {
        let threads: Vec<_> = requests
            .iter()
            .map(|request| scope.spawn(move || block_on(probe_location(request, deadline, now))?))
            .collect();
        threads.into_iter().map(|thread| thread.join().expect("a probe never panics")).collect()
    })
}

/// Collects the log of a probe and a short summary of each step.
#[derive(Debug, Default)]
struct ProbeRecorder {
    log: ProbeLog,
    summaries: Vec<String>,
}

impl ProbeRecorder {
    fn add_summary(&mut self, summary: impl Into<String>) {
        self.summaries.push(summary.into());
    }

    fn add_exchange(&mut self, exchange: &Exchange, location: &Place) {
        self.log.add_result(&exchange.to_result(location));
        self.add_summary(exchange.summary().unwrap_or_default());
    }

    /// Returns the log, with the summaries as its last line.
    fn finish(mut self) -> ProbeLog {
        self.log.finding(ProbeFinding::Summary, &self.summaries.join("; "));
        self.log
    }
}

/// Runs a future on a temporary runtime.
fn block_on<T>(task: impl Future<Output = T>) -> Result<T, Failure> {
    let no_runtime = |error| outside(format!("no runtime to ask a storage: {error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_runtime)?;
    let output = runtime.block_on(task);
    // Dropping the runtime would wait for a DNS lookup that hangs.
    runtime.shutdown_background();
    Ok(output)
}

async fn probe_location(request: &Ask, deadline: Instant, now: Timestamp) -> Result<ProbeLog, Failure> {
    let mut recorder = ProbeRecorder::default();
    recorder.log.finding(ProbeFinding::Context, &request.place.describe());
    match &request.keys {
        Ok(keys) if keys.is_borrowed => recorder.log.finding(ProbeFinding::BorrowedKeys, ""),
        Ok(keys) => recorder.log.finding(ProbeFinding::Context, &format!("keys {}", keys.from)),
        Err(_) => recorder.log.finding(ProbeFinding::Context, "keys none"),
    }
    if connectivity::check(&request.place.endpoint, deadline, &mut recorder).await {
        http_probe::run(request, deadline, now, &mut recorder).await?;
    }
    Ok(recorder.finish())
}
