//! Tests the parsing of rate limit responses, and the limit of a wait.

use super::*;

fn wait_for_headers(headers: &[(&str, &'static str)]) -> Option<Duration> {
    requested_wait(|name| {
        headers
            .iter()
            .find(|(known, _)| *known == name)
            .map(|(_, value)| *value)
    })
}

#[test]
fn computes_the_wait_from_the_response_headers() {
    // This date is 1795402800 in Unix time. A wait for a reset time gets one extra second.
    let date = ("date", "Mon, 23 Nov 2026 03:00:00 GMT");
    let seconds = |seconds| Some(Duration::from_secs(seconds));
    for (headers, wait) in [
        (vec![("retry-after", "7")], seconds(7)),
        (
            vec![("retry-after", "Mon, 23 Nov 2026 03:00:09 GMT"), date],
            seconds(9),
        ),
        // Without the server's date, a point in time gives no wait.
        (vec![("retry-after", "Mon, 23 Nov 2026 03:00:09 GMT")], None),
        (vec![("retry-after", "soon")], None),
        (
            vec![
                ("x-ratelimit-remaining", "0"),
                ("x-ratelimit-reset", "1795402830"),
                date,
            ],
            seconds(31),
        ),
        (
            vec![
                ("x-ratelimit-remaining", "0"),
                ("x-ratelimit-reset", "1795402830"),
            ],
            None,
        ),
        // Requests remain.
        (
            vec![
                ("x-ratelimit-remaining", "3"),
                ("x-ratelimit-reset", "1795402830"),
                date,
            ],
            None,
        ),
        (
            vec![
                ("ratelimit-remaining", "0"),
                ("ratelimit-reset", "1795402810"),
                date,
            ],
            seconds(11),
        ),
        // The reset time is out of range.
        (
            vec![
                ("x-ratelimit-remaining", "0"),
                ("x-ratelimit-reset", "99999999999999999"),
                date,
            ],
            None,
        ),
    ] {
        assert_eq!(wait_for_headers(&headers), wait, "{headers:?}");
    }
}

#[test]
fn distinguishes_rate_limits_from_missing_permissions() {
    let no_wait = None;
    let seven_seconds = Some(Duration::from_secs(7));
    let limited = |wait| RateLimit {
        is_exceeded: true,
        wait,
    };
    let not_limited = |wait| RateLimit {
        is_exceeded: false,
        wait,
    };
    assert_eq!(
        detect_rate_limit(
            403,
            no_wait,
            b"{\"message\":\"Resource not accessible by integration\"}"
        ),
        not_limited(no_wait)
    );
    assert_eq!(
        detect_rate_limit(403, seven_seconds, b"{}"),
        limited(seven_seconds)
    );
    assert_eq!(
        detect_rate_limit(403, no_wait, b"You have exceeded a secondary rate limit."),
        limited(Some(SECONDARY_LIMIT_WAIT))
    );
    assert_eq!(
        detect_rate_limit(403, no_wait, b"API rate limit exceeded for 1.2.3.4"),
        limited(no_wait)
    );
    assert_eq!(detect_rate_limit(429, no_wait, b""), limited(no_wait));
    assert_eq!(
        detect_rate_limit(503, seven_seconds, b""),
        not_limited(seven_seconds)
    );
}

#[test]
fn waits_about_a_minute_for_an_unknown_branch() {
    let total: Duration = UNKNOWN_BRANCH_BACKOFF.build().sum();

    assert!((60..70).contains(&total.as_secs()), "{total:?}");
}
