//! Tests rate limits. The client waits as long as the forge asks, or fails at once if that would
//! exceed its timeout.

use std::time::{Duration, Instant};

use leeward_adapters::forge::{ForgeKind, PullRequestAction, ReopenPolicy};

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::responses::error_response;
use crate::support::forge::fixture::{
    ErrorText, connect_with_timeout, in_parallel, marker, sample_spec,
};
use crate::support::http::{Response, Server};

const PRIMARY_LIMIT: &str = "API rate limit exceeded for user";
const SECONDARY_LIMIT: &str =
    "You have exceeded a secondary rate limit. Please wait a few minutes before you try again.";
const CREATE_PULL: &str = "POST /api/v3/repos/o/r/pulls";

/// Returns GitHub's response for an exhausted quota that resets `seconds` after the response's
/// date.
fn primary_limit(seconds: u64) -> Response {
    let date_as_unix_time = 1_795_402_800;
    error_response(403, PRIMARY_LIMIT)
        .with_header("date", "Mon, 23 Nov 2026 03:00:00 GMT")
        .with_header("x-ratelimit-remaining", "0")
        .with_header(
            "x-ratelimit-reset",
            &(date_as_unix_time + seconds).to_string(),
        )
}

fn secondary_limit(retry_after: &str) -> Response {
    error_response(403, SECONDARY_LIMIT).with_header("retry-after", retry_after)
}

#[test]
fn a_rate_limited_post_is_retried_after_the_wait() {
    let too_many_requests = error_response(429, "too many").with_header("retry-after", "1");

    in_parallel(
        [secondary_limit("1"), too_many_requests, primary_limit(0)],
        |response| {
            let fake = FakeForge::new(ForgeKind::GitHub);
            fake.fail_next(CREATE_PULL, response);

            let started = Instant::now();
            assert_eq!(
                fake.open_or_update(&sample_spec()).unwrap().action,
                PullRequestAction::Created
            );
            assert!(
                started.elapsed() >= Duration::from_secs(1),
                "{:?}",
                started.elapsed()
            );

            fake.assert_one_pull();
        },
    );
}

#[test]
fn a_wait_beyond_the_timeout_fails_at_once() {
    for (response, forge_message, seconds) in [
        (secondary_limit("3600"), SECONDARY_LIMIT, 3600),
        // Without a usable time, GitHub asks clients to wait for a minute.
        (error_response(403, SECONDARY_LIMIT), SECONDARY_LIMIT, 60),
        (secondary_limit("99999999999999999999"), SECONDARY_LIMIT, 60),
        // The client waits until one second after the reset.
        (primary_limit(3600), PRIMARY_LIMIT, 3601),
    ] {
        let fake = FakeForge::new(ForgeKind::GitHub);
        fake.fail_next(CREATE_PULL, response);
        let started = Instant::now();

        let error = fake.open_or_update(&sample_spec()).unwrap_err();
        assert!(started.elapsed() < Duration::from_secs(5));
        let ErrorText { message, hint, .. } = ErrorText::new(&error, fake.server.port);
        assert_eq!(
            message,
            format!("`{CREATE_PULL}` on `HOST:PORT` returned 403: {forge_message}")
        );
        assert_eq!(hint, Some(format!("run the command again in {seconds} s")));
        assert_eq!(fake.state().pulls.len(), 0);
    }
}

#[test]
fn retries_of_a_permanent_limit_stop_at_the_timeout() {
    let server = Server::always(error_response(429, "slow down"));
    let started = Instant::now();
    let error = connect_with_timeout(ForgeKind::GitLab, server.port, Duration::from_millis(400))
        .open_or_update(&sample_spec(), &marker(), ReopenPolicy::default())
        .unwrap_err();
    assert!(started.elapsed() < Duration::from_secs(3));

    let ErrorText { message, hint, .. } = ErrorText::new(&error, server.port);
    assert_eq!(
        message,
        "`GET /api/v4/user` on `HOST:PORT` returned 429: slow down"
    );
    assert_eq!(hint.as_deref(), Some("run the command again later"));
}
