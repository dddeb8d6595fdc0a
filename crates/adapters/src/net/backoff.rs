//! Computes how long to wait before a retry. Each adapter decides what it retries, and how often.

use std::time::Duration;

/// A delay that grows exponentially with each retry.
#[derive(Clone, Copy)]
pub struct Backoff {
    /// The delay before the first retry.
    pub initial: Duration,
    /// The ratio between one delay and the one before it.
    pub factor: u32,
}

impl Backoff {
    /// Creates a backoff whose delay doubles with each retry.
    pub const fn doubling(initial: Duration) -> Self {
        Self { initial, factor: 2 }
    }

    /// Returns the delay before the next retry, after `retries` earlier ones.
    pub fn delay(self, retries: u32) -> Duration {
        self.initial * self.factor.pow(retries)
    }
}

/// Returns a random duration below `limit`, which keeps competing processes from retrying together.
pub fn jitter(limit: Duration) -> Duration {
    const STEPS: u32 = 1024;
    limit * (getrandom::u32().unwrap_or(0) % STEPS) / STEPS
}
