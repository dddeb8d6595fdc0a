//! What a plain scalar means: go-yaml's rules, in the two dialects that a kustomize build passes through.
//!
//! Version 3 reads resources, version 2 reads kustomization files and decides which strings the output quotes. Styles and
//! tags do not matter here.

use std::sync::LazyLock;

use jiff::civil::{Date, Time};
use regex::Regex;

use super::node::Tag;
use super::number;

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
pub(super) enum Resolved {
    Null,
    Bool(bool),
    /// An integer that fits i64 or u64.
    Int(i128),
    Float(f64),
    /// A time, in RFC 3339 form.
    Time(String),
    Str,
}

impl Resolved {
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

/// Returns what `text` is when it stands plain.
pub(super) fn resolve(text: &str, dialect: Dialect) -> Resolved {
    let Some(&first) = text.as_bytes().first() else { return Resolved::Null };
    if !b"yYnNtTfFoO~.+-0123456789".contains(&first) {
        return Resolved::Str;
    }
    if let Some(word) = word(text, dialect) {
        return word;
    }
    let digits = match first {
        b'.' => text.to_owned(),
        b'+' | b'-' | b'0'..=b'9' => text.replace('_', ""),
        _ => return Resolved::Str,
    };
    // Out of range is no number, as in Go.
    let float = || digits.parse().ok().filter(|value: &f64| value.is_finite()).map(Resolved::Float);
    let number = || number::parse_int(&digits).map(Resolved::Int).or_else(float);
    time(text).map(Resolved::Time).or_else(number).unwrap_or(Resolved::Str)
}

/// The words with a meaning of their own.
fn word(text: &str, dialect: Dialect) -> Option<Resolved> {
    Some(match text {
        "true" | "True" | "TRUE" => Resolved::Bool(true),
        "false" | "False" | "FALSE" => Resolved::Bool(false),
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" if dialect == Dialect::V2 => Resolved::Bool(true),
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" if dialect == Dialect::V2 => Resolved::Bool(false),
        "~" | "null" | "Null" | "NULL" => Resolved::Null,
        ".nan" | ".NaN" | ".NAN" => Resolved::Float(f64::NAN),
        ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => Resolved::Float(f64::INFINITY),
        "-.inf" | "-.Inf" | "-.INF" => Resolved::Float(f64::NEG_INFINITY),
        _ => return None,
    })
}

/// Returns the RFC 3339 form of a time in one of the layouts go-yaml tries: only one with a `T` has a zone.
fn time(text: &str) -> Option<String> {
    static TIME: LazyLock<Regex> = LazyLock::new(|| {
        let date = "([0-9]{4})-([0-9]{1,2})-([0-9]{1,2})";
        let clock = "([0-9]{1,2}):([0-9]{1,2}):([0-9]{1,2})(?:[.,]([0-9]+))?";
        let zone = "Z|[-+](?:[01][0-9]|2[0-4]):[0-5][0-9]";
        Regex::new(&format!("^{date}(?:(?:[Tt]| +){clock}({zone})?)?$")).expect("the pattern is constant")
    });
    if text.as_bytes().get(4) != Some(&b'-') {
        return None;
    }
    let parts = TIME.captures(text)?;
    let part = |at| parts.get(at).map_or("", |part| part.as_str());
    let number = |at| part(at).parse::<i8>().unwrap_or(0);
    let date = Date::new(part(1).parse().ok()?, number(2), number(3)).ok()?;
    let nanoseconds = format!("{:0<9.9}", part(7)).parse().ok()?;
    let clock = Time::new(number(4), number(5), number(6), nanoseconds).ok()?;
    let zone = match part(8) {
        zone if zone.is_empty() == text.contains(['T', 't']) => return None,
        "" | "Z" | "+00:00" | "-00:00" => "Z",
        zone => zone,
    };
    Some(format!("{date}T{clock}{zone}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_numbers_as_go_yaml_does() {
        for (text, want) in [
            ("0777", Resolved::Int(511)),
            ("0o777", Resolved::Int(511)),
            ("0x1F", Resolved::Int(31)),
            ("0b11", Resolved::Int(3)),
            ("-0b11", Resolved::Int(-3)),
            ("0-5", Resolved::Str),
            ("+-5", Resolved::Str),
            ("1_000", Resolved::Int(1000)),
            ("1:30", Resolved::Str),
            ("08", Resolved::Float(8.0)),
            ("+12", Resolved::Int(12)),
            ("1e3", Resolved::Float(1000.0)),
            ("18446744073709551615", Resolved::Int(u64::MAX.into())),
            ("18446744073709551616", Resolved::Float(18_446_744_073_709_551_616.0)),
            (".5", Resolved::Float(0.5)),
            ("", Resolved::Null),
            ("yes", Resolved::Str),
            ("-", Resolved::Str),
        ] {
            assert_eq!(resolve(text, Dialect::V3), want, "{text}");
        }
        assert_eq!(resolve("yes", Dialect::V2), Resolved::Bool(true));
        assert_eq!(resolve("2001-01-01", Dialect::V3), Resolved::Time("2001-01-01T00:00:00Z".to_owned()));
    }

    #[test]
    fn takes_the_times_that_go_takes() {
        for (text, want) in [
            ("2001-01-01", Some("2001-01-01T00:00:00Z")),
            ("2001-1-1", Some("2001-01-01T00:00:00Z")),
            ("2001-12-14t21:59:43.10-05:00", Some("2001-12-14T21:59:43.1-05:00")),
            ("2024-01-01 00:00:00", Some("2024-01-01T00:00:00Z")),
            ("2024-01-01T00:00:00", None),
            ("2024-01-01 00:00:00Z", None),
            ("2001-02-29", None),
            ("2001-12-14 21:59:43.10 -5", None),
            ("2001-12", None),
            ("2001-", None),
        ] {
            assert_eq!(time(text).as_deref(), want, "{text}");
        }
    }
}
