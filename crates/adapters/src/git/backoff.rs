//! Exponential backoff for fetches and pushes that lose a race with another process.

use std::time::Duration;

use crate::net::backoff::{Backoff, jitter};

const BACKOFF: Backoff = Backoff::doubling(Duration::from_millis(200));
const MAX_DOUBLINGS: u32 = 6;

/// Returns the delay before an attempt. Attempt 0 starts at once.
///
/// Up to 50% of random jitter is added, so that competing processes do not collide again.
pub(super) fn retry_delay(attempt: u32) -> Duration {
    let Some(doublings) = attempt.checked_sub(1) else {
        return Duration::ZERO;
    };
    let delay = BACKOFF.delay(doublings.min(MAX_DOUBLINGS));
    delay + jitter(delay / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_starts_after_the_first_attempt_and_doubles() {
        assert_eq!(retry_delay(0), Duration::ZERO);
        for attempt in 1..6 {
            let minimum = BACKOFF.initial * 2_u32.pow(attempt - 1);
            assert!((minimum..minimum * 3 / 2).contains(&retry_delay(attempt)));
        }
    }
}
