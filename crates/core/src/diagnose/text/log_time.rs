//! Parses the timestamp of a log line: RFC 3339, Go's `log` format, xbcloud's short format, or
//! zap's JSON.
//!
//! Times in the middle of a message are ignored.

use std::sync::LazyLock;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use regex::Regex;

use super::line_text::regex;
use super::log_metadata::strip_metadata;

/// The largest offset of a time zone from UTC.
const MAX_ZONE_OFFSET: SignedDuration = SignedDuration::from_hours(14);

/// Matches a leading timestamp: Unix seconds, or a date and time with an optional zone.
static LEADING_TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        // An optional JSON or logfmt key.
        r#"^(?:\{.{0,200}?"(?:ts|time|timestamp)":\s*)?(?:time=)?"?"#,
        // Unix seconds: `1795316430.25,`
        r"(?:(?P<epoch>1\d{9})(?:\.\d+)?[,}]",
        // `2026-11-22T03:00:30Z` or `2026/11/22 03:00:30`
        r"|(?P<year>20\d\d)[-/](?P<month>\d\d)[-/](?P<day>\d\d)[T ](?P<time>\d\d:\d\d:\d\d)(?:[.,]\d+)?(?P<zone>Z|[+-]\d\d:\d\d)?",
        // xbcloud: `261122 3:00:30`
        r"|(?P<yy>\d\d)(?P<mm>\d\d)(?P<dd>\d\d) +(?P<hms>\d{1,2}:\d\d:\d\d))",
    ))
});

/// When a line was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogTime {
    /// The time. Without a zone it is read as UTC, the default in containers.
    pub(crate) at: Timestamp,
    /// Whether the timestamp includes a time zone.
    pub(crate) is_zoned: bool,
}

impl LogTime {
    /// Parses the line's timestamp, if it has one.
    pub(crate) fn from_line(line: &str) -> Option<Self> {
        let message = strip_metadata(line);
        let found = LEADING_TIMESTAMP.captures(message.trim_start())?;
        let part = |name: &str| found.name(name).map(|part| part.as_str());
        if let Some(epoch) = part("epoch") {
            return Some(Self {
                at: Timestamp::from_second(epoch.parse().ok()?).ok()?,
                is_zoned: true,
            });
        }

        if let Some(hms) = part("hms") {
            let year = part("yy")?;
            let month = part("mm")?;
            let day = part("dd")?;
            return Some(Self {
                // `0>8` pads a one-digit hour: `3:00:30` becomes `03:00:30`.
                at: utc(&format!("20{year}-{month}-{day}T{hms:0>8}"))?,
                is_zoned: false,
            });
        }

        let local = format!(
            "{}-{}-{}T{}",
            part("year")?,
            part("month")?,
            part("day")?,
            part("time")?
        );

        match part("zone") {
            Some(zone) => Some(Self {
                at: format!("{local}{zone}").parse().ok()?,
                is_zoned: true,
            }),
            None => Some(Self {
                at: utc(&local)?,
                is_zoned: false,
            }),
        }
    }

    /// Returns whether this time is more than `span` after `other`. If only one has a zone, allows
    /// for any zone offset.
    pub(crate) fn is_after(self, other: Self, span: SignedDuration) -> bool {
        let margin = if self.is_zoned == other.is_zoned {
            SignedDuration::ZERO
        } else {
            MAX_ZONE_OFFSET
        };
        self.at.duration_since(other.at) > span + margin
    }
}

/// Parses a date and time as UTC.
fn utc(text: &str) -> Option<Timestamp> {
    let local: DateTime = text.parse().ok()?;
    local
        .to_zoned(TimeZone::UTC)
        .ok()
        .map(|zoned| zoned.timestamp())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_timestamps_only_at_the_start_of_a_line() {
        let parse = |line: &str| {
            LogTime::from_line(line).map(|stamp| (stamp.at.to_string(), stamp.is_zoned))
        };
        let expected = |is_zoned| Some(("2026-11-22T03:00:30Z".to_owned(), is_zoned));
        for (line, is_zoned) in [
            ("2026-11-22T03:00:30Z Could not connect", true),
            ("2026-11-22T04:00:30.123456+01:00 stderr F x", true),
            ("2026-11-22 03:00:30 [INFO] Backup finished", false),
            ("2026/11/22 03:00:30 ERROR: new collector", false),
            ("261122 03:00:30 xbcloud: x", false),
            ("261122  3:00:30 xbcloud: x", false),
            (
                "[pod/xb-1/xtrabackup] 2026-11-22T03:00:30.1Z 261122 02:00:00 x",
                true,
            ),
            (
                r#"{"level":"error","ts":"2026-11-22T03:00:30.000Z","msg":"x"}"#,
                true,
            ),
            (r#"{"level":"error","ts":1795316430.25,"msg":"x"}"#, true),
            (r#"time="2026-11-22T03:00:30.123+00:00" level=error"#, true),
        ] {
            assert_eq!(parse(line), expected(is_zoned), "{line}");
        }

        for line in [
            "x509: current time 2026-11-22T03:00:00Z is after",
            "Total Objects: 0",
            "991399 99:99:99 x",
            "",
        ] {
            assert_eq!(parse(line), None, "{line}");
        }
    }

    #[test]
    fn a_time_without_a_zone_is_later_only_if_it_is_later_in_every_zone() {
        let from_line = |line: &str| LogTime::from_line(line).unwrap();
        let zoned = from_line("2026-11-22T03:00:00Z x");
        let bare = from_line("2026-11-22 13:00:00 x");
        assert!(
            !bare.is_after(zoned, SignedDuration::ZERO)
                && !zoned.is_after(bare, SignedDuration::ZERO)
        );
        assert!(from_line("2026-11-22T13:00:00Z x").is_after(zoned, SignedDuration::from_hours(9)));
        assert!(from_line("2026-11-23 13:00:00 x").is_after(zoned, SignedDuration::from_hours(1)));
    }
}
