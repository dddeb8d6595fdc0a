//! Infers the type and value of an unquoted scalar by the rules of go-yaml.
//!
//! kustomize uses two versions of that library. v3 reads resources. v2 reads kustomization files
//! and decides which strings are quoted in the output.

use std::sync::LazyLock;

use jiff::civil::{Date, Time};
use regex::Regex;

use super::node::Tag;
use super::number;

/// The characters that a keyword (`yes`, `null`, `~`, `.inf`), a number or a timestamp can start
/// with. Text that starts with any other character is a string.
const NON_STRING_STARTS: &[u8] = b"yYnNtTfFoO~.+-0123456789";

/// Matches a date with an optional time and zone, such as `2001-12-14T21:59:43.10-05:00`.
static TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| {
    let date = "(?<year>[0-9]{4})-(?<month>[0-9]{1,2})-(?<day>[0-9]{1,2})";
    let separator = "(?:[Tt]| +)";
    let time = "(?<hour>[0-9]{1,2}):(?<minute>[0-9]{1,2}):(?<second>[0-9]{1,2})";
    let fraction = "(?:[.,](?<fraction>[0-9]+))";
    let zone = "(?<zone>Z|[-+](?:[01][0-9]|2[0-4]):[0-5][0-9])";
    Regex::new(&format!("^{date}(?:{separator}{time}{fraction}?{zone}?)?$"))
        .expect("the pattern is constant")
});

const NANOSECOND_DIGITS: usize = 9;

/// The two go-yaml versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// go-yaml v2: `yes`, `on`, `y` are booleans.
    V2,
    /// go-yaml v3: they are strings.
    V3,
}

/// The value of a plain scalar.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum ResolvedScalar {
    Null,
    Bool(bool),
    /// An integer that fits i64 or u64.
    Int(i128),
    Float(f64),
    /// A time, in RFC 3339 form.
    Time(String),
    Str,
}

impl ResolvedScalar {
    pub(super) fn tag(&self) -> Tag {
        match self {
            Self::Null => Tag::Null,
            Self::Bool(_) => Tag::Bool,
            Self::Int(_) => Tag::Int,
            Self::Float(_) => Tag::Float,
            Self::Time(_) => Tag::Timestamp,
            Self::Str => Tag::Str,
        }
    }
}

/// Returns the value of `text` as an unquoted scalar.
pub(super) fn resolve(text: &str, dialect: Dialect) -> ResolvedScalar {
    let Some(&first) = text.as_bytes().first() else {
        return ResolvedScalar::Null;
    };
    if !NON_STRING_STARTS.contains(&first) {
        return ResolvedScalar::Str;
    }
    if let Some(keyword) = resolve_keyword(text, dialect) {
        return keyword;
    }

    // go-yaml drops the underscores of a number such as `1_000`, unless it starts with a dot.
    let number_text = match first {
        b'.' => text.to_owned(),
        b'+' | b'-' | b'0'..=b'9' => text.replace('_', ""),
        _ => return ResolvedScalar::Str,
    };
    if let Some(time) = parse_time(text) {
        return ResolvedScalar::Time(time);
    }
    if let Some(integer) = number::parse_int(&number_text) {
        return ResolvedScalar::Int(integer);
    }

    // As in Go, a float that is out of range stays a string.
    match number_text.parse::<f64>() {
        Ok(float) if float.is_finite() => ResolvedScalar::Float(float),
        _ => ResolvedScalar::Str,
    }
}

fn resolve_keyword(text: &str, dialect: Dialect) -> Option<ResolvedScalar> {
    Some(match text {
        "true" | "True" | "TRUE" => ResolvedScalar::Bool(true),
        "false" | "False" | "FALSE" => ResolvedScalar::Bool(false),
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" if dialect == Dialect::V2 => {
            ResolvedScalar::Bool(true)
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" if dialect == Dialect::V2 => {
            ResolvedScalar::Bool(false)
        }
        "~" | "null" | "Null" | "NULL" => ResolvedScalar::Null,
        ".nan" | ".NaN" | ".NAN" => ResolvedScalar::Float(f64::NAN),
        ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => {
            ResolvedScalar::Float(f64::INFINITY)
        }
        "-.inf" | "-.Inf" | "-.INF" => ResolvedScalar::Float(f64::NEG_INFINITY),
        _ => return None,
    })
}

