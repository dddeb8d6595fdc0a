//! Parses durations, and formats durations and times for messages.

use jiff::{SignedDuration, Timestamp};

/// Returns, for example, `2026-11-22 10:41 UTC`.
pub fn format_time(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M UTC").to_string()
}

/// Returns a duration in its two largest units: `3 d 7 h`, `7 h 12 min`, `41 min`.
pub fn format_duration(seconds: i64) -> String {
    let minutes = seconds.max(0) / 60;
    let hours = minutes / 60;
    let days = hours / 24;
    match (days, hours % 24, minutes % 60) {
        (0, 0, 0) => "less than a minute".to_owned(),
        (0, 0, minutes) => format!("{minutes} min"),
        (0, hours, 0) => format!("{hours} h"),
        (0, hours, minutes) => format!("{hours} h {minutes} min"),
        (days, 0, _) => format!("{days} d"),
        (days, hours, _) => format!("{days} d {hours} h"),
    }
}

/// Parses a number of seconds, or a duration such as `30s`, `5m` or `1h30m`. Returns `None` for a
/// negative duration and for a fraction of a second.
pub fn parse_seconds(text: &str) -> Option<u64> {
    if let Ok(seconds) = text.parse() {
        return Some(seconds);
    }

    // jiff also reads clock times, in which `5:00` could mean minutes or hours.
    let duration: SignedDuration = text.parse().ok().filter(|_| !text.contains(':'))?;
    let seconds = u64::try_from(duration.as_secs()).ok()?;
    (duration.subsec_nanos() == 0).then_some(seconds)
}

#[cfg(test)]
mod tests {
    use super::parse_seconds;

    #[test]
    fn a_duration_is_a_number_of_seconds_or_has_units() {
        for (text, seconds) in [
            ("0", 0),
            ("90", 90),
            ("30s", 30),
            ("5m", 300),
            ("1h30m", 5400),
        ] {
            assert_eq!(parse_seconds(text), Some(seconds), "{text}");
        }
        for text in ["", "-1", "-5m", "1.5", "500ms", "5:00", "5x", "m"] {
            assert_eq!(parse_seconds(text), None, "{text}");
        }
    }
}
