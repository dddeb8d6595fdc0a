//! Decides whether and when to retry a request after a rate limit, a server error, a connection
//! failure, or a push that the forge has not processed yet.
//!
//! A request that could create a duplicate is not retried. Reset times are compared with the
//! forge's `Date` header, so the local clock does not matter.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use jiff::Timestamp;

use super::error::{ApiError, ApiErrorKind, Retry};
use super::response::ForgeResponse;

/// Enough retries to outlast a restart of about ten seconds.
pub(super) const MAX_RETRIES: usize = 6;
/// The limit until the first request succeeds, about three seconds in total.
pub(super) const MAX_INITIAL_RETRIES: usize = 4;
/// The limit for status 500, which is less likely to pass than a gateway error.
const MAX_INTERNAL_ERROR_RETRIES: usize = 3;
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(200))
    .with_max_times(MAX_RETRIES);
/// GitLab's API can take 40 seconds to learn of a pushed branch. These retries span a minute.
pub(super) const UNKNOWN_BRANCH_BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(500))
    .with_max_times(7);
/// GitHub's recommended wait after a secondary rate limit that specifies no time.
const SECONDARY_LIMIT_WAIT: Duration = Duration::from_mins(1);
/// How much of a response is searched for the message of a rate limit.
const MAX_SEARCHED_BODY_BYTES: usize = 4096;

/// Whether a request may be sent again if it is unknown whether it arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Idempotence {
    Idempotent,
    NotIdempotent,
}

/// Returns the delay before the next attempt, or `None` if the request must not be retried.
pub(super) fn retry_delay(
    outcome: &Result<ForgeResponse, ApiError>,
    idempotence: Idempotence,
    retries: usize,
) -> Option<Duration> {
    let is_idempotent = idempotence == Idempotence::Idempotent;
    let (should_retry, wait) = match outcome {
        Ok(response) => {
            let should_retry = match response.code {
                // A rate-limited request was not carried out.
                _ if response.is_rate_limited => true,
                // A forge that is shutting down can reject a token that it has just accepted.
                401 => response.token_worked_before,
                500 => is_idempotent && retries < MAX_INTERNAL_ERROR_RETRIES,
                502..=504 => is_idempotent,
                _ => false,
            };
            (should_retry, response.retry_after.unwrap_or_default())
        }
        Err(error) => {
            let should_retry = match error.retry {
                Retry::Always => true,
                // A timeout takes long, so it is retried only if it was the first attempt.
                Retry::IfIdempotent if error.kind == ApiErrorKind::TimedOut => {
                    is_idempotent && retries == 0
                }
                Retry::IfIdempotent => is_idempotent,
                Retry::Never => false,
            };
            (should_retry, Duration::ZERO)
        }
    };

    let backoff = BACKOFF.build().nth(retries)?;
    should_retry.then(|| wait.max(backoff))
}

/// Returns the wait that the `Retry-After` or rate limit headers request.
pub(super) fn requested_wait<'a>(header: impl Fn(&str) -> Option<&'a str>) -> Option<Duration> {
    let date = header("date").and_then(parse_http_date);
    let until = |then: Timestamp| {
        date.map(|now| Duration::try_from(then.duration_since(now)).unwrap_or_default())
    };
    let retry_after = header("retry-after")
        .map(str::trim)
        .and_then(|text| match text.parse() {
            Ok(seconds) => Some(Duration::from_secs(seconds)),
            Err(_) => until(parse_http_date(text)?),
        });

    if retry_after.is_some() {
        return retry_after;
    }

    // The reset time matters only if no requests remain.
    let first_header = |names: [&str; 2]| names.into_iter().find_map(&header);
    let is_exhausted = first_header(["x-ratelimit-remaining", "ratelimit-remaining"]) == Some("0");
    if !is_exhausted {
        return None;
    }
    let reset = first_header(["x-ratelimit-reset", "ratelimit-reset"])?;
    let reset_at = Timestamp::from_second(reset.trim().parse().ok()?).ok()?;

    // Add a second, because the timestamps are only precise to the second.
    Some(until(reset_at)?.saturating_add(Duration::from_secs(1)))
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct RateLimit {
    pub(super) is_exceeded: bool,
    /// How long to wait before a retry. A response can ask for this even within the limit.
    pub(super) wait: Option<Duration>,
}

/// Returns whether a response reports a rate limit, and how long to wait. GitHub also uses 403 for
/// rate limits.
pub(super) fn detect_rate_limit(code: u16, wait: Option<Duration>, body: &[u8]) -> RateLimit {
    if code != 403 {
        return RateLimit {
            is_exceeded: code == 429,
            wait,
        };
    }

    let body_text = String::from_utf8_lossy(&body[..body.len().min(MAX_SEARCHED_BODY_BYTES)])
        .to_ascii_lowercase();
    let is_secondary =
        body_text.contains("secondary rate limit") || body_text.contains("abuse detection");
    RateLimit {
        is_exceeded: wait.is_some() || is_secondary || body_text.contains("rate limit exceeded"),
        wait: wait.or(is_secondary.then_some(SECONDARY_LIMIT_WAIT)),
    }
}

fn parse_http_date(text: &str) -> Option<Timestamp> {
    jiff::fmt::rfc2822::parse(text)
        .ok()
        .map(|zoned| zoned.timestamp())
}

#[cfg(test)]
mod tests;
