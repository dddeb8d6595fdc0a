//! The time during a long run. S3 rejects a signature that is older than 15 minutes.

use std::time::Instant;

use jiff::Timestamp;

#[derive(Clone, Copy)]
pub(crate) struct RunClock {
    /// The time that the report is about.
    pub(crate) started_at: Timestamp,
    started: Instant,
}

impl RunClock {
    pub(crate) fn start(now: Timestamp) -> Self {
        Self {
            started_at: now,
            started: Instant::now(),
        }
    }

    pub(crate) fn now(self) -> Timestamp {
        self.started_at
            .checked_add(self.started.elapsed())
            .unwrap_or(self.started_at)
    }
}
