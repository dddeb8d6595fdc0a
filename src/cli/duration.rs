//! Parses the value of a flag that takes a duration.

use std::ops::RangeInclusive;

use leeward_core::model::duration::parse_seconds;

/// Returns a parser for a number of seconds or a duration such as `5m`, whose result is in seconds.
pub(super) fn seconds_in(
    range: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<u64, String> + Clone + Send + Sync {
    move |text| {
        let seconds = parse_seconds(text)
            .ok_or("use a whole number of seconds, or a duration such as 30s, 5m or 1h30m")?;
        if range.contains(&seconds) {
            return Ok(seconds);
        }
        Err(format!("use {} to {} seconds", range.start(), range.end()))
    }
}
