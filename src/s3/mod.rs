//! The room of S3: places are asked, step by step, what a backup would ask of them. The only room that speaks S3.
//!
//! What comes back is a log, as clients write it, with what the probe itself found. Reads alone, unless a marker is asked for;
//! keys go to the one endpoint, in the headers of a request and nowhere else, and nothing of them comes back. No async leaves
//! this room.

mod accounts;
mod admin;
mod ask;
mod certificate;
mod keys;
mod list;
mod marker;
mod parts;
mod place;
mod policy;
mod prove;
mod reach;
mod request;
mod said;
mod sealed;
mod send;
mod sign;

use std::thread;
use std::time::{Duration, Instant};

use jiff::Timestamp;

use crate::failure::{Failure, outside};
use crate::model::probe::{ProbeFinding, ProbeLog};
pub use admin::{Account, Admin, is_refused};
pub use keys::Keys;
pub use list::{Stored, list};
pub use place::{Place, Style, Trust, Unasked};
pub use policy::policy;
pub use prove::{Call, Proof, prove};

/// What is asked of one place.
#[derive(Debug, Clone)]
pub struct Ask {
    /// The place.
    pub place: Place,
    /// The keys; without them no right is tried, and this is why: `no key was given`.
    pub keys: Result<Keys, String>,
    /// The end of the name of an object that is written, read and removed; `None`: nothing is ever written.
    pub marker: Option<String>,
    /// Whether the place is tried as a new storage: lists in the old form and uploads in parts too.
    pub as_target: bool,
}

/// Asks every place at the same time what a backup would ask of it, and returns for each what was said, as lines of a log.
/// Takes no longer than the deadline, whatever answers; one place never holds up another.
///
/// # Errors
/// Of a place: fails where this machine can ask nothing at all there.
pub fn probe(asks: &[Ask], deadline: Duration, now: Timestamp) -> Vec<Result<ProbeLog, Failure>> {
    let end = Instant::now() + deadline;
    thread::scope(|scope| {
        let running: Vec<_> = asks.iter().map(|ask| scope.spawn(move || finished(one(ask, end, now))?)).collect();
        running.into_iter().map(|thread| thread.join().expect("a probe never panics")).collect()
    })
}

/// The log of a probe, and what each step came to in a few words.
#[derive(Debug, Default)]
struct Record {
    log: ProbeLog,
    steps: Vec<String>,
}

impl Record {
    fn step(&mut self, step: impl Into<String>) {
        self.steps.push(step.into());
    }

    /// Returns the log with its steps in the last line.
    fn finished(mut self) -> ProbeLog {
        self.log.finding(ProbeFinding::Summary, &self.steps.join("; "));
        self.log
    }
}

/// Runs a task to its end.
fn finished<T>(task: impl Future<Output = T>) -> Result<T, Failure> {
    let no_runtime = |error| outside(format!("no runtime to ask a storage: {error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_runtime)?;
    let done = runtime.block_on(task);
    // A resolver that hangs must not hold the answer.
    runtime.shutdown_background();
    Ok(done)
}

/// Asks one place.
async fn one(ask: &Ask, end: Instant, now: Timestamp) -> Result<ProbeLog, Failure> {
    let mut record = Record::default();
    record.log.finding(ProbeFinding::Context, &ask.place.line());
    match &ask.keys {
        Ok(keys) if keys.is_borrowed => record.log.finding(ProbeFinding::BorrowedKeys, ""),
        Ok(keys) => record.log.finding(ProbeFinding::Context, &format!("keys {}", keys.from)),
        Err(_) => record.log.finding(ProbeFinding::Context, "keys none"),
    }
    if reach::reach(&ask.place.endpoint, end, &mut record).await {
        ask::ask(ask, end, now, &mut record).await?;
    }
    Ok(record.finished())
}
