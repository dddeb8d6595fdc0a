//! Polls for a condition, because the real components do their work asynchronously.

use std::time::{Duration, Instant};

const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_millis(500);

/// Calls `attempt` at growing intervals until it succeeds. After `timeout`, returns its last error.
pub(crate) fn wait_until<T>(
    timeout: Duration,
    mut attempt: impl FnMut() -> Result<T, String>,
) -> Result<T, String> {
    let started = Instant::now();

    loop {
        match attempt() {
            Ok(value) => return Ok(value),
            Err(error) if started.elapsed() > timeout => {
                return Err(format!("timed out after {timeout:?}: {error}"));
            }
            Err(_) => {
                std::thread::sleep((started.elapsed() / 20).clamp(MIN_INTERVAL, MAX_INTERVAL));
            }
        }
    }
}
