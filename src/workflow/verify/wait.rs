//! Decides whether and when `verify` polls again. Pauses grow exponentially, and a change of a
//! watched object ends a pause early. A short outage of the API server does not end the wait.

use std::time::{Duration, Instant};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use jiff::Timestamp;
use leeward_adapters::kubernetes::{KubeClient, WatchedObject};
use leeward_core::redact;
use leeward_core::verify::{CheckName, Outcome};

use super::poll::PollResult;

/// The time limit for one poll, one build or the first fetch.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_mins(1);
/// A poll gets this long even at the end of the run, so that a slow API server can respond once.
const MIN_POLL_TIMEOUT: Duration = Duration::from_secs(10);
/// Fetches after the first transfer only new commits, so they get less time.
const MAX_REFETCH_TIMEOUT: Duration = Duration::from_secs(15);
const MIN_REFETCH_TIMEOUT: Duration = Duration::from_secs(1);

/// Changes of objects that are not watched, such as pods and Flux sources, are noticed within the
/// longest pause.
const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_factor(1.5)
    .with_max_delay(Duration::from_secs(15))
    .without_max_times();
/// Limits the polling rate if a watched object changes constantly.
const MIN_PAUSE: Duration = Duration::from_millis(250);

/// How long to keep retrying an API server that has responded before.
const MAX_API_OUTAGE: Duration = Duration::from_mins(3);

#[derive(Clone)]
pub(super) struct PollTimer {
    started: Instant,
    /// The wall-clock time at `started`.
    started_at: Timestamp,
    timeout: Duration,
    /// The number of pauses since the last change.
    pause_count: usize,
    has_paused: bool,
    /// The time of the last poll without transient errors, or else of the API server's first
    /// response.
    last_contact: Option<Instant>,
}

impl PollTimer {
    pub(super) fn start(now: Timestamp, timeout: Duration) -> Self {
        Self {
            started: Instant::now(),
            started_at: now,
            timeout,
            pause_count: 0,
            has_paused: false,
            last_contact: None,
        }
    }

    pub(super) fn now(&self) -> Timestamp {
        self.started_at + self.started.elapsed()
    }

    /// Returns the time that a verdict reports. For the first poll, that is the start of the run, so
    /// that a run without a wait gives the same report on a slow machine.
    pub(super) fn report_time(&self) -> Timestamp {
        if self.has_paused {
            self.now()
        } else {
            self.started_at
        }
    }

    pub(super) fn poll_timeout(&self) -> Duration {
        self.remaining().clamp(MIN_POLL_TIMEOUT, STEP_TIMEOUT)
    }

    pub(super) fn fetch_timeout(&self) -> Duration {
        self.remaining()
            .clamp(MIN_REFETCH_TIMEOUT, MAX_REFETCH_TIMEOUT)
    }

    fn remaining(&self) -> Duration {
        self.timeout.saturating_sub(self.started.elapsed())
    }

    pub(super) fn record_poll(&mut self, result: &PollResult) {
        // An outage is measured from `last_contact`. A poll with transient errors can set that time
        // once, but never advances it, so that lasting errors end the wait.
        let is_first_response = result.has_response && self.last_contact.is_none();
        if result.transient_error.is_none() || is_first_response {
            self.last_contact = Some(Instant::now());
        }
    }

    /// Returns the pause before the next poll, or `None` if the time is up.
    pub(super) fn next_pause(&mut self) -> Option<Duration> {
        let remaining = self.remaining();
        if remaining.is_zero() {
            return None;
        }

        let pause = PAUSES.build().nth(self.pause_count)?;
        self.pause_count += 1;
        self.has_paused = true;
        Some(pause.min(remaining))
    }

    pub(super) fn can_verdict_change(&self, result: &PollResult, is_fetching: bool) -> bool {
        let awaits_merge = result
            .verdict
            .check(CheckName::Merged)
            .is_some_and(|check| check.outcome == Outcome::Waiting);

        match result.verdict.outcome() {
            Outcome::Failed | Outcome::Passed => false,
            // The merge of a pull request only becomes visible through `git fetch`.
            Outcome::Waiting => is_fetching || !(awaits_merge || result.is_base_outdated),
            // Retry after a transient error, unless the API server never responded or has been
            // failing for too long.
            Outcome::CannotTell => {
                result.transient_error.is_some()
                    && self
                        .last_contact
                        .is_some_and(|time| time.elapsed() < MAX_API_OUTAGE)
            }
        }
    }

    pub(super) fn reset_backoff(&mut self) {
        self.pause_count = 0;
    }
}

/// Waits until a watched object changes or the pause is over. Without permission to watch, it waits
/// the whole pause.
pub(super) fn wait_for_change(client: &KubeClient, watched: &[WatchedObject], pause: Duration) {
    // Sleep for the minimum pause by watching nothing, then watch for the rest of the pause.
    let minimum = MIN_PAUSE.min(pause);
    client.wait_for_change(&[], minimum);
    client.wait_for_change(watched, pause.saturating_sub(minimum));
}

/// Describes the first waiting check, or else the error that is being retried.
pub(super) fn progress_message(result: &PollResult) -> Option<String> {
    let first_waiting = result
        .verdict
        .checks
        .iter()
        .find(|check| check.outcome == Outcome::Waiting);
    let message = match first_waiting {
        Some(check) if check.name == CheckName::Backup => result
            .backup_progress
            .as_ref()
            .unwrap_or(&check.message)
            .clone(),
        Some(check) => format!("{}: {}", check.name.as_str(), check.message),
        None => format!("asking again: {}", result.transient_error.as_ref()?.message),
    };

    Some(redact::redact_url_credentials(&message))
}