/// Converts a timestamp to RFC 3339. Returns `None` if go-yaml does not read `text` as one.
fn parse_time(text: &str) -> Option<String> {
    // Fast path: skip the regular expression unless a dash follows the four digits of the year.
    if text.as_bytes().get(4) != Some(&b'-') {
        return None;
    }

    // In a bare date, the groups of the time are missing. They count as zero, which is midnight.
    let captures = TIMESTAMP.captures(text)?;
    let group = |name: &str| captures.name(name).map(|found| found.as_str());
    let number = |name: &str| group(name).unwrap_or("0").parse::<i8>().ok();

    let year = group("year")?.parse().ok()?;
    let date = Date::new(year, number("month")?, number("day")?).ok()?;
    let nanoseconds = fraction_to_nanoseconds(group("fraction").unwrap_or("0"))?;
    let time = Time::new(
        number("hour")?,
        number("minute")?,
        number("second")?,
        nanoseconds,
    )
    .ok()?;

    // go-yaml requires a zone in the form with `T`. The other forms must not have one, and mean
    // UTC.
    let requires_zone = text.contains(['T', 't']);
    let zone = match group("zone") {
        None if requires_zone => return None,
        Some(_) if !requires_zone => return None,
        None | Some("Z" | "+00:00" | "-00:00") => "Z",
        Some(offset) => offset,
    };

    Some(format!("{date}T{time}{zone}"))
}

/// Converts the decimal places of a second to nanoseconds: `25` becomes 250,000,000.
fn fraction_to_nanoseconds(fraction: &str) -> Option<i32> {
    let zero_padded = fraction.chars().chain(std::iter::repeat('0'));
    let digits: String = zero_padded.take(NANOSECOND_DIGITS).collect();
    digits.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_numbers_as_go_yaml_does() {
        for (text, expected) in [
            ("0777", ResolvedScalar::Int(511)),
            ("0o777", ResolvedScalar::Int(511)),
            ("0x1F", ResolvedScalar::Int(31)),
            ("0b11", ResolvedScalar::Int(3)),
            ("-0b11", ResolvedScalar::Int(-3)),
            ("0-5", ResolvedScalar::Str),
            ("+-5", ResolvedScalar::Str),
            ("1_000", ResolvedScalar::Int(1000)),
            ("1:30", ResolvedScalar::Str),
            ("08", ResolvedScalar::Float(8.0)),
            ("+12", ResolvedScalar::Int(12)),
            ("1e3", ResolvedScalar::Float(1000.0)),
            ("18446744073709551615", ResolvedScalar::Int(u64::MAX.into())),
            (
                "18446744073709551616",
                ResolvedScalar::Float(18_446_744_073_709_551_616.0),
            ),
            (".5", ResolvedScalar::Float(0.5)),
            ("", ResolvedScalar::Null),
            ("yes", ResolvedScalar::Str),
            ("-", ResolvedScalar::Str),
        ] {
            assert_eq!(resolve(text, Dialect::V3), expected, "{text}");
        }

        assert_eq!(resolve("yes", Dialect::V2), ResolvedScalar::Bool(true));
        assert_eq!(
            resolve("2001-01-01", Dialect::V3),
            ResolvedScalar::Time("2001-01-01T00:00:00Z".to_owned())
        );
    }

    #[test]
    fn accepts_the_same_timestamps_as_go_yaml() {
        for (text, expected) in [
            ("2001-01-01", Some("2001-01-01T00:00:00Z")),
            ("2001-1-1", Some("2001-01-01T00:00:00Z")),
            (
                "2001-12-14t21:59:43.10-05:00",
                Some("2001-12-14T21:59:43.1-05:00"),
            ),
            ("2024-01-01 00:00:00", Some("2024-01-01T00:00:00Z")),
            ("2024-01-01T00:00:00", None),
            ("2024-01-01 00:00:00Z", None),
            ("2001-02-29", None),
            ("2001-12-14 21:59:43.10 -5", None),
            ("2001-12", None),
            ("2001-", None),
        ] {
            assert_eq!(parse_time(text).as_deref(), expected, "{text}");
        }
    }
}
